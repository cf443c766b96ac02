// instance.go: one replica's state, driven by the calls of docs/extend/plugin-protocol.md.

package service

import (
	"errors"
	"fmt"
	"reflect"
	"sort"
	"strings"

	"raftcs/internal/values"
)

const (
	statusOK          = uint64(0)
	nsPerMs           = 1_000_000
	payloadBytesMax   = 16 << 20
	refusalBytesMax   = 1 << 16
	refusalCodeMax    = 999_999
	timersPerCallMax  = 1000
	digestKindGo      = 3 << 32
	layoutMask        = 0x7fffff
	layoutShift       = 40
	flagHasDigest     = 8
	flagBeginsHighest = 16
	flagEarlyReplies  = 32
	flagTyped         = 1024
)

type link interface {
	// ask sends a question to the node and returns the first field of the answer.
	ask(question ...any) any
	warn(text string)
}

// handler runs one call and returns its `done`. A panic fails the call.
type handler func(name string, fields []any) []any

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func higher(a, b uint64) uint64 {
	if a > b {
		return a
	}
	return b
}

func (t *Type[S]) id() string { return t.ID }

func (t *Type[S]) hello() []any {
	if typeOf[S]().Kind() != reflect.Struct || (t.WriteSnapshot == nil) != (t.ReadSnapshot == nil) {
		panic("raftcs: " + t.ID + " needs a struct as its state, and both snapshot functions or none")
	}
	digestKind := uint64(digestKindGo)
	if t.WriteSnapshot == nil {
		values.CheckState(typeOf[S]())
		digestKind += (values.LayoutHash(typeOf[S]())&layoutMask | 1) << layoutShift
	}
	calls, flags := 0, flagTyped|flagBeginsHighest
	for bit, isWanted := range map[int]bool{1: t.OnSessionStart != nil, 2: t.OnSessionEnd != nil,
		8: t.OnTimer != nil, 16: t.OnIndexJump != nil} {
		if isWanted {
			calls |= bit
		}
	}
	if t.EarlyReplies {
		flags |= flagEarlyReplies
	}
	if !t.NoCompare {
		flags |= flagHasDigest
	}
	version, format := higher(t.Version, 1), higher(t.SnapshotVersion, 1)
	var subscriptions []string
	for _, m := range t.methods {
		version = higher(version, m.since)
		if m.isSubscription {
			subscriptions = append(subscriptions, m.Name)
		}
	}
	sort.Strings(subscriptions)
	return []any{t.ID, calls, flags, 1, version, 1, format, digestKind + format, 0,
		strings.Join(subscriptions, " ")}
}

func (t *Type[S]) initial() *S {
	if t.New == nil {
		return new(S)
	}
	return t.New()
}

func (t *Type[S]) describe(version uint64) any {
	var methods []methodDescription
	for _, m := range t.methods {
		if m.since <= version {
			methods = append(methods, m.methodDescription)
		}
	}
	sort.Slice(methods, func(i, j int) bool { return methods[i].Name < methods[j].Name })
	return []any{"raftcs.methods/1", struct{ Type, Version, Methods any }{t.ID, version, methods}}
}

type instance[S any] struct {
	*Type[S]
	state         *S
	timers        *timers
	node          link
	initialFields values.Initial
	spare         reflect.Value   // a state that gets no commands
	isShared      map[string]bool // the fields of spare that have changed anyway
}

func (t *Type[S]) instantiate(node link) handler {
	in := &instance[S]{Type: t, state: t.initial(), timers: newTimers(map[string]int64{}), node: node}
	if t.WriteSnapshot == nil {
		in.spare, in.isShared = reflect.ValueOf(t.initial()).Elem(), map[string]bool{}
		in.initialFields = values.InitialOf(in.spare)
		for _, warning := range values.AliasWarnings(in.spare.Addr(), reflect.ValueOf(in.state)) {
			node.warn(warning)
		}
	}
	return in.handle
}

