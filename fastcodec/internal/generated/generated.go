// Package generated recognizes the structs of the packages below fastcodec/api. Their API and
// direction follow from their type, so the functions that write frames needn't ask them.
package generated

import (
	"sync/atomic"

	"github.com/kafkawire/kafkawire/internal/unsafeio"
)

// Types has one type per API key. The entries are atomic, since a plugin can add to them at any time.
type Types [256]atomic.Uintptr

// Each API's package adds its two structs when it is initialized.
var Requests, Responses Types

// Add records the type of body for an API.
func (t *Types) Add(key uint8, body any) { t[key].Store(unsafeio.TypeOf(body)) }

// Has reports whether body has the type that was added for an API.
func (t *Types) Has(key uint8, body any) bool { return t[key].Load() == unsafeio.TypeOf(body) }
