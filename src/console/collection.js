// @ts-check
// collection.js -- shows, searches and edits the elements of a hash, list, set or sorted set.

import {count, counted, show, showName} from './bytes.js';
import {call} from './node.js';
import {PAGE, pagedTable} from './pager.js';
import {button, confirmFirst, edit, el, say, searchField} from './parts.js';
import {matcherOf, readElementPattern} from './pattern.js';
import {where} from './pulse.js';
import {ADD, changeIfSame, dropFromList} from './writes.js';

/** @typedef {import('./pager.js').Page} Page */
/** @typedef {object} OpenKey
 * @property {string} key
 * @property {string} type
 * @property {number} db
 * @property {() => void} again Shows the key again after a change.
 * @property {{text?: string, column?: string, group?: string}} kept The user's choices, which stay when the key is shown again. */
/** @typedef {(about: OpenKey, from: string, size: number, pattern?: string) => Promise<Page>} Loader */
/** @typedef {object} Editable
 * @property {string[]} columns
 * @property {{name?: string, value: string}} add The labels of a new element's fields.
 * @property {(key: string, row: string[], value: string, db: number) => Promise<unknown>} [set]
 * @property {(key: string, row: string[], db: number) => Promise<unknown>} remove */
/** @typedef {Editable & {length: string, load: Loader, scan?: Loader, searched: string[]}} Kind
 * With scan, the node matches a pattern against the first column. The page itself searches the column Value. */

const SEARCH_STEP = 1000, STEP_BYTES = 256 << 10;

/** @param {string[]} flat */
export const pairs = (flat) => flat.flatMap((item, i) => i % 2 === 0 ? [[item, flat[i + 1]]] : []);
/** @param {string[][]} rows @param {string} from @param {number} size */
const ranged = (rows, from, size) => ({rows, next: rows.length === size ? String(Number(from) + size) : null});
/** @param {string | number} score */
const readScore = (score) => Number(String(score).replace('inf', 'Infinity'));
/** @param {any[]} row */
const scored = ([member, score]) => [member, String(readScore(score)).replace('Infinity', 'inf')];

/** @param {string} command @param {(flat: string[]) => string[][]} toRows @returns {Loader} */
const scanner = (command, toRows) => async ({key, db}, from, size, pattern = '*') => {
  const [cursor, flat] = await call([command, key, from, 'MATCH', pattern, 'COUNT', size], where(db));
  return {rows: toRows(flat), next: cursor === '0' ? null : cursor};
};
const scanHash = scanner('HSCAN', pairs), scanSet = scanner('SSCAN', (flat) => flat.map((member) => [member]));

/** @type {Record<string, Kind>} */
const KINDS = {
  hash: {
    columns: ['Field', 'Value'], searched: ['Field', 'Value'], length: 'HLEN', load: scanHash, scan: scanHash,
    set: (key, [field, before], value, db) => changeIfSame(key, ['HGET', field], before, ['HSET', field, value], db),
    remove: (key, [field], db) => call(['HDEL', key, field], {db}),
    add: {name: 'Field', value: 'Value'},
  },
  list: {
    columns: ['Index', 'Value'], searched: ['Value'], length: 'LLEN',
    load: async ({key, db}, from, size) => {
      /** @type {string[]} */
      const items = await call(['LRANGE', key, from, Number(from) + size - 1], where(db));
      return ranged(items.map((item, i) => [String(Number(from) + i), item]), from, size);
    },
    set: (key, [index, before], value, db) => changeIfSame(key, ['LINDEX', index], before, ['LSET', index, value], db),
    remove: dropFromList,
    add: {value: 'Value to append'},
  },
  set: {
    columns: ['Member'], searched: ['Member'], length: 'SCARD', load: scanSet, scan: scanSet,
    remove: (key, [member], db) => call(['SREM', key, member], {db}),
    add: {value: 'Member'},
  },
  zset: {
    columns: ['Member', 'Score'], searched: ['Member'], length: 'ZCARD',
    load: async ({key, db}, from, size) =>
      ranged((await call(['ZRANGE', key, from, Number(from) + size - 1, 'WITHSCORES'], where(db))).map(scored), from, size),
    scan: scanner('ZSCAN', (flat) => pairs(flat).map(scored)),
    set: (key, [member, before], value, db) => changeIfSame(key, ['ZSCORE', member], before, ['ZADD', value, member], db),
    remove: (key, [member], db) => call(['ZREM', key, member], {db}),
    add: {name: 'Score', value: 'Member'},
  },
};

