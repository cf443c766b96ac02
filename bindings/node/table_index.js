// table_index.js: an index, as a service declares it and as a method reads it.
'use strict';

const { inspect } = require('node:util');
const { encode, isPlainObject } = require('./msgpack.js');
const { checkName } = require('./service_types.js');
const { rowsOf, tableTypes } = require('./table.js');
const { FETCH, pageOf } = require('./table_rows.js');
const { within, write } = require('./table_values.js');

const FIELD_PATH = /^(\$key|\$row|\w+)(\.\w+)*$/;

const indexTypes = new WeakMap(); // Index -> { table, fields, unique }

const withoutOptional = (type) => (type[0] === 'optional' ? type[1] : type);

/** The property and the type of a record's field or a tuple's element, if there is one. */
function partOf(type, name) {
  const [kind, ...parts] = withoutOptional(type);
  if (kind === 'tuple' && /^\d+$/.test(name) && parts[name]) return { name, type: parts[name] };
  if (kind !== 'record') return undefined;
  return parts[0].find((member) => member.name === name || member.was.includes(name));
}

/** The type of a valid field, and the paths of properties that lead from a row to its scalars. */
function resolveField({ key, row }, field) {
  const names = field.split('.');
  const isInRow = names[0] === '$row' || partOf(row, names[0]) !== undefined;
  const path = [];
  let type = isInRow ? row : key;
  for (const name of names.slice(field.startsWith('$') ? 1 : 0)) {
    const part = partOf(type, name);
    path.push(part.name);
    type = type[0] === 'optional' ? ['optional', withoutOptional(part.type)] : part.type;
  }
  const [kind, ...parts] = withoutOptional(type);
  const paths = kind === 'tuple' ? parts.map((_, i) => [...path, String(i)]) : [path];
  return { type, paths: isInRow ? paths : [] };
}

/** A tuple may be shorter, or only its first element. The library checks where that is allowed. */
function writeField(type, value) {
  const present = withoutOptional(type);
  if (present[0] !== 'tuple' || (value ?? null) === null) return write(type, value);
  const elements = Array.isArray(value) ? value : [value];
  return write(present.slice(0, 1 + elements.length), elements);
}

/** What all calls share about an index. */
class IndexLayout {
  #table;
  #names;
  #resolved;

  constructor(name, number, { table, fields }) {
    this.name = name;
    this.number = number;
    this.#table = tableTypes.get(table);
    this.#names = [...fields, '$key'];
  }

  /** They are resolved at the first use, when the library has validated the declaration. */
  get fields() {
    this.#resolved ??= this.#names.map((name) => resolveField(this.#table, name));
    return this.#resolved;
  }

  /** Takes the first field, or an array of the leading fields. */
  encode(value) {
    const values = Array.isArray(value) ? value : [value];
    return within(`a value of index '${this.name}'`, () => {
      if (values.length > this.#names.length) {
        throw new TypeError(`there are too many fields. Pass at most [${this.#names.join(', ')}]`);
      }
      return encode(Array.from(values, (item, i) =>
        within(this.#names[i], () => writeField(this.fields[i].type, item))));
    });
  }

  /** As for a table, null is no bound. As a prefix, it selects the rows with an absent field. */
  encodeBounds(start, stop, prefix) {
    return [start ?? undefined, stop ?? undefined, prefix]
      .map((value) => (value === undefined ? undefined : this.encode(value)));
  }
}

/** The rows of a table, in the order of some of their fields. */
class Index {
  #open() {
    const rows = rowsOf(indexTypes.get(this).table);
    const layout = rows.layout.indexes.get(this);
    if (!layout) throw new Error('this index is not a public field of the running service');
    return [rows, layout];
  }

  #scan(parts, range) {
    const [rows, layout] = this.#open();
    return rows.scan(parts, range, layout);
  }

  /** For a unique index: [key, row], or undefined. */
  get(value, ...others) {
    if (others.length > 0) throw new TypeError('pass the fields as one array, as in get([a, b])');
    const [rows, layout] = this.#open();
    return rows.lookUp(layout, value);
  }

  keys(range) {
    return this.#scan(FETCH.KEYS, range);
  }

  values(range) {
    return this.#scan(FETCH.ROWS, range);
  }

  entries(range) {
    return this.#scan(FETCH.BOTH, range);
  }

  page(count, range) {
    return pageOf(this.entries(range), count);
  }

  [Symbol.iterator]() {
    return this.entries();
  }
}

function index(table, names, options = {}) {
  if (!tableTypes.has(table)) {
    throw new TypeError(`an index needs a table, not ${inspect(table)}. Declare it after its ` +
      "table, as in index(this.jobs, 'name')");
  }
  const fields = [names].flat();
  if (fields.length === 0 || !fields.every((x) => typeof x === 'string' && FIELD_PATH.test(x))) {
    throw new TypeError(`an index needs a field's name or an array of them, not ${inspect(names)}`);
  }
  const { unique = false, ...unknown } = options ?? {};
  if (!isPlainObject(options) || typeof unique !== 'boolean' || Object.keys(unknown).length > 0) {
    throw new TypeError("write index(table, ['first', 'second']), or add { unique: true }");
  }
  const made = Object.freeze(new Index());
  indexTypes.set(made, { table, fields, unique });
  return made;
}

const indexesOf = (instance) => Object.entries(instance).filter(([, x]) => indexTypes.has(x));

function declareIndexes(instance) {
  return indexesOf(instance).map(([name, each]) => {
    const { table, fields, unique } = indexTypes.get(each);
    const tableName = Object.keys(instance).findLast((key) => instance[key] === table);
    if (!tableName) {
      throw new TypeError(`the table of index '${name}' must be a public field of the service`);
    }
    return `${checkName(name)}: ${unique ? 'unique ' : ''}index ${tableName}(${fields.join(', ')})`;
  });
}

/** Adds each index to the layout of its table. Indexes are numbered after all tables. */
function addIndexLayouts(instance, layouts, tableCount) {
  indexesOf(instance).forEach(([name, each], i) => {
    const declared = indexTypes.get(each);
    layouts.get(declared.table).indexes.set(each, new IndexLayout(name, tableCount + i, declared));
  });
}

module.exports = { addIndexLayouts, declareIndexes, index, indexesOf };
