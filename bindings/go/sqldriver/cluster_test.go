// Connection pools and transactions on a real server, which RAFTCS_ENDPOINTS names.

//go:build cluster

package sqldriver

import (
	"context"
	"database/sql"
	"testing"
)

func poolOfOne(t *testing.T) *sql.DB {
	db, err := sql.Open("raftcs", "/sql")
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}

type executor interface {
	Exec(string, ...any) (sql.Result, error)
}

func mustExec(t *testing.T, on executor, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if _, err := on.Exec(text); err != nil {
			t.Fatal(text, ": ", err)
		}
	}
}

func expectRows(t *testing.T, db *sql.DB, table string, expected int) {
	t.Helper()
	var count int
	err := db.QueryRow("select count(*) from " + table).Scan(&count)
	if err != nil || count != expected {
		t.Errorf("%s has %d rows, not %d; error: %v", table, count, expected, err)
	}
}

func TestClusterManyIsAtomicInATransaction(t *testing.T) {
	db := poolOfOne(t)
	mustExec(t, db, "create table many(n unique)")
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	mustExec(t, tx, "insert into many values (1)")
	_, err = tx.Exec("insert into many values (?)", Many{{2}, {3}, {1}, {4}})
	if !is(err, ConstraintUnique) || err.(*Error).Statement != 2 {
		t.Error(err)
	}
	if err := tx.Commit(); err != nil {
		t.Error(err)
	}
	expectRows(t, db, "many", 1)
}

func TestClusterAPooledConnectionKeepsItsSettings(t *testing.T) {
	db := poolOfOne(t)
	mustExec(t, db, "create table parent(id integer primary key)",
		"create table child(p references parent on delete cascade)",
		"insert into parent values (1)", "insert into child values (1)",
		"pragma foreign_keys = off", "create table new(id integer primary key, name)",
		"insert into new(id) select id from parent", "drop table parent",
		"alter table new rename to parent", "pragma foreign_keys = on")
	expectRows(t, db, "child", 1)
	mustExec(t, db, "delete from parent")
	expectRows(t, db, "child", 0)
}

func expectRefusal(t *testing.T, on executor, code int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if _, err := on.Exec(text); !is(err, code) {
			t.Errorf("%s: expected code %d, got %v", text, code, err)
		}
	}
}

func TestClusterNothingAutocommitsAfterBeginOnAPool(t *testing.T) {
	db := poolOfOne(t)
	const insert = "insert into pooled values (1)"
	mustExec(t, db, "create table pooled(n)")
	for _, begin := range []string{"begin", "begin immediate", "savepoint s"} {
		mustExec(t, db, begin)
		expectRefusal(t, db, misuse, insert, insert, "commit")
		expectRows(t, db, "pooled", 0)
		mustExec(t, db, begin)
		expectRefusal(t, db, misuse, insert)
		mustExec(t, db, "rollback")
		expectRows(t, db, "pooled", 0)
	}
}

func TestClusterAnAbandonedTransactionDoesNotAffectTheNextUser(t *testing.T) {
	db := poolOfOne(t)
	mustExec(t, db, "create table abandoned(n)")
	connection(t, db, func(conn *sql.Conn) {
		for _, text := range []string{"begin", "insert into abandoned values (1), (2)"} {
			if _, err := conn.ExecContext(context.Background(), text); err != nil {
				t.Error(err)
			}
		}
	})
	mustExec(t, db, "insert into abandoned values (3)")
	expectRows(t, poolOfOne(t), "abandoned", 1)
}

func TestClusterNothingAutocommitsInATxThatSQLiteRolledBack(t *testing.T) {
	db := poolOfOne(t)
	mustExec(t, db, "create table undone(n unique)")
	for _, commits := range []bool{true, false} {
		tx, err := db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		expectRefusal(t, tx, ConstraintUnique, "insert or rollback into undone values (1), (1)")
		expectRefusal(t, tx, misuse, "insert into undone values (2)")
		end := tx.Rollback
		if commits {
			end = tx.Commit
		}
		if err := end(); (err != nil) != commits {
			t.Error("only Commit should fail: ", commits, err)
		}
		expectRows(t, db, "undone", 0)
	}
}
