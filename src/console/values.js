// values.js -- one key: what it holds, and how to change that. What somebody else has changed
// meanwhile is not overwritten: a script compares before it writes.

import {dump, isText, revealJson, show, showName, size, toBytes, toText} from './bytes.js';
import {showDocument} from './document.js';
import {call} from './node.js';
import {button, complaint, confirmFirst, edit, el, linkToOwner, loading, MODULE_TYPES, say, showType, table} from './parts.js';
import {where} from './pulse.js';
import {showSeries} from './series.js';

const PAGE = 100;
const SHOWN_BYTES = 256 * 1024;
const GONE = 'This key no longer exists.';

/** How a key of each type is begun; name is a field, a member or a score. */
export const ADD = {
  string: (key, name, value) => ['SET', key, value, 'NX'],
  hash: (key, name, value) => ['HSET', key, name, value],
  list: (key, name, value) => ['RPUSH', key, value],
  set: (key, name, value) => ['SADD', key, value],
  zset: (key, name, value) => ['ZADD', key, name || '0', value],
  stream: (key, name, value) => ['XADD', key, '*', name, value],
  JSON: (key, name, value) => ['JSON.SET', key, '$', value, 'NX'],
};

/** Runs a command on KEYS[1] if another one still answers what it did. ARGV: how many words the
 * question has, these, the answer, and the command's. */
const IF_SAME = `local asked, change = {ARGV[2], KEYS[1]}, {}
local last = tonumber(ARGV[1]) + 1
for i = 3, last do asked[#asked + 1] = ARGV[i] end
if redis.call(unpack(asked)) ~= ARGV[last + 1] then return 0 end
for i = last + 2, #ARGV do change[#change + 1] = ARGV[i] end
table.insert(change, 2, KEYS[1])
local reply = redis.pcall(unpack(change))
return type(reply) == 'table' and reply.err and reply or 1`;
/** An element of a list has no name to delete it by: it gets one that nobody has. */
const DROP = `if redis.call('LINDEX', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end
redis.call('LSET', KEYS[1], ARGV[1], ARGV[3])
redis.call('LREM', KEYS[1], 1, ARGV[3])
return 1`;

export function duration(milliseconds) {
  const UNITS = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];
  const seconds = milliseconds / 1000;
  const [unit, name] = UNITS.find(([unit]) => seconds >= unit) ?? [1, 's'];
  return `${Math.round(seconds / unit)} ${name}`;
}

async function script(text, key, words, db) {
  if (await call(['EVAL', text, 1, key, ...words], {db}) !== 1) {
    throw new Error('Another client has changed this value, so nothing was written. Close this dialog to see the current value.');
  }
}

function changeIfSame(key, asked, answer, change, db) {
  return script(IF_SAME, key, [asked.length, ...asked, answer, ...change], db);
}

/* ---- Types: columns; load(key, from) gives {rows, next}; what can be done with a row ---- */

const pairs = (flat) => flat.flatMap((item, i) => i % 2 === 0 ? [[item, flat[i + 1]]] : []);
const ranged = (rows, from) => ({rows, next: rows.length === PAGE ? Number(from) + PAGE : null});
const scanned = ([cursor, flat], pair) => ({rows: pair ? pairs(flat) : flat.map((item) => [item]),
  next: cursor === '0' ? null : cursor});

const TYPES = {
  hash: {
    columns: ['Field', 'Value'], count: 'HLEN',
    load: async (key, from, at) => scanned(await call(['HSCAN', key, from, 'COUNT', PAGE], at), true),
    set: (key, [field, before], {value}, db) =>
      changeIfSame(key, ['HGET', field], before, ['HSET', field, value], db),
    remove: (key, [field], db) => call(['HDEL', key, field], {db}),
    add: {name: 'Field', value: 'Value'},
  },
  list: {
    columns: ['Index', 'Value'], count: 'LLEN',
    load: async (key, from, at) => ranged((await call(
      ['LRANGE', key, from, Number(from) + PAGE - 1], at)).map((item, i) => [String(Number(from) + i), item]), from),
    set: (key, [index, before], {value}, db) =>
      changeIfSame(key, ['LINDEX', index], before, ['LSET', index, value], db),
    remove: (key, [index, before], db) => script(DROP, key, [index, before, crypto.getRandomValues(new Uint32Array(4)).join()], db),
    add: {value: 'Value to append'},
  },
  set: {
    columns: ['Member'], count: 'SCARD',
    load: async (key, from, at) => scanned(await call(['SSCAN', key, from, 'COUNT', PAGE], at), false),
    remove: (key, [member], db) => call(['SREM', key, member], {db}),
    add: {value: 'Member'},
  },
  zset: {
    columns: ['Member', 'Score'], count: 'ZCARD',
    load: async (key, from, at) => ranged((await call(['ZRANGE', key, from, Number(from) + PAGE - 1, 'WITHSCORES'], at))
      .map(([member, score]) => [member, String(score)]), from),
    set: (key, [member, before], {value}, db) =>
      changeIfSame(key, ['ZSCORE', member], before, ['ZADD', value, member], db),
    remove: (key, [member], db) => call(['ZREM', key, member], {db}),
    add: {name: 'Score', value: 'Member'},
  },
  stream: {
    columns: ['Id', 'Fields'], count: 'XLEN',
    load: async (key, from, at) => {
      const entries = await call(['XRANGE', key, from === '0' ? '-' : `(${from}`, '+', 'COUNT', PAGE], at);
      return {
        rows: entries.map(([id, fields]) => [id, toBytes(pairs(fields ?? [])
          .map(([field, value]) => `${showName(field)}: ${show(value)}`).join('\n'))]),
        next: entries.length === PAGE ? entries.at(-1)[0] : null,
      };
    },
    remove: (key, [id], db) => call(['XDEL', key, id], {db}),
    add: {name: 'Field', value: 'Value'},
  },
};

