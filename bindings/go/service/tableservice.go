// tableservice.go: declares a table service, and runs its methods for the library.

package service

import "C"

import (
	"errors"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"raftcs/internal/values"
)

// TableService describes a service whose state is in tables. Only ID is required. Add all tables
// and methods before its first use. Its methods need not be deterministic, and may run several
// times for one call. In an embedded node, a command and queries can run at the same time.
type TableService struct {
	// ID is a name such as "org.example.bank". Its last part names the default service.
	ID string
	// Doc describes the service to its users.
	Doc string
	// Timeout is the deadline of each command, query and hook: 2 seconds by default.
	Timeout time.Duration
	// PointersKeepOldRow has no effect: pointers from Get and Scan always keep the old row after Put.
	PointersKeepOldRow bool

	OnTimer        func(tx *Tx, name string) error
	OnSessionStart func(tx *Tx) error
	OnSessionEnd   func(tx *Tx) error

	tables   []*untypedTable
	indexes  []*untypedIndex
	methods  []*tableMethod
	warnings string       // one on each line
	offered  *offer       // for nodes; guarded by offersMutex
	watched  atomic.Value // the *watchedRows of the latest command
}

type tableMethod struct {
	declaration, doc string
	forClient        string // the declaration and a NUL, if it has records or defaults to adapt
	isQuery          bool
	ignoresCaller    bool
	ignoresTime      bool
	result           *values.Codec
	// run returns an invalid value if the method has no result.
	run func(tx *Tx, arguments []any) (reflect.Value, error)
}

func (s *TableService) id() string   { return s.ID }
func (s *TableService) hello() []any { return []any{s.ID, 0, flagTables, 1, 1, 1, 1, 0} }

func (s *TableService) warn(lines []string) {
	for _, line := range lines {
		if !strings.Contains(s.warnings, line) {
			s.warnings += line + "\n"
		}
	}
}

// TableCommand adds a method that runs as a transaction. It panics if A or R is not supported. A
// program that only calls the method passes nil for run.
func TableCommand[A, R any](s *TableService, name string,
	run func(*Tx, A) (R, error)) Method[A, R] {
	return declareTableMethod(s, name, "command", run)
}

// TableQuery adds a method that only reads the tables.
func TableQuery[A, R any](s *TableService, name string, run func(*Tx, A) (R, error)) Method[A, R] {
	return declareTableMethod(s, name, "query", run)
}

func declareTableMethod[A, R any](s *TableService, name, kind string,
	run func(*Tx, A) (R, error)) Method[A, R] {
	checkMethod(name, false, typeOf[A]()) // the library finds a repeated name
	resultType, fields := "nil", values.Fields(typeOf[A]())
	if typeOf[R]() != typeOf[None]() {
		resultType = values.Declare(typeOf[R]())
	}
	added := &tableMethod{isQuery: kind == "query", declaration: fmt.Sprintf("%s %s(%s) -> %s",
		kind, name, values.DeclareFields(typeOf[A]()), resultType)}
	if strings.ContainsAny(added.declaration, "{=") {
		added.forClient = added.declaration + "\x00"
	}
	added.result = values.NewCodec(typeOf[R]())
	s.warn(values.Warnings(typeOf[A](), false))
	added.run = func(tx *Tx, given []any) (reflect.Value, error) {
		var args A
		for i, field := range fields {
			must(values.DecodeTyped(given[i], reflect.ValueOf(&args).Elem().Field(field.Index[0])))
		}
		result, err := run(tx, args)
		if resultType == "nil" {
			return reflect.Value{}, err
		}
		return reflect.ValueOf(&result).Elem(), err
	}
	s.methods = append(s.methods, added)
	described := methodDescription{Name: name, Kind: kind, Result: resultType}
	return Method[A, R]{declared: &method{methodDescription: described, table: added,
		arguments: values.NewStructCodec(typeOf[A]()), result: added.result},
		service: defaultService(s.ID)}
}

