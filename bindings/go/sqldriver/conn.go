// conn.go: a connection, its prepared statements and its transaction.

package sqldriver

import (
	"context"
	"database/sql/driver"
	"errors"

	"raftcs/internal/msgpack"
)

// conn costs the cluster nothing: it is a state of the library, and the client is shared.
type conn struct {
	protocol *protocol
	leave    func() // the client
	readOnly uint64 // the transaction that only reads; 0: none
	inTx     bool   // an sql.Tx owns the connection
	hasBegun bool   // the last statement began a transaction
	aborted  error  // why the transaction that the program takes for open was rolled back
}

var (
	errRolledBack = &Error{Code: misuse, Text: "an earlier error rolled the transaction back: " +
		"call Rollback and begin a new one"}
	errPooledBegin = &Error{Code: misuse, Text: "the transaction was rolled back because its " +
		"connection returned to the pool after BEGIN or SAVEPOINT: run ROLLBACK, and use " +
		"DB.BeginTx or an sql.Conn for transactions"}
)

func newConn(client Connector, leave func()) (driver.Conn, error) {
	made, err := newProtocol(client)
	if err != nil {
		return nil, err
	}
	return &conn{protocol: made, leave: leave}, nil
}

// run sends a text with its values.
func (c *conn) run(ctx context.Context, text string, values []driver.NamedValue) (answer, error) {
	found := statementsOf(text)
	if err := checkName(ctx, found, c.protocol.transaction != 0); err != nil {
		return answer{}, err
	}
	if aborted := c.aborted; aborted != nil { // else the statement would autocommit
		if c.inTx || len(found) != 1 || !found[0].beginsOrEnds() {
			return answer{}, aborted
		}
		c.aborted = nil
		if found[0].commits() {
			return answer{}, aborted
		}
		if found[0].rollsBack() {
			text = "" // nothing is left to roll back
		}
	}
	isReadOnly := c.readOnly != 0 && c.readOnly == c.protocol.transaction
	for _, one := range found {
		if isReadOnly && one.writes() {
			return answer{}, &Error{Code: readOnly,
				Text: "this transaction was begun with ReadOnly: " + one.text}
		}
	}
	message, err := messageOf(text, found, values)
	if err != nil {
		return answer{}, err
	}
	if len(found) > 1 && len(values) == 0 && nameIn(ctx) == "" {
		message = msgpack.Append(nil, text) // a script, which may begin and end transactions
	}
	wasOpen := c.protocol.transaction != 0
	results, err := c.protocol.run(ctx, message)
	isOpen := c.protocol.transaction != 0
	c.hasBegun = isOpen && !wasOpen
	if err != nil && c.inTx && wasOpen && !isOpen {
		c.aborted = errRolledBack
	}
	return results, err
}

// ExecContext runs the statements of a text together. Their rows are left out.
func (c *conn) ExecContext(ctx context.Context, text string,
	values []driver.NamedValue) (driver.Result, error) {
	many := manyOf(values)
	if many != nil && len(many) == 0 {
		return driver.RowsAffected(0), nil
	}
	found, err := c.run(ctx, text, values)
	if err != nil {
		return nil, err
	}
	return newResult(c.protocol, found, many != nil)
}

// QueryContext gives the rows of the last statement of a text.
func (c *conn) QueryContext(ctx context.Context, text string,
	values []driver.NamedValue) (driver.Rows, error) {
	if manyOf(values) != nil {
		return nil, errors.New("raftcs: Many works only with Exec, not with Query")
	}
	found, err := c.run(ctx, text, values)
	if err != nil {
		return nil, err
	}
	return newRows(ctx, c.protocol, found)
}

// Ping asks the service.
func (c *conn) Ping(ctx context.Context) error {
	_, err := c.run(ctx, "SELECT 1", nil)
	return err
}

