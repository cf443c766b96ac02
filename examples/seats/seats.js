#!/usr/bin/env node
// Seat reservations: a hold expires unless it is confirmed, and its client is notified.
const { Refused, serve } = require('raftcs');

class Seats {
  static service = { id: 'org.example.seats' };
  static commands = {
    hold: { args: { seat: 'str', who: 'str', ms: 'int' }, result: 'int' },
    confirm: { args: { seat: 'str' } },
  };
  static queries = { owner: { args: { seat: 'str' }, result: ['optional', 'str'] } };

  held = new Map();

  hold(ctx, seat, who, ms) {
    if (this.held.has(seat)) throw new Refused(1, 'taken');
    this.held.set(seat, { who, session: ctx.session });
    ctx.after(ms, seat);
    return ctx.index;
  }

  confirm(ctx, seat) {
    if (!this.held.has(seat)) throw new Refused(2, 'not held');
    ctx.cancel(seat);
  }

  owner(seat) {
    return this.held.get(seat)?.who;
  }

  onTimer(ctx, seat) {
    if (!this.held.has(seat)) throw new Error(`unknown timer ${seat}`);
    ctx.push(this.held.get(seat).session, 'expired', seat);
    this.held.delete(seat);
  }
}

module.exports = Seats;
if (require.main === module) serve(Seats); // installed as seats.run
