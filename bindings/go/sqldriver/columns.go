// columns.go: the columns of a result, and what their declared types make of the values.
//
// SQLite has no times and truth values. As other drivers do, this one reads them from columns that
// are declared so.

package sqldriver

import (
	"database/sql/driver"
	"strings"
	"time"
)

type column struct {
	name     string
	declared string // its type in capitals, without a length; "" for an expression
	isTime   bool
	isTruth  bool
}

func columnOf(packed any) column {
	fields, _ := packed.([]any)
	if len(fields) < 2 {
		return column{}
	}
	name, _ := fields[0].(string)
	declared, _ := fields[1].(string)
	declared, _, _ = strings.Cut(strings.ToUpper(declared), "(")
	declared = strings.TrimSpace(declared)
	first, _, _ := strings.Cut(declared, " ") // of TIMESTAMP WITH TIME ZONE
	return column{
		name:     name,
		declared: declared,
		isTime:   first == "DATE" || first == "DATETIME" || first == "TIMESTAMP",
		isTruth:  first == "BOOLEAN" || first == "BOOL",
	}
}

// value is what the program gets for one of SQLite's.
func (c *column) value(found any) driver.Value {
	switch value := found.(type) {
	case int64:
		if c.isTruth {
			return value != 0
		}
		if c.isTime {
			return timeOfNumber(value)
		}
	case string:
		if c.isTime {
			return timeOfText(value)
		}
	}
	return found
}

// SQLite's dates span the years 0 to 9999. A number outside them must be milliseconds.
const (
	secondsMin = -62_167_219_200
	secondsMax = 253_402_387_200 // with a day for time zones
)

func timeOfNumber(value int64) time.Time {
	if value > secondsMax || value < secondsMin {
		return time.UnixMilli(value).UTC()
	}
	return time.Unix(value, 0).UTC()
}

// What SQLite's own functions read. Seconds may have a fraction in all of them.
var timeFormats = []string{
	"2006-01-02 15:04:05-07:00",
	"2006-01-02T15:04:05-07:00",
	"2006-01-02 15:04:05",
	"2006-01-02T15:04:05",
	"2006-01-02 15:04",
	"2006-01-02T15:04",
	"2006-01-02",
}

// timeOfText gives the text itself if it is no time.
func timeOfText(text string) driver.Value {
	for _, format := range timeFormats {
		if found, err := time.Parse(format, strings.TrimSuffix(text, "Z")); err == nil {
			return found.UTC()
		}
	}
	return text
}

// textOfTime is in UTC, so that texts sort as their times do, and among those of
// CURRENT_TIMESTAMP.
func textOfTime(value time.Time) string {
	return value.UTC().Format("2006-01-02 15:04:05.999999999-07:00")
}

func (r *rows) Columns() []string {
	names := make([]string, len(r.columns))
	for i, each := range r.columns {
		names[i] = each.name
	}
	return names
}

// ColumnTypeDatabaseTypeName is the declared type. There is no ScanType beside it: a column of
// SQLite may have values of all types.
func (r *rows) ColumnTypeDatabaseTypeName(i int) string { return r.columns[i].declared }