func (in *instance[S]) handle(name string, fields []any) []any {
	var replies []any
	var digest uint64
	switch name {
	case "apply":
		replies = in.apply(fields)
	case "query":
		code, data := in.dispatch("query", in.context(fields, fields[2]), fields[3].([]byte))
		replies = []any{[]any{0, code, data}}
	case "timer":
		in.fireTimers(in.context(fields, uint64(0)))
	case "session_started":
		in.OnSessionStart(in.state, in.context(fields, fields[2]))
	case "session_ended":
		in.OnSessionEnd(in.state, in.context(fields, fields[2]))
	case "leap":
		in.OnIndexJump(in.state, fields[1].(uint64))
	case "snapshot":
		in.snapshot()
	case "restore":
		in.restore(fields[0].(uint64))
	case "digest":
		digest = in.digest()
	}
	var nextTimerNs any
	if len(in.timers.order) > 0 {
		nextTimerNs = in.timers.order[0].deadlineMs * nsPerMs
	}
	return []any{"done", statusOK, replies, nextTimerNs, digest}
}

// context reads the behaviour version and the time, with which the fields begin.
func (in *instance[S]) context(fields []any, session any) *Context {
	ctx := &Context{Session: session.(uint64), Version: fields[0].(uint64),
		NowMs: int64(fields[1].(uint64) / nsPerMs), node: in.node}
	if in.OnTimer != nil {
		ctx.timers = in.timers
	}
	return ctx
}

func (in *instance[S]) apply(fields []any) (replies []any) {
	replyBytes := 0
	for i, item := range fields[2].([]any) {
		command := item.([]any)
		ctx := in.context(fields, command[1])
		ctx.Index = command[0].(uint64)
		code, data := in.dispatch("command", ctx, command[2].([]byte))
		if replyBytes += len(data); replyBytes <= payloadBytesMax { // keeps `done` bounded
			replies = append(replies, []any{i, code, data})
		} else if status := in.node.ask("reply", i, code, data); status != statusOK {
			panic(fmt.Sprint("the node refused a reply: ", statusInWords(status)))
		}
	}
	return replies
}

func (in *instance[S]) fireTimers(ctx *Context) {
	for i := 0; i < timersPerCallMax && len(in.timers.order) > 0; i++ {
		first := in.timers.order[0]
		if first.deadlineMs > ctx.NowMs {
			return
		}
		in.timers.cancel(first.name)
		in.OnTimer(in.state, ctx, first.name)
	}
}

// dispatch returns the reply. Replicas compare its sentences, so they must never change.
func (in *instance[S]) dispatch(kind string, ctx *Context, payload []byte) (code int, data []byte) {
	name, given := splitCall(payload)
	if name == "$methods" && kind == "query" && len(given) == 0 {
		return replyWith(in.describe(ctx.Version))
	}
	m := in.methods[name]
	if m == nil || m.Kind != kind || m.since > ctx.Version {
		return NoSuchMethod, []byte("no such method")
	}
	args, isValid := reflect.New(m.argsType).Elem(), len(given) == len(m.Arguments)
	for i, field := range values.Fields(m.argsType) {
		isValid = isValid && values.Decode(given[i], args.FieldByIndex(field.Index)) == nil
	}
	if !isValid {
		signature := name + "(" + values.Signature(m.Arguments) + ")"
		return WrongArguments, []byte("wrong arguments: expected " + signature)
	}
	result, err := m.run(in.state, ctx, args.Interface())
	var refused *Refused
	if errors.As(err, &refused) {
		if refused.Code < 1 || refused.Code > refusalCodeMax {
			panic(fmt.Errorf("%s needs a refusal code from 1 to 999999: %w", name, err))
		}
		text := refused.Text
		if len(text) > refusalBytesMax {
			text = text[:refusalBytesMax]
		}
		return refused.Code, []byte(strings.ToValidUTF8(text, ""))
	}
	if err != nil {
		panic(fmt.Errorf("%s: %w", name, err))
	}
	if m.Result == "nil" {
		result = nil
	}
	return replyWith(result)
}

func replyWith(result any) (code int, data []byte) {
	data, err := values.Encode(result)
	if err != nil || len(data) > payloadBytesMax {
		return BadResult,
			[]byte("the method ran, but its result is too large or not of the declared type")
	}
	return 0, data
}
