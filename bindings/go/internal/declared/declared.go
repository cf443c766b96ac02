// Package declared passes a typed client's declaration of a method to the library, which then
// adapts the call to the deployed code.
package declared

import "context"

type key struct{}

// With returns a context whose calls have the declaration, which must end with a NUL.
func With(ctx context.Context, declaration *string) context.Context {
	return context.WithValue(ctx, key{}, declaration)
}

// In returns the declaration with its NUL, or "".
func In(ctx context.Context) string {
	if declaration, found := ctx.Value(key{}).(*string); found {
		return *declaration
	}
	return ""
}
