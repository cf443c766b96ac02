// losses.go: finds the data that encoding/json and struct tags drop without an error.

package values

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"log"
	"reflect"
	"regexp"
	"sync"
	"unicode/utf8"
)

var (
	quotedText = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	tagName    = regexp.MustCompile(`(?:^|[ ,;])(raftcs|was|default) *[:=]`)
)

var loggedWarnings sync.Map

// warnOfArgument only warns, because a client cannot tell whether the service stores the argument.
func warnOfArgument(method string, v reflect.Value) {
	var losses []string
	if err := checkJSON(v, &losses); err != nil {
		losses = append(losses, err.Error())
	}
	for _, loss := range losses {
		text := fmt.Sprintf("raftcs: warning: an argument of '%s': %s", method, loss)
		if _, isLogged := loggedWarnings.LoadOrStore(text, true); !isLogged {
			log.Print(text)
		}
	}
}

// checkJSON requires a value that json.Marshal accepts, which therefore has no cycle. An unexported
// field may be a mere cache, so it is an error only in a struct of which JSON can keep nothing.
func checkJSON(v reflect.Value, dropped *[]string) (err error) {
	if !v.IsValid() || marshalsItself(v) {
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return errNotUTF8
		}
	case reflect.Pointer, reflect.Interface:
		return checkJSON(v.Elem(), dropped)
	case reflect.Slice, reflect.Array:
		for i := 0; err == nil && i < v.Len() && !isBytes(v.Type()); i++ {
			err = checkJSON(v.Index(i), dropped)
		}
	case reflect.Map:
		for each := v.MapRange(); err == nil && each.Next(); {
			if err = checkJSON(each.Key(), dropped); err == nil {
				err = checkJSON(each.Value(), dropped)
			}
		}
	case reflect.Struct:
		for i := 0; err == nil && i < v.NumField(); i++ {
			switch field, value := v.Type().Field(i), v.Field(i); {
			case field.Tag.Get("json") == "-" || value.IsZero():
			case field.IsExported(), field.Anonymous && reflect.Indirect(value).Kind() == reflect.Struct:
				err = checkJSON(value, dropped)
			case !hasExportedField(v.Type()):
				err = fmt.Errorf(droppedText, field.Name, v.Type())
			case dropped != nil:
				*dropped = append(*dropped, fmt.Sprintf(droppedText, field.Name, v.Type()))
			}
		}
	}
	return err
}

const droppedText = "JSON drops the field %s of %v: export it, or give it the tag `json:\"-\"`"

func hasExportedField(t reflect.Type) bool {
	for _, field := range reflect.VisibleFields(t) {
		if field.IsExported() {
			return true
		}
	}
	return false
}

func marshalsItself(v reflect.Value) bool {
	if v.CanAddr() && v.Kind() != reflect.Pointer {
		v = v.Addr()
	}
	if v.CanInterface() {
		switch v.Interface().(type) {
		case json.Marshaler, encoding.TextMarshaler:
			return true
		}
	}
	return false
}

// Warnings lists the omitted fields of the keys in a declared type. Such a field may be a cache.
func Warnings(t reflect.Type, isKey bool) (lines []string) {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer || kind == reflect.Slice:
		return Warnings(t.Elem(), false)
	case kind == reflect.Map:
		return append(Warnings(t.Key(), true), Warnings(t.Elem(), false)...)
	case kind != reflect.Struct || t == timeType:
		return nil
	}
	for i := 0; i < t.NumField(); i++ {
		if field := t.Field(i); !isOmitted(field) {
			lines = append(lines, Warnings(field.Type, isKey)...)
		} else if isKey {
			lines = append(lines, fmt.Sprintf("the field %s of %v: it is omitted, so keys that "+
				"differ only in it are one key: remove it", field.Name, t))
		}
	}
	return lines
}

// checkTag panics if reflect cannot see one of this package's tags, which would have no effect.
func checkTag(field Field) {
	unquoted := quotedText.ReplaceAllString(string(field.Tag), "")
	for _, match := range tagName.FindAllStringSubmatch(unquoted, -1) {
		if _, found := field.Tag.Lookup(match[1]); !found {
			panic(fmt.Sprintf(`raftcs: the tag '%s' is malformed: write name:"value", with spaces `+
				"between tags", match[1]))
		}
	}
}

// readAllJSON refuses what readJSON ignores, such as the end of "1,000" and "0x10".
func readAllJSON(text []byte, out reflect.Value) error {
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return err
	}
	reader := json.NewDecoder(bytes.NewReader(text))
	reader.UseNumber()
	reader.DisallowUnknownFields()
	return reader.Decode(out.Addr().Interface())
}