/* ---- Containers ---- */

function addElement({key, type, db, again}) {
  const {name, value} = TYPES[type].add;
  edit('Add an element', [
    ...(name ? [{name: 'name', label: name}] : []), {name: 'value', label: value, isArea: true},
  ], 'Add', async ({name: given, value: bytes}) => {
    if (type === 'hash' && await call(['HEXISTS', key, given], {db}) !== 0) {
      throw new Error('This field already exists. Edit it instead.');
    }
    await call(ADD[type](key, given, bytes), {db});
    say('Added.');
  }).then((isDone) => isDone && again());
}

function actions(row, {key, type, db, again}) {
  const {columns, set, remove} = TYPES[type];
  const named = showName(row[0], 60);
  return el('span', {class: 'buttons'},
    set && button('Edit', () => edit(`${columns[0]} ${named}`, [
      {name: 'value', label: columns[1], value: row[1], isArea: true},
    ], 'Save', async (given) => {
      await set(key, row, given, db);
      say('Saved.');
    }).then(again), {'aria-label': `Edit ${named}`}),
    button('Delete', () => confirmFirst(`Delete ${named}?`, 'This cannot be undone.', 'Delete', async () => {
      await remove(key, row, db);
      say('Deleted.');
    }).then(again), {'aria-label': `Delete ${named}`}));
}

async function showContainer(place, about) {
  const {key, type, db} = about;
  const {columns, count, load} = TYPES[type];
  const all = await call([count, key], where(db));
  const rows = [];
  const body = el('div', {});
  const more = async (from) => {
    const loaded = await load(key, from, where(db));
    rows.push(...loaded.rows);
    body.replaceChildren(
      table(`${rows.length} of ${all}`, [...columns, 'Change'], rows.map((row) =>
        [...row.map((cell, i) => el('span', {class: 'bytes'}, (i === 0 ? showName : show)(cell))), actions(row, about)])),
      ...(loaded.next === null ? [] : [button('Show more', () => more(loaded.next))]));
  };
  await more('0');
  place.append(button('Add', () => addElement(about)), body);
}

/* ---- Strings ---- */

const VIEWERS = {
  Text: (bytes) => show(bytes, SHOWN_BYTES),
  JSON: (bytes) => revealJson(JSON.stringify(JSON.parse(toText(bytes)), null, 2)),
  Bytes: (bytes) => dump(bytes.slice(0, SHOWN_BYTES / 16)),
};

