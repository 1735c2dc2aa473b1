// @ts-check
// pager.js -- a table that loads its rows in small requests, so that no size of a value stalls the node.

import {button, complaint, el, table} from './parts.js';

/** @typedef {{rows: any[][], next: string | null}} Page The first cell identifies a row. next is null at the end. */
/** @typedef {object} Source
 * @property {string[]} columns
 * @property {(from: string) => Promise<Page>} load The first page is from "0".
 * @property {(row: any[]) => unknown[]} cells
 * @property {(shown: number, isComplete: boolean) => string} caption
 * @property {string} [more] The text of the button that loads further rows.
 * @property {(a: any[], b: any[]) => number} [order] */

export const PAGE = 100;

/** Returns the element at once, and in loaded a promise for its first page. A search may need many requests
 * for a page. It ends when the user stops it, or when the element has left the document.
 * @param {Source} source */
export function pagedTable({columns, load, cells, caption, more = 'Show more', order}) {
  /** @type {Map<string, any[]>} */
  const rows = new Map(); // A scan can return an element twice.
  const body = el('div', {}), footer = el('div', {}), element = el('div', {class: 'paged'}, body, footer);
  /** @type {string | null} */
  let next = '0';
  let wanted = 0;

  const draw = () => {
    const shown = [...rows.values()].slice(0, wanted);
    const text = caption(shown.length, next === null && rows.size <= wanted);
    body.replaceChildren(shown.length === 0 ? el('p', {class: 'about'}, text)
      : table(text, columns, (order ? shown.sort(order) : shown).map(cells)));
  };
  const loadMore = async () => {
    let isStopped = false, problem = null;
    wanted = Math.min(wanted, rows.size) + PAGE;
    footer.replaceChildren(el('p', {class: 'bar'}, el('span', {role: 'status'}, 'Loading …'),
      button('Stop', () => { isStopped = true; })));
    try {
      while (next !== null && rows.size < wanted && !isStopped) {
        /** @type {Page} */
        const page = await load(next);
        page.rows.forEach((row) => rows.set(row[0], row));
        next = page.next;
        isStopped ||= !element.isConnected;
        if (page.rows.length > 0 && next !== null && rows.size < wanted) {
          draw();
        }
      }
    } catch (refusal) {
      problem = complaint(/** @type {Error} */ (refusal).message);
    }
    if (problem === null || rows.size > 0) {
      draw();
    }
    footer.replaceChildren(el('div', {}, problem,
      (next !== null || rows.size > wanted) && el('p', {}, button(problem ? 'Try again' : more, loadMore))));
  };
  return {element, loaded: loadMore()};
}
