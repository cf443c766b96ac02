// channel.go: the loop that serves one instance, in a plugin process or an embedded node.

package service

/*
#cgo pkg-config: raftcs
#include <raftcs.h>
*/
import "C"

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"unsafe"

	"raftcs"
	"raftcs/internal/values"
)

// Serve runs this program as a plugin: install it as NAME.run in the plugins directory of each
// node. The node ends the process, so Serve returns only on failure.
func Serve(types ...AnyType) error {
	if len(os.Args) < 2 || len(types) == 0 {
		return errors.New("raftcs: this program is a plugin: give Serve a type, and install the " +
			"program as NAME.run in the plugins directory")
	}
	if err := serveTables(os.Args[1], types); !errors.Is(err, raftcs.Unsupported) {
		return err
	}
	hello := helloOf(types)
	var handle *C.raftcs_channel_t
	err := check(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_channel_connect(cString(os.Args[1]), unsafe.Pointer(&hello[0]),
			C.size_t(len(hello)), &handle, failure)
	})
	if err != nil {
		return err
	}
	return (&channel{handle: handle, types: types}).serve()
}

func helloOf(types []AnyType) []byte {
	var offered []any
	for _, t := range types {
		offered = append(offered, t.hello())
	}
	name := defaultService(types[0].id())
	hello, err := values.Encode([]any{"hello", 1, name, codeVersion(), offered})
	must(err)
	return hello
}

func codeVersion() string {
	if build, ok := debug.ReadBuildInfo(); ok && build.Main.Version != "" {
		return build.Main.Version
	}
	return "(devel)"
}

type channel struct {
	handle   *C.raftcs_channel_t
	types    []AnyType
	instance handler
}

func (c *channel) serve() error {
	runtime.LockOSThread() // the library marks the thread that is inside a call
	defer runtime.UnlockOSThread()
	defer C.raftcs_channel_destroy(c.handle)
	for {
		name, fields, err := c.receive()
		if err == nil {
			err = c.send(c.run(name, fields)...)
		}
		if err != nil {
			return err
		}
	}
}

func (c *channel) run(name string, fields []any) (done []any) {
	defer func() {
		if cause := recover(); done == nil {
			reason := fmt.Sprint(cause)
			_ = c.send("log", LogWarning, append([]byte(reason+"\n"), debug.Stack()...))
			done = []any{"done", raftcs.PluginFailed, nil, nil, 0, []byte(reason)}
		}
	}()
	for _, t := range c.types {
		if name == "create" && t.id() == string(fields[0].([]byte)) {
			c.instance = t.(deterministicType).instantiate(c)
		}
	}
	return c.instance(name, fields)
}

func (c *channel) send(message ...any) error {
	data, err := values.Encode(message)
	if err != nil {
		return err
	}
	return errorOf(C.raftcs_channel_send(c.handle, unsafe.Pointer(&data[0]), C.size_t(len(data))))
}

func (c *channel) receive() (name string, fields []any, err error) {
	var data unsafe.Pointer
	var size C.size_t
	if err = errorOf(C.raftcs_channel_receive(c.handle, -1, &data, &size)); err == nil {
		name, fields = splitCall(C.GoBytes(data, C.int(size)))
	}
	return name, fields, err
}

func (c *channel) ask(question ...any) any {
	must(c.send(question...))
	_, fields, err := c.receive()
	must(err)
	return fields[0]
}

func (c *channel) warn(text string) { must(c.send("log", LogWarning, []byte(text))) }

// statusInWords converts the node's answer to a question, for a message.
func statusInWords(answer any) any {
	if code, isStatus := answer.(int64); isStatus {
		return raftcs.Status(code)
	}
	return answer
}
