// Package seats reserves seats: a hold expires unless it is confirmed, and its client is notified.
package seats

import "raftcs/service"

type holder struct {
	Who     string
	Session uint64
}
type state struct{ Held map[string]holder }
type SeatArgs struct{ Seat string }
type HoldArgs struct {
	Seat, Who string
	Ms        int64
}

var Type = &service.Type[state]{
	ID:  "org.example.seats",
	New: func() *state { return &state{map[string]holder{}} },
	OnTimer: func(s *state, c *service.Context, seat string) {
		if _, held := s.Held[seat]; !held {
			panic("unknown timer " + seat)
		}
		c.Push(s.Held[seat].Session, "expired", seat)
		delete(s.Held, seat)
	},
}

var Hold = service.Command(Type, "hold",
	func(s *state, c *service.Context, a HoldArgs) (uint64, error) {
		if _, taken := s.Held[a.Seat]; taken {
			return 0, service.Refuse(1, "taken")
		}
		s.Held[a.Seat] = holder{a.Who, c.Session}
		c.AfterMs(a.Ms, a.Seat)
		return c.Index, nil
	})

var Confirm = service.Command(Type, "confirm",
	func(s *state, c *service.Context, a SeatArgs) (service.None, error) {
		if _, held := s.Held[a.Seat]; !held {
			return service.None{}, service.Refuse(2, "not held")
		}
		c.Cancel(a.Seat)
		return service.None{}, nil
	})

var Owner = service.Query(Type, "owner", func(s *state, a SeatArgs) (*string, error) {
	if found, held := s.Held[a.Seat]; held {
		return &found.Who, nil
	}
	return nil, nil
})