// CheckNamedValue lets Many pass, and leaves all others to database/sql.
func (c *conn) CheckNamedValue(value *driver.NamedValue) error {
	many, isMany := value.Value.(Many)
	if !isMany {
		return driver.ErrSkip
	}
	converted, err := many.converted()
	value.Value = converted
	return err
}

// PrepareContext sends nothing: the first call finds a mistake in the text.
func (c *conn) PrepareContext(_ context.Context, text string) (driver.Stmt, error) {
	return c.Prepare(text)
}

func (c *conn) Prepare(text string) (driver.Stmt, error) { return &stmt{c, text}, nil }

// IsValid is called when the connection returns to the pool. An open transaction is rolled back, or
// it would swallow the writes of the next user. If it has only just begun, as by DB.Exec("BEGIN"),
// its statements are still to come, and must fail.
func (c *conn) IsValid() bool {
	if c.protocol.transaction == 0 {
		return true
	}
	hasBegun := c.hasBegun
	err := c.Rollback()
	if hasBegun {
		c.aborted = errPooledBegin
	}
	return err == nil
}

// ResetSession keeps the settings, as other SQLite drivers do. Without this method, database/sql
// would discard the connection, and its settings, when the context of a Tx is cancelled.
func (c *conn) ResetSession(context.Context) error { return nil }

// Close forgets a transaction that is open.
func (c *conn) Close() error {
	err := c.Rollback()
	c.protocol.close()
	c.leave()
	return err
}

// ---- transactions: a connection has one at a time

// lockKey is for a context with which BeginTx takes the lock, whatever the connector says.
type lockKey struct{}

// BeginTx begins one that is serializable, which is more than any other level asks for.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	begin := "BEGIN"
	if !options.ReadOnly && (c.protocol.client.Locks || ctx.Value(lockKey{}) != nil) {
		begin = "BEGIN IMMEDIATE"
	}
	if _, err := c.run(ctx, begin, nil); err != nil {
		return nil, err
	}
	if options.ReadOnly {
		c.readOnly = c.protocol.transaction
	}
	c.inTx = true
	return &tx{c, ctx}, nil
}

func (c *conn) Begin() (driver.Tx, error) {
	return c.BeginTx(context.Background(), driver.TxOptions{})
}

// Rollback has no context: the program's may be over. If something is to be sent, the client's own
// time limit holds.
func (c *conn) Rollback() error {
	c.inTx, c.aborted = false, nil
	if c.protocol.transaction == 0 { // SQLite has ended it, as after INSERT OR ROLLBACK
		return nil
	}
	_, err := c.run(context.Background(), "ROLLBACK", nil)
	return err
}

type tx struct {
	*conn
	ctx context.Context // of BeginTx, which is for all of the transaction
}

func (t *tx) Commit() error {
	t.inTx = false
	_, err := t.run(t.ctx, "COMMIT", nil)
	return err
}

// ---- prepared statements

type stmt struct {
	conn *conn
	text string
}

func (s *stmt) Close() error { return nil }

// NumInput leaves it to SQLite to count.
func (s *stmt) NumInput() int { return -1 }

func (s *stmt) ExecContext(ctx context.Context,
	values []driver.NamedValue) (driver.Result, error) {
	return s.conn.ExecContext(ctx, s.text, values)
}

func (s *stmt) QueryContext(ctx context.Context,
	values []driver.NamedValue) (driver.Rows, error) {
	return s.conn.QueryContext(ctx, s.text, values)
}

// Exec and Query are those of before there were contexts.
func (s *stmt) Exec(values []driver.Value) (driver.Result, error) {
	return s.ExecContext(context.Background(), numbered(values))
}

func (s *stmt) Query(values []driver.Value) (driver.Rows, error) {
	return s.QueryContext(context.Background(), numbered(values))
}

func numbered(values []driver.Value) []driver.NamedValue {
	found := make([]driver.NamedValue, len(values))
	for i, value := range values {
		found[i] = driver.NamedValue{Ordinal: i + 1, Value: value}
	}
	return found
}
