// errors.go: the errors of failed calls.

package raftcs

/*
#include <raftcs.h>
*/
import "C"

import (
	"context"
	"fmt"
	"time"
)

// Status is a status code of the library. It implements error, so that errors.Is(err,
// raftcs.TimedOut) works.
type Status int32

func (s Status) String() string {
	return C.GoString(C.raftcs_status_name(C.raftcs_status_t(s)))
}

func (s Status) Error() string {
	return s.String() + ": " + C.GoString(C.raftcs_status_text(C.raftcs_status_t(s)))
}

// Outcome says whether a command was applied.
type Outcome int32

const (
	OutcomeNone Outcome = C.RAFTCS_OUTCOME_NONE        // the call was not a command
	Applied     Outcome = C.RAFTCS_OUTCOME_APPLIED     // applied exactly once
	NotApplied  Outcome = C.RAFTCS_OUTCOME_NOT_APPLIED // not applied, and never will be
	Unknown     Outcome = C.RAFTCS_OUTCOME_UNKNOWN     // may be applied, at most once
)

func (o Outcome) String() string {
	names := [...]string{"none", "applied", "not applied", "unknown"}
	if o < 0 || int(o) >= len(names) {
		return "unknown"
	}
	return names[o]
}

// Error describes a failed call.
type Error struct {
	Status     Status
	Outcome    Outcome
	Text       string        // the message
	RetryAfter time.Duration // with Busy, a suggested delay; otherwise 0
	AppCode    int           // with ApplyRejected the state machine's code; see service.OverQuota
}

func (e *Error) Error() string { return e.Status.String() + ": " + e.Text }

// MayHaveHappened says whether the command may have taken effect although the call failed.
func (e *Error) MayHaveHappened() bool { return e.Outcome == Unknown }

// SafeToRetry says that the call had no effect and never will, and may succeed if made again.
func (e *Error) SafeToRetry() bool {
	return e.Outcome == NotApplied && C.raftcs_status_is_retriable(C.raftcs_status_t(e.Status)) != 0
}

// Is lets errors.Is match the Status, context.Canceled and context.DeadlineExceeded.
func (e *Error) Is(target error) bool {
	switch target {
	case context.Canceled:
		return e.Status == Cancelled
	case context.DeadlineExceeded:
		return e.Status == TimedOut
	}
	status, ok := target.(Status)
	return ok && status == e.Status
}

// refusal returns the error of a call that the library did not accept, or nil for OK.
func refusal(status C.raftcs_status_t, text string) error {
	if status == C.RAFTCS_OK {
		return nil
	}
	if text == "" {
		text = C.GoString(C.raftcs_status_text(status))
	}
	return &Error{Status: Status(status), Outcome: NotApplied, Text: text}
}

// rejected is the error of a command that the state machine refused, as every replica does.
func rejected(code int, sentences map[int]string) error {
	text, ok := sentences[code]
	if !ok {
		text = fmt.Sprintf("code %d", code)
	}
	return &Error{Status: ApplyRejected, Outcome: Applied, Text: text, AppCode: code}
}
