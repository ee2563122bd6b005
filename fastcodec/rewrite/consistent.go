// The rules by which each function of Names limits the other.

package rewrite

import (
	"bytes"
	"slices"
	"sync"
)

// applied returns the Names of a kind, with functions that follow the rules in the comment of Names.
func (e *Edits) applied(kind nameKind) Names {
	n := *e.names(kind)
	if kind == clusterName || n.Response == nil || n.isPrefix() {
		return n
	}
	request, response := n.Request, n.withoutCollisions()
	n.Response = response
	n.Request = func(old, scratch []byte) ([]byte, Action) {
		name, action := call(request, old, scratch)
		if !action.passes() {
			return nil, action
		}
		switch renamed, back := try(response, name); {
		case !back.passes():
			return nil, back
		case renamed && request != nil && bytes.Equal(name, old):
			return nil, Hide // clients know it by another name
		}
		return name, action
	}
	return n
}

// withoutCollisions returns a function like n.Response. It also hides a name that n.Response keeps, if
// that stands for another one in requests.
func (n *Names) withoutCollisions() NameFunc {
	request, response := n.Request, n.Response
	if request == nil || response == nil || sameCode(response, removesPrefix) { // that one keeps no name
		return response
	}
	return func(old, scratch []byte) ([]byte, Action) {
		name, action := response(old, scratch)
		if !action.passes() || renames(old, name, action) {
			return name, action
		}
		if other, back := request(old, scratch); renames(old, other, back) {
			return nil, Hide
		}
		return old, action
	}
}

// reachable is like withoutCollisions, but its function also hides what n.Request hides or refuses.
func (n *Names) reachable() NameFunc {
	request, response := n.Request, n.withoutCollisions()
	if request == nil || n.isPrefix() {
		return response
	}
	return func(old, scratch []byte) ([]byte, Action) {
		name, action := call(response, old, scratch)
		if !action.passes() {
			return nil, action
		}
		if _, back := try(request, name); !back.passes() {
			return nil, Hide
		}
		return name, action
	}
}

func (a Action) passes() bool { return a == Keep || a == Replace }

func renames(old, name []byte, action Action) bool {
	return action == Replace && !bytes.Equal(name, old)
}

// call calls f, which can be nil, and returns old unless f replaces it. It copies a new name to
// scratch, because f could overwrite its own result in the next call.
func call(f NameFunc, old, scratch []byte) ([]byte, Action) {
	if f == nil {
		return old, Keep
	}
	name, action := f(old, scratch)
	if action != Replace {
		return old, action
	}
	return append(scratch, name...), Replace
}

var scratches = sync.Pool{New: func() any { return new([]byte) }}

// try returns what f does with a name. It gives f a scratch of its own, since the name can be in the caller's.
func try(f NameFunc, old []byte) (renamed bool, action Action) {
	scratch := scratches.Get().(*[]byte)
	defer scratches.Put(scratch)
	*scratch = slices.Grow(*scratch, len(old)+minScratch)
	name, action := f(slices.Clip(old), *scratch)
	return renames(old, name, action), action
}
