package fastcodec_test

import (
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func ExampleErrorCode_Err() {
	err := fmt.Errorf("creating a topic: %w", fastcodec.CodeNotController.Err())
	fmt.Println(errors.Is(err, fastcodec.CodeNotController.Err()), errors.Is(err, fastcodec.CodePolicyViolation.Err()))

	var e fastcodec.CodeError
	if errors.As(err, &e) {
		fmt.Println(e.Code, e.Code.Retriable())
	}
	fmt.Println(fastcodec.CodeNone.Err(), fastcodec.ErrorCode(999).Err())
	// Output:
	// true false
	// NOT_CONTROLLER true
	// <nil> ErrorCode(999)
}
