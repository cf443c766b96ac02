// outcome.go: summarizes the effects of a method field by field, to compare two of its runs.

package service

import (
	"hash/maphash"
	"sort"
	"strings"

	"raftcs/internal/values"
)

// outcomePart is one field of all rows that are written to a table, or of another kind of effect.
// It is hashed both with and without its keys and positions, because those may be random.
type outcomePart struct {
	path    string
	hasKeys bool
}

// outcome has sums of hashes, so the order of the effects does not matter.
type outcome map[outcomePart]uint64

var outcomeSeed = maphash.MakeSeed()

func (s *TableService) outcomeOf(method *tableMethod, steps []step) outcome {
	sums, isFinal, untyped := outcome{}, map[request]bool{}, &values.Codec{}
	if steps == nil {
		sums.add("a failure", untyped, step{})
	}
	for i := len(steps) - 1; i >= 0; i-- {
		switch each := steps[i]; {
		case each.operation < opWrite || isFinal[each.request]:
		case each.operation == opWrite:
			isFinal[each.request] = true
			sums.add(s.tables[each.table].name+"[key]", s.tables[each.table].rows, each)
		case each.operation == opTimer:
			isFinal[each.request] = true
			sums.add("a timer", untyped, each)
		case each.operation == opPush:
			sums.add("a push", untyped, each)
		case each.operation == opReply:
			sums.add("the result", method.result, each)
		case each.operation == opRefuse:
			sums.add("a refusal", untyped, each)
			return sums // it discards the earlier effects
		}
	}
	return sums
}

func (o outcome) add(path string, codec *values.Codec, effect step) {
	parsed, _ := values.Parse([]byte(effect.value), values.StateDepthMax) // nil for a deletion
	place := maphash.String(outcomeSeed, effect.key) | 1
	codec.Walk(path, parsed, func(path string, content []byte) {
		hash := maphash.Bytes(outcomeSeed, content)
		o[outcomePart{path, false}] += hash
		o[outcomePart{path, true}] += hash * place
		place += 2
	})
}

func (o outcome) differences(other outcome) map[outcomePart]bool {
	parts := map[outcomePart]bool{}
	for _, either := range []outcome{o, other} {
		for part := range either {
			if o[part] != other[part] {
				parts[part] = true
			}
		}
	}
	return parts
}

func namesOf(parts map[outcomePart]bool) string {
	const namesMax = 4
	var names []string
	for part := range parts {
		if !part.hasKeys || !parts[outcomePart{part.path, false}] {
			names = append(names, part.path)
		}
	}
	if sort.Strings(names); len(names) > namesMax {
		names = append(names[:namesMax], "and more")
	}
	return strings.Join(names, ", ")
}
