// server.go: a cluster node inside this process.

package service

// #include <raftcs.h>
// #include <raftcs_plugin.h>
import "C"

import (
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"
	"unsafe"

	"raftcs"
)

// Levels of Config.Log.
const (
	LogDebug = iota + 1
	LogInfo
	LogWarning
	LogError
)

// Config describes an embedded node.
type Config struct {
	Settings Settings // server.id and server.data are required
	Types    []AnyType
	// Log receives the node's log, and must not call Close. By default, warnings and errors go to
	// package log.
	Log func(level int, line string)
	// OnLeader runs in a new goroutine when the node starts to lead; ctx ends when it stops. This
	// is not a lock: fence external effects with the term.
	OnLeader func(ctx context.Context, server *Server, term uint64)
}

// Server is a running node. Any goroutine may use it, except from inside a service's method.
type Server struct {
	client         *raftcs.Client
	clientSettings Settings
	background     sync.WaitGroup

	mu     sync.RWMutex // held to write by Close
	handle *C.raftcs_server_t
}

// Start opens the data directory and starts the node. It does not wait for a leader.
func Start(config Config) (*Server, error) {
	tables, others := splitTypes(config.Types)
	var hello []byte
	if len(others) > 0 {
		hello = helloOf(others)
	}
	var queue *C.raftcs_queue_t
	if err := errorOf(C.raftcs_queue_create(nil, &queue)); err != nil {
		return nil, err
	}
	s := &Server{}
	var err error
	s.clientSettings, err = withConfig(config.Settings,
		func(settings *C.raftcs_config_t, failure **C.raftcs_error_t) C.raftcs_status_t {
			if bad := C.raftcs_server_create(settings, queue, 0, &s.handle, failure); bad != 0 {
				return bad
			}
			s.background.Add(1)
			go s.readEvents(queue, config)
			for _, each := range tables {
				if bad := C.raftcs_server_register_sm_with(s.handle, each, nil,
					cString(codeVersion()), failure); bad != 0 {
					return bad
				}
			}
			if bad := s.start(hello, others, failure); bad != 0 {
				return bad
			}
			return C.raftcs_server_configure_client(s.handle, settings, failure)
		})
	if s.handle == nil {
		C.raftcs_queue_destroy(queue)
	}
	if err == nil {
		s.client, err = raftcs.Open(s.ClientOptions())
	}
	if err == nil && config.OnLeader != nil {
		s.mu.Lock() // publishes the fields to OnLeader
		err = errorOf(C.raftcs_server_watch_leadership(s.handle))
		s.mu.Unlock()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Server) start(hello []byte, types []AnyType,
	failure **C.raftcs_error_t) C.raftcs_status_t {
	if hello != nil {
		var program *C.raftcs_program_t
		if bad := C.raftcs_server_register_program(s.handle, unsafe.Pointer(&hello[0]),
			C.size_t(len(hello)), &program, failure); bad != 0 {
			return bad
		}
		s.background.Add(1)
		go s.accept(program, types)
	}
	return C.raftcs_server_start(s.handle, failure)
}

func (s *Server) accept(program *C.raftcs_program_t, types []AnyType) {
	defer s.background.Done()
	defer C.raftcs_program_destroy(program)
	var handle *C.raftcs_channel_t
	for C.raftcs_program_accept(program, -1, &handle) == C.RAFTCS_OK {
		go (&channel{handle: handle, types: types}).serve() // not awaited: a method may hang
	}
}

func (s *Server) readEvents(queue *C.raftcs_queue_t, config Config) {
	defer s.background.Done()
	defer C.raftcs_queue_destroy(queue)
	stopLeading := func() {}
	var event *C.raftcs_event_t
	for C.raftcs_queue_next(queue, -1, &event) == C.RAFTCS_OK {
		info, data := infoOf(event)
		C.raftcs_event_destroy(event)
		switch {
		case info.kind == C.RAFTCS_EVENT_CLOSED:
			return
		case info.kind == C.RAFTCS_EVENT_LEADERSHIP && info.app_code == 1:
			stopLeading = s.lead(config, uint64(info.op_id))
		case info.kind == C.RAFTCS_EVENT_LEADERSHIP:
			stopLeading()
		case info.kind == C.RAFTCS_EVENT_LOG && config.Log != nil:
			config.Log(int(info.app_code), string(data))
		case info.kind == C.RAFTCS_EVENT_LOG && info.app_code >= LogWarning:
			log.Printf("raftcs: %s", data)
		}
	}
}

func (s *Server) lead(config Config, term uint64) context.CancelFunc {
	s.mu.RLock()
	defer s.mu.RUnlock()
	ctx, cancel := context.WithCancel(context.Background())
	go config.OnLeader(ctx, s, term)
	return cancel
}

// call keeps the handle alive during a function of the library.
func (s *Server) call(run func(failure **C.raftcs_error_t) C.raftcs_status_t) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.handle == nil {
		return errorOf(C.RAFTCS_ERR_CLOSED)
	}
	return check(run)
}