function canRead(viewer, bytes) {
  try {
    // What JavaScript would round is not shown as JSON: it would be another number.
    return viewer !== 'JSON' || (/^\s*[[{]/.test(bytes) && !/\d{16}/.test(bytes) && VIEWERS.JSON(bytes) !== '');
  } catch {
    return false;
  }
}

async function showString(place, {key, db, again}) {
  const length = await call(['STRLEN', key], where(db));
  const bytes = await call(['GETRANGE', key, 0, SHOWN_BYTES - 1], where(db));
  const text = el('pre', {tabindex: '0', 'aria-label': 'Value'});
  const names = Object.keys(VIEWERS).filter((name) => canRead(name, bytes));
  const viewer = el('select', {}, names.map((name) => el('option', {}, name)));
  const draw = () => {
    text.textContent = VIEWERS[viewer.value](bytes);
  };
  viewer.value = names.includes('JSON') ? 'JSON' : isText(bytes) ? 'Text' : 'Bytes';
  viewer.addEventListener('change', draw);
  draw();
  const isWhole = length === bytes.length;
  place.append(el('p', {class: 'bar'}, el('label', {class: 'check'}, 'Show as', viewer),
    isWhole && button('Edit', () => edit('Value', [{name: 'value', label: 'Value', value: bytes, isArea: true}], 'Save',
      async ({value}) => {
        await changeIfSame(key, ['GET'], bytes, ['SET', value, 'KEEPTTL'], db);
        say('Saved.');
      }).then(again))),
  text, el('p', {class: 'about'}, isWhole ? size(length)
    : `Showing the first ${size(bytes.length)} of ${size(length)}. The value is too large to edit here.`));
}

/* ---- Documents ---- */

// The node formats the text, because JavaScript would round numbers and reorder members.
const FORMATTED = ['INDENT', '  ', 'NEWLINE', '\n', 'SPACE', ' ', '.'];

/** Loads the whole document for the editor, because the tree has only parts of it. */
async function editDocument({key, db, again}) {
  const bytes = await call(['JSON.DEBUG', 'MEMORY', key], where(db));
  if (bytes > SHOWN_BYTES) {
    throw new Error(`This document has ${size(bytes)}, and the editor takes up to ${size(SHOWN_BYTES)}. ` +
      'Change its parts with JSON.SET in the Commands view.');
  }
  const before = await call(['JSON.GET', key, ...FORMATTED], where(db));
  if (before === null) {
    throw new Error(GONE);
  }
  await edit(`Edit ${showName(key, 60)}`, [
    {name: 'value', label: 'JSON', value: toBytes(revealJson(toText(before))), isArea: true, isJson: true},
  ], 'Save', async ({value}) => {
    await changeIfSame(key, ['JSON.GET', ...FORMATTED], before, ['JSON.SET', '$', value], db);
    say('Saved.');
  });
  again();
}

function showEditableDocument(place, about) {
  const problem = el('div', {});
  const start = button('Edit', async () => {
    start.disabled = true; // a double click must not open two editors
    await editDocument(about).catch((refusal) => problem.replaceChildren(complaint(refusal.message)));
    start.disabled = false;
  });
  place.append(el('p', {class: 'bar'}, start), problem);
  return showDocument(place, about);
}

/* ---- Sketches ---- */

async function showSketch(place, {key, type, db}) {
  const command = MODULE_TYPES[type].info;
  const info = await call([command, key], where(db));
  place.append(table(command, ['Property', 'Value'], [...info].map(([name, value]) => [name, String(value ?? 'none')])));
}

async function showSuggestions(place, {key, db}) {
  const count = await call(['FT.SUGLEN', key], where(db));
  place.append(table('FT.SUGLEN', ['Property', 'Value'], [['Suggestions', String(count)]]));
}

/* ---- The key ---- */

const SHOW = {'string': showString, 'ReJSON-RL': showEditableDocument, 'trietype0': showSuggestions, 'TSDB-TYPE': showSeries};

function changeLife({key, db, again}, left) {
  edit('Time to live', [{
    name: 'seconds', label: 'Seconds (leave empty for no expiry)', isNumber: true,
    value: left < 0 ? '' : String(Math.ceil(left / 1000)),
  }], 'Save', async ({seconds}) => {
    if (seconds !== '' && !(Number(seconds) > 0)) {
      throw new Error('Enter a number above 0, or leave the field empty.');
    }
    await call(seconds === '' ? ['PERSIST', key] : ['PEXPIRE', key, Math.ceil(seconds * 1000)], {db});
    say('Saved.');
  }).then((isDone) => isDone && again());
}

function remove({key, db}, close) {
  confirmFirst(`Delete ${showName(key, 60)}?`, 'The key and its value will be deleted. This cannot be undone.', 'Delete', async () => {
    await call(['UNLINK', key], {db});
    say('Deleted.');
  }).then((isDone) => isDone && close(true));
}

let opened = 0;

/** Shows a key in place. close is called when the user leaves the key, with true if it was deleted. */
export async function openKey(place, key, db, close, isReload = false) {
  const own = ++opened;
  const body = el('div', {});
  const draw = (content) => place.replaceChildren(button('Back to keys', () => close(false), {class: 'back'}),
    el('h2', {class: 'bytes'}, showName(key, 200) || '(empty name)'), content);
  if (!isReload) {
    draw(loading());
  }
  try {
    const type = await call(['TYPE', key], where(db));
    if (type === 'none') {
      throw new Error(GONE);
    }
    const left = await call(['PTTL', key], where(db));
    const about = {key, type, db, again: () => openKey(place, key, db, close, true)};
    const life = left < 0 ? 'no expiry' : `${duration(left)} left`;
    body.append(el('p', {class: 'bar'}, el('span', {}, `${showType(type)}, ${life}`),
      el('span', {class: 'buttons'}, button('Time to live', () => changeLife(about, left)),
        button('Delete key', () => remove(about, close), {class: 'danger'}))));
    await (SHOW[type] ?? (type in MODULE_TYPES ? showSketch : showContainer))(body, about);
  } catch (refusal) {
    body.append(complaint(refusal.message), ...linkToOwner(refusal));
  }
  if (own === opened) { // otherwise another key has been chosen meanwhile
    draw(body);
  }
}
