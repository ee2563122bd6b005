// Link.Rewriter in the model of model_test.go.

package relay_test

import (
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A modelRewriter serves one request and its response. A call for which no function is planned panics.
type modelRewriter struct{ request, response rewriteStep }

// A rewriteStep returns the edited frame.
type rewriteStep func(frame string, ctx *rewrite.Context) (string, error)

func (w *modelRewriter) Request(dst, frame []byte, ctx *rewrite.Context) ([]byte, bool, error) {
	return w.request.callOnce(dst, frame, ctx)
}

func (w *modelRewriter) Response(dst, frame []byte, ctx *rewrite.Context) ([]byte, bool, error) {
	return w.response.callOnce(dst, frame, ctx)
}

func (s *rewriteStep) callOnce(dst, frame []byte, ctx *rewrite.Context) (out []byte, changed bool, err error) {
	step := *s
	*s = nil
	edited, err := step(string(frame), ctx)
	if err != nil || edited == string(frame) {
		return dst, false, err
	}
	return append(dst, edited...), true, nil
}

// isDue reports whether a planned call hasn't happened.
func (w *modelRewriter) isDue() bool { return w != nil && (w.request != nil || w.response != nil) }

// planRewrite chooses what the Rewriter does with the frame that OnRequest leaves. It returns
// what the broker must get, in how many frames, or else the Link's error.
func (m *model) planRewrite(s sent, frame string) (want string, pieces int, wantErr string) {
	edited, want, pieces := frame, frame, 1
	var err error
	switch action := m.r.IntN(12); {
	case action == 0:
		err, wantErr = errProgram, errProgram.Error()
	case action == 1 && !life.Debug: // debug builds panic at a part of a frame
		edited, wantErr = frame[:len(frame)-1], "exactly one frame"
	case action == 2 && s.acks0:
		edited, want = produceWith(s.version, s.id, -1), produceWith(s.version, s.id, 0)
	case action == 2 && s.key == fastcodec.Produce:
		edited, wantErr = produceWith(s.version, s.id, 0), "has set acks to 0"
	case action <= 4 && s.acks0:
		pieces = 2 + m.r.IntN(3)
		edited = strings.Repeat(frame, pieces)
		want = edited
	case action <= 4:
		edited, wantErr = frame+frame, "exactly one frame"
	case action <= 8:
		edited = withSize(frame[4:] + strings.Repeat("#", m.r.IntN(10_000)))
		want = edited
	}
	s.rewriter.request = func(got string, ctx *rewrite.Context) (string, error) {
		if got != frame || ctx.Key != s.key || int(ctx.Version) != s.version {
			m.Fatalf("the Rewriter gets %.80q as %v v%d, for %+v", got, ctx.Key, ctx.Version, s)
		}
		ctx.Version = int16(s.value) // which tells this Context from all others
		return edited, err
	}
	return want, pieces, wantErr
}

// planResponseRewrite chooses what the Rewriter does with the broker's frame, and returns what OnResponse must get.
func (m *model) planResponseRewrite(s sent, frame string) string {
	edited := withSize(frame[4:] + strings.Repeat("#", m.r.IntN(3)))
	s.rewriter.response = func(got string, ctx *rewrite.Context) (string, error) {
		if got != frame || ctx.Key != s.key || int(ctx.Version) != s.value {
			m.Fatalf("the Rewriter gets the response %q with the Context %+v, for %+v", got, *ctx, s)
		}
		return edited, nil
	}
	return edited
}

func (m *model) rewriterRefusesResponse(s sent) {
	s.rewriter.response = func(string, *rewrite.Context) (string, error) { return "", errProgram }
	fail(m.T, m.link.FromBroker, response(s.id, accepted), errProgram.Error())
}
