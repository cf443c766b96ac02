// The SQL verbs, implemented with database/sql.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"sort"
	"strconv"
	"strings"

	"raftcs/sqldriver"
)

// database is a single connection, because some cases depend on which connection runs a statement.
type database struct {
	pool *sql.DB
	conn *sql.Conn
	tx   *sql.Tx
	last sql.Result
	ctx  context.Context // the context for the next statement

	changes  <-chan sqldriver.Change
	unfollow context.CancelFunc
}

func (r *runner) openDatabase(name string, service []string) error {
	connector := sqldriver.Connector{Client: r.client, Service: strings.Join(service, "")}
	pool := sql.OpenDB(connector)
	conn, err := pool.Conn(all)
	r.databases[name] = &database{pool: pool, conn: conn, ctx: all}
	return err
}

func (r *runner) closeDatabases() {
	for name, each := range r.databases {
		each.conn.Close()
		each.pool.Close()
		delete(r.databases, name)
	}
}

func (d *database) exec(text string, values ...any) (err error) {
	if d.tx != nil {
		d.last, err = d.tx.ExecContext(all, text, values...)
	} else {
		d.last, err = d.conn.ExecContext(d.ctx, text, values...)
	}
	return err
}

func (d *database) query(text string, values ...any) (*sql.Rows, error) {
	if d.tx != nil {
		return d.tx.QueryContext(all, text, values...)
	}
	return d.conn.QueryContext(d.ctx, text, values...)
}

// sqlValue parses i:5, r:1.5, t:text, b:bytes or -, with an optional name= prefix.
func sqlValue(text string) any {
	if name, value, isNamed := strings.Cut(text, "="); isNamed {
		return sql.Named(name, sqlValue(value))
	}
	if text == "-" {
		return nil
	}
	raw := valueOf(text[2:])
	switch text[0] {
	case 'i':
		return numberOf(string(raw))
	case 'r':
		number, err := strconv.ParseFloat(string(raw), 64)
		if err != nil {
			panic(err)
		}
		return number
	case 't':
		return string(raw)
	}
	return raw
}

func sqlWord(value any) string {
	switch value := value.(type) {
	case nil:
		return "-"
	case int64:
		return fmt.Sprint("i:", value)
	case float64:
		return fmt.Sprint("r:", value)
	case string:
		return "t:" + word([]byte(value))
	}
	return "b:" + word(value.([]byte))
}

// rowOf reads the row that rows.Next has found.
func rowOf(rows *sql.Rows) (string, error) {
	names, err := rows.Columns()
	values, places := make([]any, len(names)), make([]any, len(names))
	words := make([]string, len(names))
	for i := range values {
		places[i] = &values[i]
	}
	if err == nil {
		err = rows.Scan(places...)
	}
	for i, value := range values {
		words[i] = sqlWord(value)
	}
	return strings.Join(words, ","), err
}

func (d *database) rows(text string, values []any) (string, error) {
	rows, err := d.query(text, values...)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	var found []string
	for rows.Next() {
		row, err := rowOf(rows)
		if err != nil {
			return "", err
		}
		found = append(found, row)
	}
	if len(found) == 0 {
		return "none", rows.Err()
	}
	return strings.Join(found, " "), rows.Err()
}

func (d *database) run(text string, values []any) (string, error) {
	if strings.HasPrefix(text, "select") || strings.Contains(text, " returning ") {
		return d.rows(text, values)
	}
	if err := d.exec(text, values...); err != nil {
		return "", err
	}
	changes, err := d.last.RowsAffected()
	return fmt.Sprint("changes ", changes), err
}

func (d *database) first(text string) (string, error) {
	rows, err := d.query(text)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	if !rows.Next() {
		return "none", rows.Err()
	}
	return rowOf(rows)
}

func (d *database) count(text string) (string, error) {
	rows, err := d.query(text)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	var count, sum, number int64
	var rest sql.RawBytes
	for ; rows.Next(); count++ {
		if err := rows.Scan(&number, &rest); err != nil {
			return "", err
		}
		sum += number
	}
	return fmt.Sprint(count, " ", sum), rows.Err()
}

