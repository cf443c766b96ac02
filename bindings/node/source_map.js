// source_map.js: reads from an inline source map which file each part of a bundle comes from.
//
// The SourceMap of node:module keeps an array for each token, and attributes unmapped code to the
// file before it. This keeps only the places where the file changes.
'use strict';

const COMMENT = /^\/\/# sourceMappingURL=data:application\/json;(?:charset=utf-8;)?base64,/;
const DIGITS = new Uint8Array(128);
Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/')
  .forEach((code, value) => { DIGITS[code] = value; });
const [COMMA, SEMICOLON] = Buffer.from(',;');

/** A segment's first two numbers are the changes of the column and, if it has one, the source. */
function decode({ mappings, sources }) {
  const parts = [];
  let [line, column, number, source] = [1, 1, 0, undefined];
  let [count, value, shift] = [0, 0, 0];
  for (let i = 0; i <= mappings.length; i++) {
    const code = i < mappings.length ? mappings.charCodeAt(i) : SEMICOLON;
    if (code === COMMA || code === SEMICOLON) {
      const next = count > 1 ? sources[number] : undefined;
      if (next !== source) parts.push({ line, column, source: next });
      source = next;
      count = 0;
      if (code === COMMA) continue;
      line++;
      column = 1;
      continue;
    }
    value |= (DIGITS[code] & 31) << shift;
    shift += 5;
    if (DIGITS[code] & 32) continue;
    const change = value & 1 ? -(value >>> 1) : value >>> 1;
    if (count === 0) column += change;
    if (count === 1) number += change;
    count++;
    value = shift = 0;
  }
  return [...parts, { line, column, source: undefined }];
}

/** Where each part of `text` begins, as { line, column, source }. Empty without a valid map. */
function readSourceMap(text) {
  const trimmed = text.trimEnd();
  const last = trimmed.slice(trimmed.lastIndexOf('\n') + 1);
  if (!COMMENT.test(last)) return [];
  try {
    return decode(JSON.parse(Buffer.from(last.replace(COMMENT, ''), 'base64')));
  } catch {
    return [];
  }
}

/** Lines and columns count from 1. Returns undefined for code that the map does not cover. */
const sourceAt = (map, line, column) =>
  map.findLast((part) => (part.line === line ? part.column <= column : part.line < line))?.source;

module.exports = { readSourceMap, sourceAt };
