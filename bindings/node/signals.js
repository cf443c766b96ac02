// signals.js: lets many calls share one listener of an AbortSignal, because Node.js warns of a leak
// above ten listeners.
'use strict';

const waiting = new WeakMap(); // signal -> what to call when it aborts

/** Calls `act` when the signal aborts, unless the returned function was called first. */
function onAbort(signal, act) {
  let acts = waiting.get(signal);
  if (acts === undefined) {
    acts = new Set();
    waiting.set(signal, acts);
    signal.addEventListener('abort', () => { for (const each of [...acts]) each(); },
      { once: true });
  }
  const own = () => {
    acts.delete(own);
    act();
  };
  acts.add(own);
  return () => acts.delete(own);
}

module.exports = { onAbort };
