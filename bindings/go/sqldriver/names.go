// names.go: statements that run once, whoever runs them again.

package sqldriver

import "context"

type nameKey struct{}

// WithName gives a context for one call that changes something outside of a transaction. It runs
// once under this name, such as "order-4711-pay", whoever runs it again, from any process: each gets
// the first result, for a day. Another statement with the name fails with the status Misuse.
//
//	db.ExecContext(sqldriver.WithName(ctx, "order-4711-pay"), "insert into paid values (?)", 4711)
func WithName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, nameKey{}, name)
}

func nameIn(ctx context.Context) string {
	name, _ := ctx.Value(nameKey{}).(string)
	return name
}

// checkName refuses a name where nothing would come of it.
func checkName(ctx context.Context, statements []statement, isInTransaction bool) error {
	writes := false
	for _, one := range statements {
		writes = writes || one.writes()
	}
	if nameIn(ctx) == "" || writes && !isInTransaction {
		return nil
	}
	return &Error{Code: misuse,
		Text: "an idempotency key needs a write statement outside of a transaction"}
}
