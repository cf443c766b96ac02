// statements.go: texts and values, as the library wants to have them.

package sqldriver

/*
#include <raftcs_sql.h>

typedef struct {
	int32_t kind;
	size_t begin, end, behind;
} place_t;

// Where the first statement behind `from` is. If begin == end there is none.
static place_t statement_behind(_GoString_ text, size_t from) {
	const char *all = _GoStringPtr(text);
	raftcs_sql_text_t found = {.struct_size = sizeof found};
	if (raftcs_sql_first_statement(all + from, _GoStringLen(text) - from, &found) != RAFTCS_OK ||
	    found.text_len == 0)
		return (place_t){0};
	const size_t begin = found.text - all;
	return (place_t){found.kind, begin, begin + found.text_len, from + found.behind};
}
*/
import "C"

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"

	"raftcs/internal/msgpack"
)

// Many is the only value of an Exec whose statement is to run with each of these rows of values.
// They are sent together and take effect together:
//
//	db.Exec("insert into stock values (?, ?)", sqldriver.Many{{"tea", 3}, {"milk", 2}})
//
// RowsAffected counts those of all.
type Many [][]any

type rowsOfValues [][]driver.NamedValue

func (m Many) converted() (rowsOfValues, error) {
	all := make(rowsOfValues, len(m))
	for number, row := range m {
		all[number] = make([]driver.NamedValue, len(row))
		for i, value := range row {
			one := driver.NamedValue{Ordinal: i + 1}
			if named, isNamed := value.(sql.NamedArg); isNamed {
				one.Name, value = named.Name, named.Value
			}
			var err error
			if one.Value, err = driver.DefaultParameterConverter.ConvertValue(value); err != nil {
				return nil, fmt.Errorf("value %d of row %d: %w", i+1, number+1, err)
			}
			all[number][i] = one
		}
	}
	return all, nil
}

func manyOf(values []driver.NamedValue) rowsOfValues {
	if len(values) == 1 {
		many, _ := values[0].Value.(rowsOfValues)
		return many
	}
	return nil
}

type statement struct {
	kind C.int32_t
	text string
}

func (s statement) writes() bool    { return s.kind == C.RAFTCS_SQL_KIND_COMMAND }
func (s statement) commits() bool   { return s.kind == C.RAFTCS_SQL_KIND_COMMIT }
func (s statement) rollsBack() bool { return s.kind == C.RAFTCS_SQL_KIND_ROLLBACK }

func (s statement) beginsOrEnds() bool {
	return s.kind == C.RAFTCS_SQL_KIND_BEGIN || s.kind == C.RAFTCS_SQL_KIND_BEGIN_LOCKED ||
		s.commits() || s.rollsBack()
}

func statementsOf(text string) []statement {
	var all []statement
	for at := C.size_t(0); ; {
		place := C.statement_behind(text, at)
		if place.begin == place.end {
			return all
		}
		all = append(all, statement{place.kind, text[place.begin:place.end]})
		at = place.behind
	}
}

// messageOf gives [[text, values], ...].
func messageOf(text string, found []statement, values []driver.NamedValue) ([]byte, error) {
	if many := manyOf(values); many != nil {
		return appendStatements(len(many), func(i int) (string, []driver.NamedValue) {
			return text, many[i]
		})
	}
	if len(found) < 2 || len(values) == 0 {
		return appendStatements(1, func(int) (string, []driver.NamedValue) { return text, values })
	}
	if values[0].Name == "" {
		return nil, errors.New("raftcs: several statements take values by name, as in " +
			`Exec("...:n...; ...:n...", sql.Named("n", 1))`)
	}
	return appendStatements(len(found), func(i int) (string, []driver.NamedValue) {
		return found[i].text, values
	})
}

func appendStatements(count int,
	at func(int) (string, []driver.NamedValue)) (out []byte, err error) {
	out = msgpack.AppendArray(out, count)
	for i := 0; i < count && err == nil; i++ {
		text, values := at(i)
		out = msgpack.Append(msgpack.AppendArray(out, 2), text)
		out, err = appendValues(out, values)
	}
	return out, err
}

func appendValues(out []byte, values []driver.NamedValue) ([]byte, error) {
	hasNames := len(values) > 0 && values[0].Name != ""
	if hasNames {
		out = msgpack.AppendMap(out, len(values))
	} else {
		out = msgpack.AppendArray(out, len(values))
	}
	for _, each := range values {
		if (each.Name != "") != hasNames {
			return nil, errors.New("raftcs: cannot mix named (sql.Named) and positional values")
		}
		if hasNames {
			out = msgpack.Append(out, each.Name)
		}
		switch value := each.Value.(type) {
		case time.Time:
			out = msgpack.Append(out, textOfTime(value))
		case []byte:
			if value == nil {
				out = msgpack.Append(out, nil)
				break
			}
			out = msgpack.Append(out, value)
		case rowsOfValues:
			return nil, errors.New("raftcs: Many must be the statement's only argument")
		default:
			out = msgpack.Append(out, value)
		}
	}
	return out, nil
}
