// @ts-check
// facts.js -- the type, size and TTL of the listed keys, which are fetched when their rows come near the window.

import {duration, size} from './bytes.js';
import {call} from './node.js';
import {el, showType} from './parts.js';
import {firstAnswer, latest, where} from './pulse.js';
import {groupByShard, shardFinder} from './slots.js';

/** @typedef {[type?: string, ttl?: number, bytes?: number | null]} Facts */

// The keys are arguments, because a node loads the cold values of a script's declared keys from disk.
const SCRIPT = `local out = {}
for i, key in ipairs(ARGV) do
  out[i] = {redis.call('TYPE', key).ok, redis.call('PTTL', key), redis.call('MEMORY', 'USAGE', key)}
end
return out`;

/** A script runs in the shard of its declared keys. This returns an unused name in the wanted shard, or no key for
 * this node's shard. The name extends a listed key, so a user who is limited to a prefix may declare it.
 * @param {number} shard @param {string} key */
function routeTo(shard, key) {
  if (shard === (latest.shards?.shard ?? 0)) {
    return [];
  }
  const shardOf = shardFinder();
  let suffix = 0;
  while (shardOf(`${key}:console-${suffix}`) !== shard) {
    suffix++;
  }
  return [`${key}:console-${suffix}`];
}

/** @param {Facts} facts */
function write([type, ttl, bytes]) {
  if (type === 'none') {
    return [el('span', {}, 'no longer exists')];
  }
  return [type ? showType(type) : '–', typeof bytes === 'number' ? size(bytes) : '–',
    ttl === undefined ? '–' : ttl < 0 ? 'no expiry' : `${duration(ttl)} left`].map((text) => el('span', {}, text));
}

/** Creates the cells of one list of keys. */
export class FactCells {
  /** @type {Map<string, HTMLElement>} */
  #cells = new Map();
  /** The commands that the user may not run. Each further try would add a line to the audit log.
   * @type {Set<string>} */
  #denied = new Set();
  /** @type {WeakMap<Element, string>} */
  #keys = new WeakMap();
  #db;
  #observer = new IntersectionObserver((entries) => {
    const near = entries.filter(({isIntersecting}) => isIntersecting).map(({target}) => target);
    near.forEach((cell) => this.#observer.unobserve(cell));
    this.load(near.map((cell) => this.#keys.get(cell) ?? ''));
  }, {rootMargin: '100% 0px'});

  /** @param {number} db */
  constructor(db) {
    this.#db = db;
  }

  /** Returns the same element for each call with a key.
   * @param {string} key */
  cellOf(key) {
    let cell = this.#cells.get(key);
    if (cell === undefined) {
      cell = /** @type {HTMLElement} */ (el('span', {class: 'about facts'}));
      this.#cells.set(key, cell);
      this.#keys.set(cell, key);
      this.#observer.observe(cell);
    }
    return cell;
  }

  /** Fills the cells of these keys, with one request for each shard if the user may run the script.
   * @param {string[]} keys */
  async load(keys) {
    await firstAnswer;
    // Without the slot map, the script would copy the values of other shards.
    const hasMap = latest.info && (!latest.info.shard_number || latest.shards);
    await Promise.all([...groupByShard(keys)].map(async ([shard, group]) => {
      const declared = routeTo(shard, group[0]);
      try {
        const all = hasMap && await this.#ask(['EVAL_RO', SCRIPT, declared.length, ...declared, ...group]);
        for (const [i, key] of group.entries()) {
          const cell = this.#cells.get(key);
          if (cell?.isConnected) {
            cell.replaceChildren(...write(all ? all[i] : await this.#askEach(key)));
          }
        }
      } catch {
        group.forEach((key) => this.#cells.get(key)?.replaceChildren('unavailable'));
      }
    }));
  }

  /** @param {string} key @returns {Promise<Facts>} */
  async #askEach(key) {
    const type = await this.#ask(['TYPE', key]);
    return type === undefined && !this.#denied.has('TYPE') ? [] // The user may not read this key.
      : [type, ...await Promise.all([this.#ask(['PTTL', key]), this.#ask(['MEMORY', 'USAGE', key])])];
  }

  /** Returns undefined if the node refuses the command, and throws if the key is unavailable.
   * @param {(string | number)[]} words */
  async #ask(words) {
    const name = String(words[0]);
    try {
      return this.#denied.has(name) ? undefined : await call(words, where(this.#db));
    } catch (refusal) {
      const {status, message} = /** @type {{status: number, message: string}} */ (refusal);
      if (status !== 400 && status !== 403) {
        throw refusal;
      }
      if (/permissions to run|can't run/.test(message)) {
        this.#denied.add(name);
      }
      return undefined;
    }
  }
}
