module seats

go 1.22

require raftcs v0.0.0

replace raftcs => ../../../bindings/go
