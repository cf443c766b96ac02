// queue.go: the commands of the queue service, for producers and workers (plugins/queue/README.md).

//go:build cgo

package raftcs

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

var queueSentences = map[int]string{
	1: "no such queue or job", 2: "the queue exists with other settings",
	3: "the job is not held by this worker", 4: "unknown or malformed queue command",
	5: "payload or reason is too large", 6: "the queue is full", 7: "the queue still has jobs",
}

const (
	queueNotHeld = 3
	reasonMax    = 1024
)

// Queue is the queue service.
type Queue struct {
	Client  *Client
	Service string // "queue" when empty

	name string // the idempotency key of the next command
}

// WithName sets the idempotency key for one command: see Client.SubmitNamed.
func (q Queue) WithName(name string) Queue {
	q.name = name
	return q
}

// Job is a job that was delivered to a worker. Attempt counts its deliveries.
type Job struct {
	Queue      string
	ID         uint64
	Attempt    uint64
	Payload    []byte
	Visibility time.Duration // how long it is held without Extend
	Err        error         // the session was lost, and the jobs with it
}

// WorkerSettings returns the settings of a worker that runs up to `capacity` jobs at once from
// these queues ("*" for all).
func WorkerSettings(capacity int, queues ...string) map[string]string {
	return map[string]string{"client.capabilities": fmt.Sprintf(
		"queue.worker=%s,queue.capacity=%d", strings.Join(queues, "+"), capacity)}
}

func (q Queue) run(ctx context.Context, items ...any) (int64, error) {
	service := q.Service
	if service == "" {
		service = "queue"
	}
	reply, err := q.Client.SubmitNamed(ctx, q.name, service, pack(items...))
	if err != nil {
		return 0, err
	}
	found, _, err := answer(reply, queueSentences)
	if len(found) == 0 {
		return 0, err
	}
	return integer(found[0]), nil
}

// Create creates a queue. It is idempotent.
func (q Queue) Create(ctx context.Context, name string) error {
	_, err := q.run(ctx, "create", name, nil, nil, nil, nil, nil)
	return err
}

// Put adds a job and returns its id.
func (q Queue) Put(ctx context.Context, name string, payload []byte) (uint64, error) {
	return q.PutLater(ctx, name, payload, 0, 0)
}

// PutLater adds a job with a priority (0 to 9) that is delivered after a delay.
func (q Queue) PutLater(ctx context.Context, name string, payload []byte, priority int,
	delay time.Duration) (uint64, error) {
	job, err := q.run(ctx, "put", name, payload, priority, delay.Milliseconds())
	return uint64(job), err
}

// Done completes a job.
func (q Queue) Done(ctx context.Context, job Job) error {
	_, err := q.run(ctx, "done", int64(job.ID), int64(job.Attempt))
	return err
}

// Fail returns a job to its queue, which delivers it again after `retry`.
func (q Queue) Fail(ctx context.Context, job Job, reason string, retry time.Duration) error {
	if len(reason) > reasonMax {
		reason = reason[:reasonMax]
	}
	_, err := q.run(ctx, "fail", int64(job.ID), int64(job.Attempt), []byte(reason),
		retry.Milliseconds())
	return err
}

// Extend holds a job for its visibility time from now on.
func (q Queue) Extend(ctx context.Context, job Job) error {
	_, err := q.run(ctx, "extend", int64(job.ID), int64(job.Attempt), job.Visibility.Milliseconds())
	return err
}

// Jobs returns the jobs delivered to this worker. End each one with Done or Fail.
func (q Queue) Jobs(ctx context.Context) <-chan Job {
	return read(ctx, q.Client, jobOf)
}

func jobOf(request Request) (Job, bool) {
	if request.Err != nil {
		return Job{Err: request.Err}, true
	}
	fields, err := row(request.Data, 6)
	if err != nil || string(octets(fields[0])) != "job" {
		return Job{}, false
	}
	return Job{
		Queue:      string(octets(fields[1])),
		ID:         uint64(integer(fields[2])),
		Attempt:    uint64(integer(fields[3])),
		Payload:    octets(fields[4]),
		Visibility: time.Duration(integer(fields[5])) * time.Millisecond,
	}, true
}

// Work runs handle for each job, up to the client's capacity at once, until ctx ends or the client
// is closed. It then waits for the running jobs. If handle returns nil the job is done. After an
// error or a panic it returns to the queue. The context of handle ends when the worker loses the
// job. After a lost session Work opens a new one. The client must have WorkerSettings.
func (q Queue) Work(ctx context.Context, handle func(context.Context, Job) error) error {
	var running sync.WaitGroup
	defer running.Wait()
	for job := range q.Jobs(ctx) {
		if errors.Is(job.Err, SessionExpired) {
			if err := q.Client.Reopen(); err != nil {
				return err
			}
			continue
		}
		if job.Err != nil {
			return job.Err
		}
		running.Add(1)
		go func(job Job) {
			defer running.Done()
			q.handle(job, handle)
		}(job)
	}
	return nil
}

// handle runs one job. It ignores failed commands: the job is then no longer held, or returns to
// the queue after its visibility timeout.
func (q Queue) handle(job Job, handle func(context.Context, Job) error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if q.Extend(ctx, job) != nil { // the job may have timed out while it waited here
		return
	}
	go q.keep(ctx, cancel, job)
	// This stays if handle does not return. In Go 1.19, recover does not reveal panic(nil).
	failure := errors.New("the handler panicked")
	defer func() {
		if cause := recover(); cause != nil {
			failure = fmt.Errorf("%w: %v\n%s", failure, cause, debug.Stack())
		}
		if failure != nil {
			_ = q.Fail(context.Background(), job, fmt.Sprint(failure), time.Second)
		} else {
			_ = q.Done(context.Background(), job)
		}
	}()
	failure = handle(ctx, job)
}

// isLoss says whether the error of an extension means that this worker can no longer end the job.
func isLoss(err error) bool {
	var failure *Error
	return errors.As(err, &failure) && (failure.AppCode == queueNotHeld ||
		failure.Status == SessionExpired || failure.Status == SessionTaken ||
		failure.Status == Closed)
}

func (q Queue) keep(ctx context.Context, cancel context.CancelFunc, job Job) {
	every := time.NewTicker(job.Visibility/3 + time.Millisecond)
	defer every.Stop()
	for {
		select {
		case <-every.C:
			if isLoss(q.Extend(ctx, job)) {
				cancel()
			}
		case <-ctx.Done():
			return
		}
	}
}
