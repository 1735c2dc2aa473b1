// @ts-check
// hotkeys.js -- starts, stops and shows a measurement of HOTKEYS on this node.

import {count, duration, size} from './bytes.js';
import {pairs} from './collection.js';
import {call} from './node.js';
import {button, complaint, el, keyLink, share, table} from './parts.js';

const SHOWN = 10;
const SECONDS = [10, 60, 600];

/** @param {number} microseconds */
const showTime = (microseconds) => microseconds < 1000 ? `${microseconds} µs` : `${count(Math.round(microseconds / 1000))} ms`;
const RANKINGS = [
  {field: 'by-cpu-time-us', total: 'all-commands-all-slots-us', title: 'By CPU time', column: 'Time', write: showTime},
  {field: 'by-net-bytes', total: 'net-bytes-all-commands-all-slots', title: 'By network traffic', column: 'Traffic', write: size},
];

/** @param {Map<string, any>} result */
function describe(result) {
  const length = duration(result.get('collection-duration-ms')), ratio = result.get('sample-ratio');
  const start = new Date(result.get('collection-start-time-unix-ms')).toLocaleString();
  return (result.get('tracking-active') ? `The measurement has run for ${length} …` : `Measured for ${length} from ${start}.`) +
    (ratio > 1 ? ` It samples one command in ${count(ratio)}.` : '');
}

/** @param {Map<string, any>} result */
function rankings(result) {
  const tables = RANKINGS.filter(({field}) => result.get(field)?.length > 0).map(({field, total, title, column, write}) =>
    table(title, ['Key', column, 'Share'], pairs(result.get(field)).map(([key, cost]) =>
      [keyLink(key), write(Number(cost)), share(Number(cost), Math.max(result.get(total), Number(cost), 1))])));
  return tables.length === 0 ? el('p', {}, 'No key that you may read was used in that time.')
    : el('div', {}, el('div', {class: 'rankings'}, tables), el('p', {class: 'about'},
      'The shares refer to all commands of this node’s clients, including this console. Equal names in different databases count as one key, and the links open database 0.'));
}

/** Returns the section. Call refresh to load the results, and follow once a second to update those of a running measurement. */
export function hotKeys() {
  const status = el('p', {}), problem = el('div', {}), tables = el('div', {});
  const seconds = el('select', {}, SECONDS.map((value) => el('option', {value}, duration(value * 1000))));
  let isActive = false, requests = 0;

  /** @param {(string | number)[]} [command] It runs first. */
  const refresh = async (command) => {
    const own = ++requests;
    try {
      problem.replaceChildren();
      await (command && call(['HOTKEYS', ...command]).catch((refusal) => problem.replaceChildren(complaint(refusal.message))));
      const [result] = await call(['HOTKEYS', 'GET']) ?? [];
      if (own === requests) {
        isActive = Boolean(result?.get('tracking-active'));
        status.textContent = result ? describe(result) : 'Start a measurement to see which keys this node’s clients use most.';
        const content = result ? rankings(result) : el('div', {});
        if (!content.isEqualNode(tables.firstChild)) { // Otherwise a link would lose the focus.
          tables.replaceChildren(content);
        }
      }
    } catch (refusal) {
      isActive = false;
      problem.replaceChildren(complaint(/** @type {Error} */ (refusal).message));
    }
    [start.hidden, stop.hidden, seconds.disabled] = [isActive, !isActive, isActive];
  };
  const start = button('Start measuring', () => refresh(['START', 'METRICS', 2, 'CPU', 'NET', 'COUNT', SHOWN, 'DURATION', seconds.value]));
  const stop = button('Stop measuring', () => refresh(['STOP']), {hidden: true});
  return {
    section: el('section', {}, el('h2', {}, 'Hot keys'),
      el('p', {class: 'bar'}, el('label', {class: 'check'}, 'Duration', seconds), start, stop), problem, status, tables),
    refresh: () => refresh(),
    follow: () => isActive && refresh(),
  };
}
