package fastcodec

import "strconv"

// ErrorCode is the error code in a response; 0 means success. A broker can send codes
// that this package doesn't know.
//
// Check the codes of a response and of its elements first. After an error, other fields might
// hold just their defaults, which can look valid, as leader 0 does.
//
//	if code := p.ErrorCode(); code != 0 {
//		log.Printf("%v: %s", code, code.Description())
//	}
type ErrorCode int16

// errorInfo describes an error code.
type errorInfo struct {
	name, description string
	retriable         bool
}

// info returns the entry of a known code, or nil.
func (c ErrorCode) info() *errorInfo {
	if i := int(c) + 1; i >= 0 && i < len(errorCodes) {
		return &errorCodes[i]
	}
	return nil
}

// String returns Kafka's name of the code, such as NOT_LEADER_OR_FOLLOWER, or
// ErrorCode(999) for an unknown code.
func (c ErrorCode) String() string {
	if info := c.info(); info != nil {
		return info.name
	}
	return "ErrorCode(" + strconv.Itoa(int(c)) + ")"
}

// Description returns the meaning of the code, and often what to do about it, as a sentence
// without a capital letter and a full stop. It returns "" for an unknown code.
func (c ErrorCode) Description() string {
	if info := c.info(); info != nil {
		return info.description
	}
	return ""
}

// Retriable reports whether a later attempt can succeed, often after a refresh of the metadata.
// The request may have to change, as after FETCH_SESSION_ID_NOT_FOUND. This is Kafka's classification,
// and doesn't say that repeating is safe: a Produce request that has timed out may have been written.
func (c ErrorCode) Retriable() bool {
	info := c.info()
	return info != nil && info.retriable
}

// Err returns the code as a [CodeError], or nil for 0. Errors of the same code are equal:
//
//	errors.Is(err, fastcodec.CodeNotController.Err())
func (c ErrorCode) Err() error {
	if c == 0 {
		return nil
	}
	return CodeError{c}
}

// CodeError is an error code as a Go error.
type CodeError struct {
	Code ErrorCode
}

// Error returns Kafka's name of the code and its description.
func (e CodeError) Error() string {
	if info := e.Code.info(); info != nil {
		return info.name + ": " + info.description
	}
	return e.Code.String()
}
