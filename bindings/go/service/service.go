// Package service runs your own service with typed methods: as a plugin of raftcs-server (Serve),
// or in a node inside your program (Start).
//
// A TableService keeps its state in tables, and each of its commands is a transaction.
//
// A Type replicates a Go struct. Its commands and hooks must be deterministic: no clock, random
// numbers, goroutines or I/O, and no dependence on the iteration order of a map.
package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	"raftcs"
	"raftcs/internal/declared"
	"raftcs/internal/values"
)

// Type describes a service whose state is the struct S. Only ID is required.
type Type[S any] struct {
	// ID is a name such as "org.example.seats". Its last part names the default service.
	ID string
	// New returns the initial state. The default is the zero value.
	New func() *S
	// Version is the highest behaviour version, if no method has a higher one.
	Version uint64
	// SnapshotVersion is the snapshot format that this build writes, 1 by default.
	SnapshotVersion uint64
	// NoCompare turns off replica comparison, which encodes the whole state.
	NoCompare bool
	// EarlyReplies replies after one commit instead of two; see execution-modes.md.
	EarlyReplies bool

	OnTimer        func(state *S, ctx *Context, name string)
	OnSessionStart func(state *S, ctx *Context)
	OnSessionEnd   func(state *S, ctx *Context)
	// OnIndexJump is called when a new cluster starts from old data.
	OnIndexJump func(state *S, index uint64)

	// WriteSnapshot and ReadSnapshot replace the automatic snapshot of the fields of S.
	WriteSnapshot func(state *S, out io.Writer) error
	ReadSnapshot  func(state *S, in io.Reader, snapshotVersion uint64) error

	methods map[string]*method
}

// AnyType is a *TableService, or a *Type of any state.
type AnyType interface {
	id() string
	hello() []any
}

type deterministicType interface{ instantiate(node link) handler }

// None is the argument list of a method without arguments, or the result of one without a result.
type None struct{}

// Refused is the error with which a method refuses a call, and which the caller then receives.
// In a TableService, any error or panic discards the effects of that call. In a Type, nothing is
// rolled back, and any other error or panic in a command halts the service.
type Refused struct {
	Code int // 1 to 999,999, or one of the constants
	Text string
}

// Refusal codes of the library.
const (
	NoSuchMethod   = 1000001
	WrongArguments = 1000002
	BadResult      = 1000003 // not a refusal: the AppCode of a *raftcs.Error, see Method.Call
	OverQuota      = 1000004 // not a refusal: the AppCode of PluginFailed at the memory quota
)

// Refuse returns a *Refused.
func Refuse(code int, text string) error { return &Refused{code, text} }

func (r *Refused) Error() string { return fmt.Sprintf("refused with code %d: %s", r.Code, r.Text) }

type methodDescription struct {
	Name, Kind string
	Arguments  []values.Member
	Result     any
}

type method struct {
	methodDescription
	since    uint64
	argsType reflect.Type
	run      func(state any, ctx *Context, args any) (any, error)
	table    *tableMethod // nil in a deterministic service

	arguments, result *values.Codec // for clients
	isSubscription    bool
}

// Method is a command or query. The fields of the struct A are its arguments, and R is its result.
type Method[A, R any] struct {
	declared *method
	service  string
	key      string
	isStale  bool

	unreachableAfter time.Duration
	repeats          bool
}

// Command adds a method that may change the state. It panics if A or R is not supported. A program
// that only calls the method passes nil for run.
func Command[S, A, R any](t *Type[S], name string,
	run func(*S, *Context, A) (R, error)) Method[A, R] {
	return declare(t, name, "command", run)
}

// Query adds a method that must not change the state.
func Query[S, A, R any](t *Type[S], name string, run func(*S, A) (R, error)) Method[A, R] {
	return declare(t, name, "query", func(s *S, _ *Context, a A) (R, error) { return run(s, a) })
}

func typeOf[T any]() reflect.Type { return reflect.TypeOf((*T)(nil)).Elem() }

func declare[S, A, R any](t *Type[S], name, kind string,
	run func(*S, *Context, A) (R, error)) Method[A, R] {
	checkMethod(name, t.methods[name] != nil, typeOf[A]())
	m := &method{since: 1, argsType: typeOf[A]()}
	arguments := values.Describe(m.argsType).([]any)[1].([]values.Member)
	m.methodDescription = methodDescription{name, kind, arguments, "nil"}
	if typeOf[R]() != typeOf[None]() {
		m.Result = values.Describe(typeOf[R]())
	}
	m.arguments, m.result = values.NewStructCodec(m.argsType), values.NewCodec(typeOf[R]())
	m.run = func(state any, ctx *Context, args any) (any, error) {
		return run(state.(*S), ctx, args.(A))
	}
	if t.methods == nil {
		t.methods = map[string]*method{}
	}
	t.methods[name] = m
	return Method[A, R]{declared: m, service: defaultService(t.ID)}
}

func checkMethod(name string, isTaken bool, args reflect.Type) {
	if !values.Name.MatchString(name) || isTaken {
		panic(fmt.Sprintf("raftcs: the method name %q is invalid or taken", name))
	}
	if args.Kind() != reflect.Struct {
		panic(fmt.Sprintf("raftcs: the arguments of %s must be the fields of a struct", name))
	}
}

