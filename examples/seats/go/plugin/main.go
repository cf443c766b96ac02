// The seat service as a plugin: go build -o seats.run ./plugin
package main

import (
	"log"
	"raftcs/service"
	"seats"
)

func main() { log.Fatal(service.Serve(seats.Type)) }
