// @ts-check
// pattern.js -- turns the text of a search field into a glob pattern, and matches such patterns.

import {replaceEscapes, showName} from './bytes.js';

/** @typedef {object} Query
 * @property {string} text What the user has typed.
 * @property {string} pattern A glob pattern in bytes, as MATCH takes it.
 * @property {string | null} prefix The bytes of a text without wildcards, and otherwise null. */

/** The elements of a pattern: a class, an escaped byte, or another byte. */
const ELEMENT = /\[\^?(?:\\[^]|[^\]]-[^]|[^\]])*\]?|\\?[^]/g;
const CLASS_MEMBER = /\\([^])|([^\]])-([^])|([^\]])/g;

/** @param {string} bytes */
const quote = (bytes) => bytes.replace(/[*?[\]\\]/g, '\\$&');
/** An escape may appear in a class, where two more characters are special.
 * @param {string} bytes */
const quoteEscape = (bytes) => quote(bytes).replace(/[-^]/g, '\\$&');

/** Returns the query for names that begin with these bytes.
 * @param {string} prefix @returns {Query} */
export function byPrefix(prefix) {
  return {prefix, pattern: `${quote(prefix)}*`, text: showName(prefix, Infinity).replace(/[*?[]/g, '\\$&')};
}

/** Returns the bytes of a typed text, with its wildcards taken literally.
 * @param {string} text @returns {string} */
export function readLiteral(text) {
  return replaceEscapes(text, (/** @type {string} */ bytes) => bytes);
}

/** A text with *, ? or [ is a pattern for the whole name, and any other text is a prefix.
 * @param {string} text @returns {Query} */
export function readQuery(text) {
  return /[*?[]/.test(replaceEscapes(text, () => ''))
    ? {text, prefix: null, pattern: replaceEscapes(text, quoteEscape)}
    : {...byPrefix(readLiteral(text)), text};
}

/** Like readQuery, but a text without wildcards may occur anywhere in an element.
 * @param {string} text */
export function readElementPattern(text) {
  const {prefix, pattern} = readQuery(text);
  return prefix ? `*${pattern}` : pattern;
}

/** @param {string} byte */
const hex = (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;

/** Returns the regular expression for one element other than a star.
 * @param {string} element */
function translate(element) {
  if (element[0] !== '[') {
    return element === '?' ? '[^]' : hex(element[element.length - 1]);
  }
  const start = element[1] === '^' ? '[^' : '[';
  const members = [...element.slice(start.length).matchAll(CLASS_MEMBER)].map(([, escaped, low, high, single]) =>
    low ? [low, high].sort().map(hex).join('-') : hex(escaped ?? single));
  return `${start}${members.join('')}]`;
}

/** Returns a test for a glob pattern, for the values that MATCH cannot search. The parts between the
 * stars are found one after another, because one expression for all of them could backtrack for minutes.
 * @param {string} pattern @returns {(bytes: string) => boolean} */
export function matcherOf(pattern) {
  const sources = (pattern.match(ELEMENT) ?? []).map((element) => element === '*' ? element : translate(element));
  const parts = `^${sources.join('')}$`.split('*').map((source) => new RegExp(source, 'g'));
  return (bytes) => {
    let at = 0;
    return parts.every((part) => {
      part.lastIndex = at;
      const isFound = part.test(bytes);
      at = part.lastIndex;
      return isFound;
    });
  };
}
