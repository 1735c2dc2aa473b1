// shards.js -- all shards of a sharded cluster: who owns which slots, their load, and the moves.

import {count, size} from './bytes.js';
import {complaint, el, table} from './parts.js';
import {consoleOf, latest, listeners} from './pulse.js';
import {rangesOf, SLOTS} from './slots.js';
import {isNearlyFull, percentUsed} from './verdict.js';

const ROW_SLOTS = 4096;
const COLOURS = 8; // as in style.css
const RANGES_SHOWN = 6;
const PHASES = {planned: 'waiting to start', copying: 'copying keys', frozen: 'handing over',
  released: 'finishing', thawed: 'rolling back'};

function describeSlots({slots, slotsCount}) {
  const ranges = slots.split(',');
  const more = ranges.length > RANGES_SHOWN ? ` and ${ranges.length - RANGES_SHOWN} more` : '';
  return slotsCount === 0 ? 'none' : el('span', {}, count(slotsCount), ' ',
    el('span', {class: 'about'}, `(${ranges.slice(0, RANGES_SHOWN).join(', ')}${more})`));
}

/* ---- The slot map ---- */

function colourOf(shard) {
  return `shard colour-${shard % COLOURS}`;
}

/** An element for each range of slots in the row that begins at slot begin. make is given the range. */
function place(slots, begin, make) {
  const end = begin + ROW_SLOTS;
  return rangesOf(slots).filter(([first, last]) => first < end && last >= begin).map(([first, last]) => {
    const part = make(first === last ? `Slot ${first}` : `Slots ${first}-${last}`);
    const from = Math.max(first, begin), to = Math.min(last + 1, end);
    // The page's security policy forbids style attributes, but not this.
    part.style.left = `${100 * (from - begin) / ROW_SLOTS}%`;
    part.style.width = `${100 * (to - from) / ROW_SLOTS}%`;
    return part;
  });
}

function slotMap(list, running) {
  const rows = Array.from({length: SLOTS / ROW_SLOTS}, (_, i) => i * ROW_SLOTS).map((begin) => [
    el('span', {class: 'about'}, String(begin)),
    el('div', {class: 'slots'},
      list.map(({shard, slots}) => place(slots, begin, (range) =>
        el('div', {class: colourOf(shard), title: `${range}: shard ${shard}`}, el('span', {}, String(shard))))),
      running.map(({slots, to}) => place(slots, begin, (range) =>
        el('div', {class: 'moving', title: `${range}: moving to shard ${to}`})))),
  ]);
  const summary = list.map(({shard, slotsCount}) => `shard ${shard} has ${count(slotsCount)}`).join(', ');
  return el('figure', {},
    el('div', {class: 'map', role: 'img', 'aria-label': `Of ${count(SLOTS)} slots, ${summary}.`}, rows),
    el('figcaption', {class: 'about'}, 'Each block is a range of slots, marked with the number of its shard.' +
      (running.length > 0 ? ' The striped slots are moving.' : '')));
}

/* ---- Tables ---- */

function linkTo(shard, {id, role, http}) {
  const href = consoleOf({httpAddr: http});
  return el('span', {class: 'member'}, href ? el('a', {href, 'aria-label': `${id} of shard ${shard}`}, id) : id,
    role === 'leader' && ' (leader)');
}

function describeMemory(row) {
  const text = size(row.memory) + (row.memoryLimit > 0 ? ` of ${size(row.memoryLimit)}` : '');
  return isNearlyFull(row, latest.info) ? el('strong', {class: 'problem'}, `${text} (${percentUsed(row)} %)`) : text;
}

function shardTable({shard: own, shards: list}) {
  return table('', ['Shard', 'State', 'Slots', 'Keys', 'Memory', 'Load', 'Consoles'], list.map((row) => [
    el('span', {}, el('span', {class: `${colourOf(row.shard)} chip`}, String(row.shard)), row.shard === own && ' this shard'),
    row.online ? 'up' : el('strong', {class: 'problem'}, row.shard === own ? 'no leader' : 'unreachable'),
    describeSlots(row),
    ...!row.online && row.shard !== own ? ['–', '–', '–'] : [
      count(row.keys),
      describeMemory(row),
      `${count(row.operations)} ops/s`],
    el('span', {}, row.nodes.map((node) => [linkTo(row.shard, {...node, role: row.online && node.role}), ' '])),
  ]));
}

function progress({move, phase, keys, keysSent}) {
  const sent = Math.min(keysSent, keys);
  return el('span', {}, PHASES[phase] ?? phase, keys > 0 && el('span', {class: 'share'},
    el('progress', {max: keys, value: sent, 'aria-label': `Move ${move}`}), `${count(sent)} of ${count(keys)} keys`));
}

function outcome(move) {
  return move.outcome === 'done' ? 'completed'
    : el('span', {}, el('strong', {class: 'problem'}, 'rolled back'), `: ${move.detail}`);
}

function moveTable(moves, column, describe, otherwise) {
  return moves.length === 0 ? el('p', {}, otherwise) : table('', ['Move', 'Direction', 'Slots', column],
    moves.map((move) => [String(move.move), `shard ${move.from} to ${move.to}`, describeSlots(move), describe(move)]));
}

/* ---- The view ---- */

function transactions(info) {
  const whole = (name) => Number(info[`shard_${name}`] ?? 0).toLocaleString('en-US');
  return table('', ['Committed by this node', 'Conflicts', 'Locks on this shard', 'Waiting', 'Oldest lock'], [[
    whole('transactions'), whole('conflicts'), whole('locks'), whole('queued_locks'),
    Number(info.shard_oldest_lock_ms) > 0 ? `${whole('oldest_lock_ms')} ms` : 'none']]);
}

function draw(report) {
  const running = report.moves.filter((move) => move.outcome === null);
  const ended = report.moves.filter((move) => move.outcome !== null).reverse();
  return [
    slotMap(report.shards, running), shardTable(report),
    el('h2', {}, 'Transactions across shards'), transactions(latest.info),
    el('h2', {}, 'Running moves'), moveTable(running, 'Progress', progress, 'No slots are moving.'),
    el('h2', {}, 'Recent moves'), moveTable(ended, 'Outcome', outcome, 'No move has ended yet.'),
  ];
}

/** Replaces only the parts that differ, and keeps the focus on a link. */
function update(content, parts) {
  const focused = content.contains(document.activeElement) && document.activeElement.href;
  parts.forEach((part, i) => {
    const old = content.children[i];
    if (!old) {
      content.append(part);
    } else if (!old.isEqualNode(part)) {
      old.replaceWith(part);
    }
  });
  [...content.children].slice(parts.length).forEach((old) => old.remove());
  [...content.querySelectorAll('a')].find((link) => link.href === focused)?.focus({preventScroll: true});
}

export function shards(view) {
  const content = el('div', {class: 'shards'});
  const look = () => {
    if (latest.shards) {
      update(content, draw(latest.shards));
    } else if (latest.shardsRefusal) {
      update(content, [complaint(latest.shardsRefusal.message)]);
    }
  };
  view.append(el('h1', {}, 'Shards'), content);
  listeners.add(look);
  look();
  return () => listeners.delete(look);
}
