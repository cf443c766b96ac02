// table_arguments.js: puts the arguments for a table service's method or task in their order.
'use strict';

const { write } = require('./table_values.js');

/** A table service applies defaults, so a call stays the same when an argument is added. */
function tableArguments(method, args, areNamed) {
  const members = method.arguments;
  if (args.length > (areNamed ? 1 : members.length)) {
    throw new TypeError(areNamed ? 'pass one object of arguments' : 'there are too many');
  }
  const named = areNamed ? args[0] ?? {} : new Map(args.map((x, i) => [members[i].name, x]));
  const given = new Map(write(['record', members], named));
  for (const { name, was } of members) {
    was?.forEach((former) => given.has(former) && given.set(name, given.get(former)));
  }
  const count = members.findLastIndex(({ name }) => given.has(name)) + 1;
  return members.slice(0, count).map(({ name, default: fallback }) =>
    (given.has(name) ? given.get(name) : fallback));
}

module.exports = { tableArguments };
