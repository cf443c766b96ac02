// errors.go: what a statement or a transaction fails with.

package sqldriver

import (
	"errors"

	"raftcs"
)

// Extended result codes of SQLite that programs ask for. Any other may come.
const (
	ConstraintCheck      = 275
	ConstraintForeignKey = 787
	ConstraintNotNull    = 1299
	ConstraintPrimaryKey = 1555
	ConstraintUnique     = 2067

	busy     = 5
	readOnly = 8
	misuse   = 21
	conflict = 517
)

// Error is a refusal by SQLite. Nothing has happened.
type Error struct {
	Code      int // SQLite's extended result code; Code & 0xff is the primary one
	Text      string
	Statement int // which one was refused of those that were sent together, from 0
}

func (e *Error) Error() string { return e.Text }

// OutcomeUnknown says that the statement, or the transaction with all that it has done, may have
// happened, at most once: look before you repeat it. All other errors say that nothing has.
type OutcomeUnknown struct {
	Cause *raftcs.Error
}

func (e *OutcomeUnknown) Error() string { return "outcome unknown: " + e.Cause.Error() }

// Unwrap lets errors.Is ask for the cause, as for context.DeadlineExceeded.
func (e *OutcomeUnknown) Unwrap() error { return e.Cause }

// IsConflict says that others have changed what the transaction has read, so that nothing of it
// has happened. Run it again from its beginning, or let Transaction do that.
func IsConflict(err error) bool { return is(err, conflict) }

func is(err error, code int) bool {
	var refused *Error
	return errors.As(err, &refused) && refused.Code == code
}

// errorOf is the error of a code of the library, where those of raftcs are below 0.
func errorOf(code int, outcome raftcs.Outcome, text string, statement int) error {
	if code > 0 {
		return &Error{Code: code, Text: text, Statement: statement}
	}
	failure := &raftcs.Error{Status: raftcs.Status(code), Outcome: outcome, Text: text}
	if outcome == raftcs.Unknown || outcome == raftcs.Applied { // and nobody can read the answer
		return &OutcomeUnknown{Cause: failure}
	}
	return failure
}