func (s *TableService) methodsAndHooks() []*tableMethod {
	all := append([]*tableMethod{}, s.methods...)
	add := func(declaration string, isWanted bool, hook func(*Tx, []any) error) {
		run := func(tx *Tx, args []any) (reflect.Value, error) {
			return reflect.Value{}, hook(tx, args)
		}
		if isWanted {
			all = append(all, &tableMethod{declaration: declaration, run: run})
		}
	}
	add("timer", s.OnTimer != nil,
		func(tx *Tx, args []any) error { return s.OnTimer(tx, string(args[0].([]byte))) })
	add("session_start", s.OnSessionStart != nil,
		func(tx *Tx, _ []any) error { return s.OnSessionStart(tx) })
	add("session_end", s.OnSessionEnd != nil,
		func(tx *Tx, _ []any) error { return s.OnSessionEnd(tx) })
	return all
}

// A file that exports a function cannot define C functions, so those are in tablenative.go.
//
//export raftcsGoRunMethod
func raftcsGoRunMethod(txn unsafe.Pointer) {
	tx, method, arguments := beginTx(txn)
	hasReturned := false
	defer func() {
		if cause := recover(); !hasReturned {
			tx.fail(fmt.Sprint("panic: ", cause, placeOfPanic()))
			err, _ := cause.(error)
			tx.note(causesOf(err) + string(debug.Stack()))
		}
		if !tx.state.CompareAndSwap(txRunning, txEnded) {
			tx.fail(misuseText)
		}
	}()
	err := tx.run(method, arguments)
	if !method.isQuery {
		tx.watchRows()
	}
	if err != nil {
		tx.fail(err.Error())
		tx.note(causesOf(err))
	}
	hasReturned = true
}

func (tx *Tx) run(method *tableMethod, arguments []byte) error {
	result, err := method.run(tx, parse(arguments).([]any))
	if err != nil {
		var refused *Refused
		if errors.As(err, &refused) {
			tx.refuse(refused)
			return nil
		}
		return err
	}
	if tx.mistake != nil {
		return tx.mistake
	}
	tx.finishRows()
	if !result.IsValid() {
		return nil
	}
	data, err := method.result.AppendResult(tx.buffer[:0], result)
	if err != nil {
		return fmt.Errorf("its result: %w", err)
	}
	tx.reply(data)
	return nil
}

// warn notes each text once in a call.
func (tx *Tx) warn(text string) {
	if !strings.Contains(tx.warnings, text) {
		tx.warnings += text
		tx.note(text)
	}
}

// causesOf lists an error and those that it wraps, with the stacks that they have recorded.
func causesOf(err error) (text string) {
	const causesMax = 16
	causes := []error{err}
	for i := 0; i < len(causes) && i < causesMax; i++ {
		switch cause := causes[i].(type) {
		case nil:
			continue
		case interface{ Unwrap() error }:
			causes = append(causes, cause.Unwrap())
		case interface{ Unwrap() []error }:
			causes = append(causes, cause.Unwrap()...)
		}
		text += fmt.Sprintf("caused by %T: %+[1]v\n", causes[i])
	}
	return text
}

func parse(data []byte) any {
	parsed, err := values.Parse(data, values.CallDepthMax)
	must(err)
	return parsed
}

// placeOfPanic names the innermost line outside the runtime and this module.
func placeOfPanic() string {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for {
		frame, hasMore := frames.Next()
		if !hasMore || strings.HasPrefix(frame.Function, "_cgoexp") {
			return ""
		}
		if !strings.HasPrefix(frame.Function, "runtime.") &&
			!strings.HasPrefix(frame.Function, "raftcs/") {
			return fmt.Sprintf(" (%s:%d)", path.Base(frame.File), frame.Line)
		}
	}
}

// IgnoresTime spares a table service's query the log entry that brings its time up to date. The
// NowMs of its Tx is then always zero. Use it where the method is declared. It panics for any other
// method.
func (m Method[A, R]) IgnoresTime() Method[A, R] {
	if m.declared.table == nil || !m.declared.table.isQuery {
		panic("raftcs: " + m.declared.Name + " is not a TableQuery: remove its IgnoresTime")
	}
	m.declared.table.ignoresTime = true
	return m
}
