//go:build !cgo

package raftcs

// This package links a C library. Without cgo, the compiler's error shows this name.
var _ = raftcs_needs_cgo_set_CGO_ENABLED_1_and_install_a_C_compiler
