// The settings that a client keeps for its companions survive a chdir.

package raftcs

import (
	"os"
	"testing"
)

func TestKeyFilesBecomeAbsolute(t *testing.T) {
	directory, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	kept := withAbsoluteKeyPaths(map[string]string{
		"security.key": "go.mod", "security.server_keys": "literal, go.mod", "client.name": "go.mod"})
	file := directory + "/go.mod"
	if kept["security.key"] != file || kept["security.server_keys"] != "literal,"+file ||
		kept["client.name"] != "go.mod" {
		t.Fatal(kept)
	}
}