// Client returns the node's client, whose queries this node's replica answers. Close closes it.
func (s *Server) Client() *raftcs.Client { return s.client }

// ClientOptions returns the options for further clients like Client.
func (s *Server) ClientOptions() raftcs.Options {
	settings := Settings{}
	for name, value := range s.clientSettings {
		settings[name] = value
	}
	return raftcs.Options{Settings: settings}
}

// Join makes this node a voter of the cluster that server.join names. It is safe to repeat.
func (s *Server) Join(timeout time.Duration) error { return s.join(0, timeout) }

// JoinAsLearner is Join without the vote.
func (s *Server) JoinAsLearner(timeout time.Duration) error {
	return s.join(C.RAFTCS_JOIN_LEARNER, timeout)
}

func (s *Server) join(flags C.uint32_t, timeout time.Duration) error {
	return s.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_server_join(s.handle, flags, C.int64_t(timeout.Milliseconds()), failure)
	})
}

// Reload reads the files that the settings security.* name again, as after a change of keys or
// roles. It fails if it refuses a file; the other files still apply.
func (s *Server) Reload() error {
	return s.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_server_reload(s.handle, failure)
	})
}

// Admin runs a verb of docs/extend/administration.md. The arguments and the result pass through
// package json, and either may be nil.
func (s *Server) Admin(verb string, args, result any) error {
	if args == nil {
		args = None{}
	}
	encoded, err := json.Marshal(args)
	if err != nil {
		return err
	}
	var event *C.raftcs_event_t
	if err := s.call(func(**C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_server_admin_wait(s.handle, cString(verb), cString(string(encoded)), &event)
	}); err != nil {
		return err
	}
	defer C.raftcs_event_destroy(event)
	info, data := infoOf(event)
	if info.status != C.RAFTCS_OK {
		return &raftcs.Error{Status: raftcs.Status(info.status),
			Outcome: raftcs.Outcome(info.outcome), Text: C.GoString(info.text)}
	}
	if result == nil || len(data) == 0 {
		return nil
	}
	return json.Unmarshal(data, result)
}

// Metrics returns the node's metrics in the Prometheus text format.
func (s *Server) Metrics() (string, error) {
	var metrics struct{ Text string }
	err := s.Admin("metrics", nil, &metrics)
	return metrics.Text, err
}

// Close hands over leadership, stops the node and waits for it. Calling it twice is harmless.
func (s *Server) Close() {
	if s.client != nil {
		s.client.Close()
	}
	// Stopping first ends the calls that hold the lock.
	_ = s.call(func(**C.raftcs_error_t) C.raftcs_status_t { return C.raftcs_server_stop(s.handle) })
	s.mu.Lock()
	C.raftcs_server_destroy(s.handle)
	s.handle = nil
	s.mu.Unlock()
	s.background.Wait()
}