func defaultService(id string) string { return id[strings.LastIndex(id, ".")+1:] }

// Since declares the behaviour version that added the method. Use it where the method is declared.
func (m Method[A, R]) Since(version uint64) Method[A, R] {
	m.declared.since = version
	return m
}

// Subscription lets keys with the role read send the command. Use it where the method is declared.
// It panics for a query.
func (m Method[A, R]) Subscription() Method[A, R] {
	if m.declared.Kind != "command" {
		panic("raftcs: the query " + m.declared.Name + " cannot be a subscription: make it a command")
	}
	m.declared.isSubscription = true
	if table := m.declared.table; table != nil {
		_, signature, _ := strings.Cut(table.declaration, " ")
		table.declaration = "subscription " + signature
	}
	return m
}

// Doc describes a table service's method to its users. Use it where the method is declared.
func (m Method[A, R]) Doc(text string) Method[A, R] {
	if m.declared.table != nil {
		m.declared.table.doc = text
	}
	return m
}

// On returns the method of another service of the same type.
func (m Method[A, R]) On(service string) Method[A, R] {
	m.service = service
	return m
}

// Named returns the command with an idempotency key: see raftcs.Client.SubmitNamed.
func (m Method[A, R]) Named(key string) Method[A, R] {
	m.key = key
	return m
}

// Stale returns the query as a stale read, which needs no leader.
func (m Method[A, R]) Stale() Method[A, R] {
	m.isStale = true
	return m
}

// Call runs the method. A refusal is a *Refused, and a failure of the cluster a *raftcs.Error.
// If the method ran but has no valid result, the *raftcs.Error has the status Malformed and, for a
// command, the outcome Applied.
func (m Method[A, R]) Call(ctx context.Context, client *raftcs.Client, args A) (R, error) {
	result, _, err := m.CallWithIndex(ctx, client, args)
	return result, err
}

// CallWithIndex is Call, and also returns the log index of the result or refusal. A query or watch
// that has it as the MinIndex of its raftcs.Bounds sees at least that state.
func (m Method[A, R]) CallWithIndex(ctx context.Context, client *raftcs.Client,
	args A) (R, uint64, error) {
	ctx = m.declared.declareIn(ctx)
	var reply raftcs.Reply
	payload, err := m.encode(args)
	switch {
	case err != nil:
	case m.declared.Kind == "command":
		reply, err = client.SubmitNamed(ctx, m.key, m.service, payload)
	case m.isStale:
		reply, err = client.QueryStale(ctx, m.service, payload)
	default:
		reply, err = client.Query(ctx, m.service, payload)
	}
	result, err := decodeWith[R]((*values.Codec).TakeResult, m.declared, reply, err)
	return result, reply.Index, err
}

func (m *method) declareIn(ctx context.Context) context.Context {
	if m.table == nil || m.table.forClient == "" {
		return ctx
	}
	return declared.With(ctx, &m.table.forClient)
}

func (m Method[A, R]) encode(args A) ([]byte, error) {
	return m.declared.arguments.EncodeCall(m.declared.Name, reflect.ValueOf(args),
		m.declared.table != nil)
}

func decodeReply[R any](m *method, reply raftcs.Reply, err error) (R, error) {
	return decodeWith[R]((*values.Codec).DecodeResult, m, reply, err)
}

func decodeWith[R any](decode func(*values.Codec, []byte, reflect.Value) error, m *method,
	reply raftcs.Reply, err error) (R, error) {
	var result R
	if err == nil && reply.AppCode == BadResult {
		err = m.badResult(BadResult, "")
	} else if err == nil && reply.AppCode != 0 {
		err = Refuse(reply.AppCode, string(reply.Data))
	}
	if err != nil || m.Result == "nil" {
		return result, err
	}
	if err = decode(m.result, reply.Data, reflect.ValueOf(&result).Elem()); err != nil {
		err = m.badResult(0, ": "+err.Error())
	}
	return result, err
}

func (m *method) badResult(appCode int, detail string) error {
	what, outcome := "the command was applied", raftcs.Applied
	if m.Kind == "query" {
		what, outcome = "the query ran", raftcs.OutcomeNone
	}
	return &raftcs.Error{Status: raftcs.Malformed, Outcome: outcome, AppCode: appCode,
		Text: what + ", but its result is too large or not of the declared type" + detail}
}

// splitCall parses [name, value...]. The name is empty if the payload is something else.
func splitCall(payload []byte) (name string, rest []any) {
	parsed, _ := values.Parse(payload, values.CallDepthMax)
	items, _ := parsed.([]any)
	if len(items) == 0 {
		return "", nil
	}
	first, _ := items[0].([]byte)
	return string(first), items[1:]
}

// ReadPush returns the name of a push, and stores its first values through the pointers.
func ReadPush(request raftcs.Request, pointers ...any) (string, error) {
	if request.Err != nil {
		return "", request.Err
	}
	name, items := splitCall(request.Data)
	if name == "" || len(items) < len(pointers) {
		return name, errors.New("raftcs: the push has no name or too few values")
	}
	for i, pointer := range pointers {
		if err := values.DecodeTyped(items[i], reflect.ValueOf(pointer).Elem()); err != nil {
			return name, err
		}
	}
	return name, nil
}
