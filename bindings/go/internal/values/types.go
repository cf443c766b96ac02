// types.go: which Go types are supported, and how a service describes them.

package values

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"sync"
)

// Field is a struct field under its name on the wire.
type Field struct {
	Name string
	reflect.StructField
}

// Name matches the names of methods, arguments and fields.
var Name = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

var (
	wordStart  = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	fieldCache sync.Map
)

// Fields lists a struct's fields in declared order. It panics if one cannot be encoded.
func Fields(t reflect.Type) []Field {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]Field)
	}
	var fields []Field
	taken := map[string]bool{}
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		name := field.Tag.Get("raftcs")
		if name == "-" {
			continue
		}
		if name == "" {
			name = strings.ToLower(wordStart.ReplaceAllString(field.Name, "${1}_$2"))
		}
		if !field.IsExported() || !Name.MatchString(name) || taken[name] {
			panic(fmt.Sprintf("raftcs: field %s of %v must be exported under a unique ASCII name, "+
				"or have the tag `raftcs:\"-\"`", field.Name, t))
		}
		taken[name] = true
		fields = append(fields, Field{name, field})
	}
	fieldCache.Store(t, fields)
	return fields
}

// Member describes an argument or a field of a record.
type Member struct {
	Name string
	Type any
}

var scalars = map[reflect.Kind]string{
	reflect.Bool: "bool", reflect.String: "str", reflect.Float64: "float",
	reflect.Int: "int", reflect.Int64: "int", reflect.Uint: "uint64", reflect.Uint64: "uint64",
	reflect.Int8: "int8", reflect.Int16: "int16", reflect.Int32: "int32",
	reflect.Uint8: "uint8", reflect.Uint16: "uint16", reflect.Uint32: "uint32",
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

func isKey(t reflect.Type) bool {
	return t.Kind() == reflect.String || strings.Contains(scalars[t.Kind()], "int")
}

// Describe returns a type's description. It panics if calls cannot use the type.
func Describe(t reflect.Type) any { return describe(t, map[reflect.Type]bool{}, false) }

// CheckState panics if a snapshot cannot hold the type. Unlike in calls, it may be recursive.
func CheckState(t reflect.Type) { describe(t, map[reflect.Type]bool{}, true) }

func describe(t reflect.Type, open map[reflect.Type]bool, mayRecur bool) any {
	if open[t] && mayRecur {
		return nil
	}
	if open[t] {
		panic(fmt.Sprintf("raftcs: a method cannot use the recursive type %v", t))
	}
	open[t] = true
	defer delete(open, t)
	inner := func(part reflect.Type) any { return describe(part, open, mayRecur) }
	switch kind := t.Kind(); {
	case scalars[kind] != "":
		return scalars[kind]
	case isBytes(t):
		return "bytes"
	case mayRecur && isLibraryType(t):
		return nil
	case kind == reflect.Slice:
		return []any{"list", inner(t.Elem())}
	case kind == reflect.Map && isKey(t.Key()):
		return []any{"map", inner(t.Key()), inner(t.Elem())}
	case kind == reflect.Pointer && t.Elem().Kind() != reflect.Pointer:
		return []any{"optional", inner(t.Elem())}
	case kind == reflect.Struct:
		members := []Member{}
		for _, field := range Fields(t) {
			func() {
				defer nameField(field, t)
				members = append(members, Member{field.Name, inner(field.Type)})
			}()
		}
		return []any{"record", members}
	}
	panic(fmt.Sprintf("raftcs: the type %v is not supported: use bool, integers, float64, string, "+
		"slices, maps, pointers and structs", t))
}

// nameField adds the field to the message of a panic.
func nameField(field Field, owner reflect.Type) {
	if problem := recover(); problem != nil {
		panic(fmt.Sprintf("%v; in the field %s of %v", problem, field.StructField.Name, owner))
	}
}

// Signature spells a description, or a list of members, as refusals quote it.
func Signature(description any) string {
	var parts []string
	switch d := description.(type) {
	case []Member:
		for _, member := range d {
			parts = append(parts, member.Name+": "+Signature(member.Type))
		}
		return strings.Join(parts, ", ")
	case []any:
		for _, part := range d {
			parts = append(parts, Signature(part))
		}
		if parts[0] == "record" {
			return "{" + parts[1] + "}"
		}
		return parts[0] + "[" + strings.Join(parts[1:], ", ") + "]"
	}
	return description.(string)
}
