// Makes the paths of key files absolute, for companions that open after a chdir.

package raftcs

import (
	"os"
	"strings"
)

func withAbsoluteKeyPaths(settings map[string]string) map[string]string {
	copied := make(map[string]string, len(settings))
	for name, value := range settings {
		if name == "security.key" || name == "security.server_keys" {
			value = absoluteKeyList(value)
		}
		copied[name] = value
	}
	return copied
}

// An item that is no file is a key. A list cannot hold a path with a comma.
func absoluteKeyList(list string) string {
	directory, err := os.Getwd()
	if err != nil || strings.Contains(directory, ",") {
		return list
	}
	items := strings.Split(list, ",")
	for i, item := range items {
		name := strings.TrimSpace(item)
		if _, err := os.Stat(directory + "/" + name); err == nil && name != "" && !strings.HasPrefix(name, "/") {
			items[i] = directory + "/" + name
		}
	}
	return strings.Join(items, ",")
}
