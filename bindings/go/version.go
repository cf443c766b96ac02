// version.go: checks the version of libraftcs when the program starts.

package raftcs

// #include <raftcs.h>
import "C"

import "fmt"

const oldestMinor = 10 // a service gets the library of its node

var hasOwnWrites = C.raftcs_version()>>16 >= 11

func init() {
	version := C.raftcs_version()
	major, minor := version>>24, version>>16&255
	if major != C.RAFTCS_VERSION_MAJOR || minor < oldestMinor {
		panic(fmt.Sprintf("libraftcs has version %d.%d; this package needs %d.%d or a later minor",
			major, minor, C.RAFTCS_VERSION_MAJOR, oldestMinor))
	}
}
