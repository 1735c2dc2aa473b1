// document.js -- a JSON document as a tree. A branch is fetched when it is opened, a page at a time.
// Values are shown as the node writes them, because JavaScript would round numbers and reorder keys.

import {counted, cutTo, revealJson, size, toText} from './bytes.js';
import {call} from './node.js';
import {complaint, el, loading} from './parts.js';
import {where} from './pulse.js';

const PAGE = 100;
const INLINE_BYTES = 300; // a longer string is a branch
const SHOWN_BYTES = 256 * 1024;
const NAMES_MOST = 5000; // of an object whose names are fetched at once
const LENGTHS = {object: 'JSON.OBJLEN', array: 'JSON.ARRLEN', string: 'JSON.STRLEN'};
const LEAF = /"[^"\\]*(?:\\.[^"\\]*)*"|[^,]+/g; // a scalar, [] or {}
// No command returns a part of an object's names or of a string.
const SOME_NAMES = `return {unpack(redis.call('JSON.OBJKEYS', KEYS[1], ARGV[1])[1], ARGV[2] + 1, ARGV[3] + 0)}`;
const BEGINNING = `return string.sub(redis.call('JSON.GET', KEYS[1], ARGV[1]), 2, ARGV[2] + 1)`;

const showJson = (bytes) => revealJson(toText(bytes));
const showMember = (name) => cutTo(INLINE_BYTES, name, (part) => revealJson(JSON.stringify(toText(part))));
const pick = (path, steps) => `${path}[${steps.join()}]`;
const quote = (name) => `"${name.replace(/["\\]/g, '\\$&')}"`;

function requireUnchanged(isUnchanged) {
  if (!isUnchanged) {
    throw new Error('Another client has changed this document. Open the key again.');
  }
}

/** The values at paths, as {path, type, length, text}. Only short values have a text. select makes
 * one path that matches the values with the given positions. */
async function describe({key, db}, paths, select) {
  const ask = (command, positions) => call([command, key, select(positions)], where(db));
  const all = [...paths.keys()];
  const types = (await ask('JSON.TYPE', all) ?? []).flat();
  requireUnchanged(types.length === paths.length);
  const values = paths.map((path, i) => ({path, type: types[i], length: 0}));
  for (const [type, command] of Object.entries(LENGTHS)) {
    const positions = all.filter((i) => types[i] === type);
    const lengths = positions.length === 0 ? [] : await ask(command, positions);
    requireUnchanged(lengths.length === positions.length && !lengths.includes(null));
    positions.forEach((position, i) => Object.assign(values[position], {length: lengths[i]}));
  }
  const short = all.filter((i) => values[i].length <= (types[i] === 'string' ? INLINE_BYTES : 0));
  const texts = short.length === 0 ? [] : (await ask('JSON.GET', short) ?? '').slice(1, -1).match(LEAF) ?? [];
  requireUnchanged(texts.length === short.length);
  short.forEach((position, i) => Object.assign(values[position], {text: texts[i]}));
  return values;
}

async function findNames({key, db}, {path, length}, from, end) {
  const names = length > NAMES_MOST ? await call(['EVAL_RO', SOME_NAMES, 1, key, path, from, end], where(db))
    : (await call(['JSON.OBJKEYS', key, path], where(db)))[0]?.slice(from, end);
  requireUnchanged(names?.length === end - from);
  return names;
}

/** A collapsed element. load returns its content, and is called again if it has failed. */
function branch(label, load) {
  const body = el('div', {});
  let isLoaded = false;
  const details = el('details', {ontoggle: async () => {
    if (!details.open || isLoaded) {
      return;
    }
    isLoaded = true;
    body.replaceChildren(loading());
    try {
      body.replaceChildren(await load());
    } catch (refusal) {
      isLoaded = false;
      body.replaceChildren(complaint(refusal.message));
    }
  }}, el('summary', {}, label), body);
  return details;
}

/** The children of an object or array in a range. More than a page become ranges to open. */
async function children(about, parent, from, end) {
  let span = 1;
  while (end - from > span * PAGE) {
    span *= PAGE;
  }
  const starts = Array.from({length: Math.ceil((end - from) / span)}, (_, i) => from + i * span);
  const list = (rows) => el('ul', {}, rows.map((item) => el('li', {}, item)));
  if (span > 1) {
    return list(starts.map((start) => {
      const stop = Math.min(start + span, end);
      return branch(el('span', {class: 'about'}, `${start} … ${stop - 1}`), () => children(about, parent, start, stop));
    }));
  }
  const names = parent.type === 'object' ? await findNames(about, parent, from, end) : null;
  const steps = names?.map(quote) ?? starts;
  const values = await describe(about, steps.map((step) => pick(parent.path, [step])),
    (positions) => pick(parent.path, positions.map((i) => steps[i])));
  return list(values.map((value, i) => row(about, value, names ? showMember(names[i]) : starts[i])));
}

async function longString({key, db}, {path, length}) {
  const isWhole = length <= SHOWN_BYTES;
  const bytes = isWhole ? (await call(['JSON.GET', key, path], where(db))).slice(1, -1)
    : await call(['EVAL_RO', BEGINNING, 1, key, path, SHOWN_BYTES], where(db));
  return el('pre', {tabindex: '0'}, cutTo(isWhole ? Infinity : SHOWN_BYTES - 1, bytes, showJson));
}

function row(about, value, name) {
  const {type, length, text} = value;
  const label = el('span', {class: 'name'}, `${name}: `);
  if (text !== undefined) {
    return el('span', {class: 'leaf'}, label, showJson(text));
  }
  const extent = type === 'string' ? size(length)
    : counted(length, type === 'object' ? 'member' : 'element');
  return branch([label, el('span', {class: 'about'}, `${type}, ${extent}`)],
    () => type === 'string' ? longString(about, value) : children(about, value, 0, length));
}

export async function showDocument(place, about) {
  const [root] = await describe(about, ['$'], () => '$');
  const tree = row(about, root, '$');
  tree.toggleAttribute('open', root.text === undefined);
  place.append(el('div', {class: 'tree bytes', role: 'group', 'aria-label': 'Document'}, tree));
}
