module tables

go 1.19

require raftcs v0.0.0

replace raftcs => ../../../../bindings/go