func (d *database) add(times int64) error {
	for ; times > 0; times-- {
		err := sqldriver.Transaction(all, d.conn, nil, func(tx *sql.Tx) error {
			var n int64
			if err := tx.QueryRow("select n from counter").Scan(&n); err != nil {
				return err
			}
			_, err := tx.Exec("update counter set n = ?", n+1)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *database) follow(version string, tables []string) (err error) {
	options := sqldriver.FollowOptions{Tables: tables}
	if version != "-" {
		options.Since = numberOf(version)
	}
	ctx, end := context.WithCancel(all)
	d.unfollow = end
	d.changes, err = sqldriver.Follow(ctx, d.pool, options)
	return err
}

func (d *database) told() (string, error) {
	change := <-d.changes
	if change.Err != nil || change.Kind == sqldriver.Lost {
		return change.Kind.String(), change.Err
	}
	var row []string
	for column, value := range change.Row {
		row = append(row, column+"="+sqlWord(value))
	}
	sort.Strings(row)
	end := "more"
	if change.Version == change.Last {
		end = "end"
	}
	return fmt.Sprint(change.Kind, " ", change.Table, " ", strings.Join(row, ","), " ", change.Version,
		" ", end), nil
}

func (d *database) toldAll(count int64) (string, error) {
	var first, last int64
	for i := int64(0); i < count; i++ {
		change := <-d.changes
		if change.Err != nil {
			return "", change.Err
		}
		n, _ := change.Row["n"].(int64)
		if i == 0 {
			first = n
		} else if n != last+1 {
			return fmt.Sprint("not in order: ", last, " ", n), nil
		}
		last = n
	}
	return fmt.Sprint(first, " ", last), nil
}

// sql runs the SQL verbs. known is false for other verbs.
func (r *runner) sql(verb string, words []string) (answer string, err error, known bool) {
	if verb == "sqlopen" {
		return "ok", r.openDatabase(words[0], words[1:]), true
	}
	if !strings.HasPrefix(verb, "sql") {
		return "", nil, false
	}
	if verb == "sqlnamed" {
		d := r.databases[words[1]]
		d.ctx = sqldriver.WithName(all, words[0])
		defer func() { d.ctx = all }()
		return r.sql("sql", words[1:])
	}
	d, text := r.databases[words[0]], strings.Join(words[1:], " ")
	answer = "ok"
	switch verb {
	case "sql":
		text, list, _ := strings.Cut(text, " ; ")
		var values []any
		for _, each := range strings.Fields(list) {
			values = append(values, sqlValue(each))
		}
		answer, err = d.run(string(valueOf(text)), values)
	case "sqlfirst":
		answer, err = d.first(text)
	case "sqlcount":
		answer, err = d.count(text)
	case "sqlid":
		id, unasked := d.last.LastInsertId()
		if unasked != nil { // the transaction has ended, but the connection still knows the id
			err = d.conn.QueryRowContext(all, "select last_insert_rowid()").Scan(&id)
		}
		answer = fmt.Sprint(id)
	case "sqltogether":
		err = d.exec(strings.ReplaceAll(text, "|", ";"))
	case "sqlbegin":
		d.tx, err = d.conn.BeginTx(all, nil)
	case "sqlcommit":
		err, d.tx = d.tx.Commit(), nil
	case "sqlrollback":
		err, d.tx = d.tx.Rollback(), nil
	case "sqladd":
		err = d.add(numberOf(words[1]))
	case "sqlfollow":
		err = d.follow(words[1], words[2:])
	case "sqltold":
		answer, err = d.told()
	case "sqltoldall":
		answer, err = d.toldAll(numberOf(words[1]))
	case "sqlunfollow":
		d.unfollow()
	default:
		return "", nil, false
	}
	return answer, err, true
}
