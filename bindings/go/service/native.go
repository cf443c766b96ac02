// native.go: strings, errors and settings at the boundary to libraftcs.

package service

// #include <raftcs.h>
import "C"

import (
	"strings"
	"unsafe"

	"raftcs"
)

// Settings are those of docs/operate/settings.md, by name.
type Settings = map[string]string

// cString is valid for one call. With a NUL inside it is nil, which the library refuses.
func cString(text string) *C.char {
	if strings.ContainsRune(text, 0) {
		return nil
	}
	return (*C.char)(unsafe.Pointer(&append([]byte(text), 0)[0]))
}

func errorOf(status C.raftcs_status_t) error {
	if status == C.RAFTCS_OK {
		return nil
	}
	return &raftcs.Error{Status: raftcs.Status(status), Text: C.GoString(C.raftcs_status_text(status)),
		Outcome: raftcs.Outcome(C.raftcs_status_outcome(status))}
}

// check runs a function of the library that explains its failure.
func check(call func(failure **C.raftcs_error_t) C.raftcs_status_t) error {
	var failure *C.raftcs_error_t
	err := errorOf(call(&failure))
	if failure != nil {
		err.(*raftcs.Error).Text = C.GoString(C.raftcs_error_text(failure))
		C.raftcs_error_destroy(failure)
	}
	return err
}

type configCall func(config *C.raftcs_config_t, failure **C.raftcs_error_t) C.raftcs_status_t

// withConfig passes settings to the library, and returns those that then differ from the defaults.
func withConfig(settings Settings, call configCall) (Settings, error) {
	var config *C.raftcs_config_t
	if err := errorOf(C.raftcs_config_create(&config)); err != nil {
		return nil, err
	}
	defer C.raftcs_config_destroy(config)
	err := check(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		for name, value := range settings {
			if bad := C.raftcs_config_set(config, cString(name), cString(value), failure); bad != 0 {
				return bad
			}
		}
		return call(config, failure)
	})
	changed := Settings{}
	row := C.raftcs_setting_t{struct_size: C.sizeof_raftcs_setting_t}
	for i := C.uint32_t(0); err == nil && C.raftcs_setting_at(i, &row) == C.RAFTCS_OK; i++ {
		var value *C.char
		err = errorOf(C.raftcs_config_get(config, row.name, &value))
		if C.GoString(value) != C.GoString(row.default_value) {
			changed[C.GoString(row.name)] = C.GoString(value)
		}
	}
	return changed, err
}

func infoOf(event *C.raftcs_event_t) (info C.raftcs_event_info_t, data []byte) {
	info.struct_size = C.sizeof_raftcs_event_info_t
	C.raftcs_event_info(event, &info)
	return info, C.GoBytes(info.data, C.int(info.data_len))
}