/** @param {Editable} kind @param {OpenKey} about */
export function addButton({add: {name, value}}, {key, type, db, again}) {
  return button('Add', () => edit('Add an element', [
    ...name ? [{name: 'name', label: name}] : [], {name: 'value', label: value, isArea: true},
  ], 'Add', async (/** @type {Record<string, string>} */ given) => {
    if (type === 'hash' && await call(['HEXISTS', key, given.name], {db}) !== 0) {
      throw new Error('This field already exists. Edit it instead.');
    }
    await call(ADD[type](key, given.name, given.value), {db});
    say('Added.');
  }).then((isDone) => isDone && again()));
}

/** @param {Editable} kind @param {OpenKey} about @param {string[]} row */
export function rowButtons({columns, set, remove}, {key, db, again}, row) {
  const named = showName(row[0], 60);
  return el('span', {class: 'buttons'},
    set && button('Edit', () => edit(`${columns[0]} ${named}`, [
      {name: 'value', label: columns[1], value: row[1], isArea: true},
    ], 'Save', async (/** @type {Record<string, string>} */ {value}) => {
      await set(key, row, value, db);
      say('Saved.');
    }).then(again), {'aria-label': `Edit ${named}`}),
    button('Delete', () => confirmFirst(`Delete ${named}?`, 'This cannot be undone.', 'Delete', async () => {
      await remove(key, row, db);
      say('Deleted.');
    }).then(again), {'aria-label': `Delete ${named}`}));
}

/** Returns the loader of the rows that match. It adapts the size of its requests to that of the replies.
 * @param {Kind} kind @param {OpenKey} about @param {string} pattern @returns {(from: string) => Promise<Page>} */
function searcher({load, scan}, about, pattern) {
  const byNode = about.kept.column === 'Value' ? undefined : scan;
  const matches = matcherOf(pattern);
  let size = PAGE;
  return async (from) => {
    const {rows, next} = await (byNode ? byNode(about, from, size, pattern) : load(about, from, size));
    const bytes = rows.flat().reduce((sum, cell) => sum + cell.length, 1);
    size = Math.min(SEARCH_STEP, Math.ceil(size * STEP_BYTES / bytes));
    return {rows: byNode ? rows : rows.filter(([, value]) => matches(value)), next};
  };
}

/** @param {HTMLElement} place @param {OpenKey} about */
export async function showCollection(place, about) {
  const kind = KINDS[about.type], {kept} = about;
  const length = await call([kind.length, about.key], where(about.db));
  const text = searchField('text or pattern'), result = el('div', {});
  const column = el('select', {}, kind.searched.map((name) => el('option', {}, name)));
  const draw = () => {
    const pattern = readElementPattern(kept.text = text.value), isSearch = pattern !== '*';
    kept.column = column.value;
    const {element, loaded} = pagedTable({
      columns: [...kind.columns, 'Change'],
      load: isSearch ? searcher(kind, about, pattern) : (from) => kind.load(about, from, PAGE),
      cells: (row) => [...row.map((cell, i) => el('span', {class: 'bytes'}, (i === 0 ? showName : show)(cell))),
        rowButtons(kind, about, row)],
      caption: (shown, isComplete) => !isSearch ? `${count(shown)} of ${count(length)}`
        : `${counted(shown, 'match', 'matches')}${isComplete ? '' : ' so far'} among ${counted(length, 'element')}`,
      order: about.type === 'zset' ? (a, b) => readScore(a[1]) - readScore(b[1]) : undefined,
    });
    result.replaceChildren(element);
    return isSearch ? undefined : loaded; // A search shows its own progress.
  };
  text.value = kept.text ?? '';
  column.value = kept.column ?? kind.searched[0];
  column.addEventListener('change', draw);
  place.append(el('form', {class: 'bar', role: 'search', onsubmit: (/** @type {Event} */ event) => {
    event.preventDefault();
    draw();
  }}, el('label', {class: 'grow'}, 'Find elements', text), kind.searched.length > 1 && el('label', {}, 'Search in', column),
  el('button', {type: 'submit'}, 'Find'), addButton(kind, about)), result);
  await draw();
}
