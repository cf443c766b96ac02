// Tests the transaction retry loop against a fake database.

package sqldriver

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"testing"
	"time"

	"raftcs"
)

// told is a fake database whose commits return the given errors in order, repeating the last one.
type told struct {
	commits   []error
	begun     int
	locked    int
	rollbacks int
}

func (d *told) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d *told) Driver() driver.Driver                        { return nil }
func (d *told) Prepare(string) (driver.Stmt, error)          { return nil, driver.ErrSkip }
func (d *told) Close() error                                 { return nil }
func (d *told) Rollback() error                              { d.rollbacks++; return nil }

func (d *told) Begin() (driver.Tx, error) { return nil, driver.ErrSkip }

// BeginTx never grants the write lock.
func (d *told) BeginTx(ctx context.Context, _ driver.TxOptions) (driver.Tx, error) {
	if ctx.Value(lockKey{}) != nil {
		d.locked++
		return nil, &Error{Code: busy, Text: "database is locked"}
	}
	d.begun++
	return d, nil
}

func (d *told) Commit() error {
	err := d.commits[0]
	if len(d.commits) > 1 {
		d.commits = d.commits[1:]
	}
	return err
}

func (d *told) transaction(ctx context.Context, function func(*sql.Tx) error) error {
	db := sql.OpenDB(d)
	defer db.Close()
	return Transaction(ctx, db, nil, function)
}

func nothing(*sql.Tx) error { return nil }

var met = error(&Error{Code: conflict, Text: "what was read has changed"})

func TestATransactionIsRunAgainAfterAConflictOnly(t *testing.T) {
	ctx := context.Background()
	db := &told{commits: []error{met, met, nil}}
	if err := db.transaction(ctx, nothing); err != nil || db.begun != 3 {
		t.Error(err, " after ", db.begun)
	}
	unknown := &OutcomeUnknown{Cause: &raftcs.Error{Status: raftcs.TimedOut, Outcome: raftcs.Unknown}}
	db = &told{commits: []error{unknown}}
	if err := db.transaction(ctx, nothing); err != unknown || db.begun != 1 {
		t.Error(err, " after ", db.begun)
	}
	if errors.Is(unknown, driver.ErrBadConn) || !errors.Is(unknown, context.DeadlineExceeded) {
		t.Error("database/sql takes it for another error")
	}
	db = &told{commits: []error{nil}}
	own := errors.New("sold out")
	if err := db.transaction(ctx, func(*sql.Tx) error { return own }); err != own ||
		db.begun != 1 || db.rollbacks != 1 {
		t.Error(err, " after ", db.begun, " and ", db.rollbacks, " rolled back")
	}
}

func TestATransactionIsGivenUpInTheEnd(t *testing.T) {
	defer func(before time.Duration) { pauseMax = before }(pauseMax)
	pauseMax = time.Microsecond
	db := &told{commits: []error{met}}
	if err := db.transaction(context.Background(), nothing); !IsConflict(err) || db.begun != 30 ||
		db.locked != 27 {
		t.Error(err, " after ", db.begun, ", and ", db.locked, " that asked for the lock")
	}
	pauseMax = time.Hour
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if err := db.transaction(ctx, nothing); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}
