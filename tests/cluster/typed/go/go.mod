module driver

go 1.22

require (
	raftcs v0.0.0
	seats v0.0.0
)

replace raftcs => ../../../../bindings/go

replace seats => ../../../../examples/seats/go
