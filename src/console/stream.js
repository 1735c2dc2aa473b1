// @ts-check
// stream.js -- shows a stream: its consumer groups with their pending entries, and its entries, newest first.

import {count, counted, duration, show, showName} from './bytes.js';
import {addButton, pairs, rowButtons} from './collection.js';
import {call} from './node.js';
import {PAGE, pagedTable} from './pager.js';
import {button, complaint, el, loading} from './parts.js';
import {where} from './pulse.js';

/** @typedef {import('./collection.js').OpenKey} OpenKey */

const YEAR_2001 = 978307200000, YEAR_10000 = 253402300800000;
/** @type {import('./collection.js').Editable} */
const ENTRIES = {
  columns: ['ID', 'Fields'], add: {name: 'Field', value: 'Value'},
  remove: (key, [id], db) => call(['XDEL', key, id], {db}),
};

/** @param {string} bytes */
const nameOf = (bytes) => showName(bytes, 120) || '(empty name)';
/** @param {string} text */
const mono = (text) => el('span', {class: 'bytes'}, text);
/** @param {any[][]} rows */
const pageOf = (rows) => ({rows, next: rows.length === PAGE ? rows[PAGE - 1][0] : null});
/** @param {number} milliseconds */
const ago = (milliseconds) => milliseconds < 0 ? 'never' : `${duration(milliseconds)} ago`;

/** Adds the time to an ID that looks like a generated one.
 * @param {string} id */
function showId(id) {
  const time = parseInt(id);
  return el('span', {class: 'id'}, mono(id), time >= YEAR_2001 && time < YEAR_10000 &&
    el('span', {class: 'about'}, new Date(time).toISOString().replace('T', ' ').replace(/\..*/, ' UTC')));
}

/** Pages through a list that a command has returned whole.
 * @param {string} noun @param {string[]} columns @param {Map<string, any>[]} list
 * @param {(item: Map<string, any>) => unknown[]} cells */
async function listTable(noun, columns, list, cells) {
  const {element, loaded} = pagedTable({
    columns, load: async () => ({rows: list.map((item) => [item.get('name'), item]), next: null}),
    cells: ([, item]) => cells(item), more: `Show more ${noun}s`,
    caption: (shown, isComplete) => `${isComplete ? '' : `${count(shown)} of `}${counted(list.length, noun)}`,
  });
  await loaded;
  return element;
}

/** @param {OpenKey} about @param {Map<string, any>} group */
async function showGroup({key, db}, group) {
  const name = group.get('name');
  const pending = pagedTable({
    columns: ['ID', 'Consumer', 'Delivered', 'Deliveries'], more: 'Show more pending entries',
    load: async (from) => pageOf(await call(['XPENDING', key, name, from === '0' ? '-' : `(${from}`, '+', PAGE], where(db))),
    // After XNACK, an entry has no consumer and a negative idle time.
    cells: ([id, consumer, idle, deliveries]) => [showId(id), ...idle < 0 ? ['none', 'released'] : [mono(nameOf(consumer)), ago(idle)],
      count(deliveries)],
    caption: (shown, isComplete) => (isComplete ? counted(shown, 'pending entry', 'pending entries')
      : `The oldest ${count(shown)} of ${count(group.get('pending'))} pending entries`),
  });
  const consumers = await listTable('consumer', ['Consumer', 'Pending', 'Last seen', 'Last read'],
    await call(['XINFO', 'CONSUMERS', key, name], where(db)), (consumer) => [mono(nameOf(consumer.get('name'))),
      count(consumer.get('pending')), ago(consumer.get('idle')), ago(consumer.get('inactive') ?? -1)]);
  await pending.loaded;
  return el('div', {}, consumers, pending.element);
}

/** @param {OpenKey} about */
async function showGroups(about) {
  /** @type {Map<string, any>[]} */
  const groups = await call(['XINFO', 'GROUPS', about.key], where(about.db));
  const chosen = el('div', {});
  /** @param {Map<string, any>} group */
  const choose = async (group) => {
    const content = loading();
    about.kept.group = group.get('name');
    chosen.replaceChildren(el('h3', {}, 'Group ', mono(nameOf(group.get('name'))), ' ', button('Hide', () => {
      about.kept.group = undefined;
      chosen.replaceChildren();
    })), content);
    content.replaceWith(await showGroup(about, group).catch((refusal) => complaint(refusal.message)));
  };
  if (groups.length === 0) {
    return el('p', {class: 'about'}, 'This stream has no consumer group.');
  }
  const list = await listTable('group', ['Group', 'Lag', 'Pending', 'Consumers', 'Last delivered'], groups, (group) => [
    button(nameOf(group.get('name')), () => choose(group), {class: 'link bytes'}),
    group.get('lag') === null ? 'unknown' : count(group.get('lag')), count(group.get('pending')),
    count(group.get('consumers')), showId(group.get('last-delivered-id'))]);
  const kept = groups.find((group) => group.get('name') === about.kept.group);
  await (kept && choose(kept));
  return el('div', {}, list, el('p', {class: 'about'}, 'The lag counts the entries that a group has not read yet. ' +
    'Pending entries were read, but not acknowledged. Choose a group to see them.'), chosen);
}

/** @param {HTMLElement} place @param {OpenKey} about */
export async function showStream(place, about) {
  const {key, db} = about;
  const length = await call(['XLEN', key], where(db));
  const entries = pagedTable({
    columns: [...ENTRIES.columns, 'Change'], more: 'Show older entries',
    load: async (from) => pageOf(await call(['XREVRANGE', key, from === '0' ? '+' : `(${from}`, '-', 'COUNT', PAGE], where(db))),
    cells: ([id, fields]) => [showId(id),
      mono(pairs(fields ?? []).map(([field, value]) => `${showName(field)}: ${show(value)}`).join('\n')),
      rowButtons(ENTRIES, about, [id])],
    caption: (shown) => `${count(shown)} of ${count(length)}, newest first`,
  });
  const groups = await showGroups(about).catch((refusal) => complaint(refusal.message));
  await entries.loaded;
  place.append(el('h3', {}, 'Consumer groups'), groups, el('h3', {}, 'Entries'),
    el('p', {class: 'buttons'}, addButton(ENTRIES, about), button('Refresh', about.again)), entries.element);
}
