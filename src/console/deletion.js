// @ts-check
// deletion.js -- deletes the keys that match a search. A preview first collects their names, and only
// those keys are deleted, so the confirmed number is never exceeded.

import {count, counted, escapeBytes, showName} from './bytes.js';
import {call} from './node.js';
import {button, complaint, el, say, showType} from './parts.js';
import {describeDown, downShards, where} from './pulse.js';
import {groupByShard} from './slots.js';

/** @typedef {{pattern: string, type: string, db: number, skipShards: string[]}} Scope */

const SCAN_COUNT = 1000;
const SAMPLE = 10;
const PREVIEW_KEYS = 1000000, PREVIEW_BYTES = 128 << 20; // These limit the memory of the page.
const BATCH_KEYS = 500, BATCH_BYTES = 256 << 10;
const ANSWER_MS = 60000;

/** Returns the next cursor, which is null at the end, and some matching keys.
 * @param {Scope} scope @param {string} cursor @returns {Promise<[string | null, string[]]>} */
export async function scanKeys({pattern, type, db, skipShards}, cursor) {
  const [next, keys] = await call(['SCAN', cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT,
    ...type === '' ? [] : ['TYPE', type]], {...where(db), skipShards});
  return [next === '0' ? null : next, keys];
}

/** @param {Scope} scope */
async function* scanAll(scope) {
  /** @type {string | null} */
  let cursor = '0';
  while (cursor !== null) {
    let keys;
    [cursor, keys] = await scanKeys(scope, cursor);
    yield keys;
  }
}

/** @param {Iterable<string>} keys */
function* batchesOf(keys) {
  for (const group of groupByShard(keys).values()) {
    for (let from = 0, to = 0; from < group.length; from = to) {
      for (let bytes = 0; to < group.length && to - from < BATCH_KEYS && bytes < BATCH_BYTES; to++) {
        bytes += group[to].length;
      }
      yield group.slice(from, to);
    }
  }
}

class Deletion {
  /** The previewed keys that have not been deleted yet.
   * @type {Set<string>} */
  keys = new Set();
  total = 0;
  deleted = 0;
  isStopped = false;
  status = el('p', {role: 'status'});
  details = el('div', {});
  buttons = el('p', {class: 'buttons'});

  /** @param {Scope} scope */
  constructor(scope) {
    const {pattern, type, db, skipShards} = this.scope = scope;
    this.dialog = el('dialog', {'aria-label': 'Delete matching keys'}, el('div', {class: 'steps'},
      el('h2', {}, 'Delete matching keys'),
      el('p', {}, 'Pattern ', el('code', {class: 'bytes'}, escapeBytes(pattern).replaceAll('\\\\', '\\')),
        ` in database ${db}${type && `, only of the type ${showType(type)}`}.`),
      skipShards.length > 0 && complaint(describeDown(skipShards, 'neither counted nor deleted')),
      this.status, this.details, this.buttons));
    this.dialog.addEventListener('close', () => {
      this.isStopped = true;
      this.dialog.remove();
    });
    /** It settles when the last deletion has ended. */
    this.work = Promise.resolve();
  }

  /** The last button gets the focus, so that the Enter key never deletes.
   * @param {string} status @param {unknown[]} details @param {HTMLElement[]} buttons */
  show(status, details, buttons) {
    this.status.textContent = status;
    this.details.replaceChildren(el('div', {}, details));
    this.buttons.replaceChildren(...buttons);
    buttons.at(-1)?.focus();
  }

  /** @param {string} text */
  closer(text) {
    return button(text, () => this.dialog.close());
  }

  /** The button ignores the second half of a double click, which was meant for the button that it has replaced.
   * @param {string} text */
  starter(text) {
    return button(text, (/** @type {MouseEvent} */ {detail}) => {
      this.work = detail > 1 ? this.work : this.run();
    }, {class: 'danger'});
  }

  async preview() {
    let bytes = 0, isCut = false;
    this.show('Counting …', [], [this.closer('Cancel')]);
    for await (const keys of scanAll(this.scope)) {
      isCut = keys.length > 0 && (this.keys.size >= PREVIEW_KEYS || bytes >= PREVIEW_BYTES);
      if (this.isStopped || isCut) {
        break;
      }
      keys.forEach((key) => this.keys.add(key));
      bytes += keys.reduce((sum, key) => sum + key.length, 0);
      this.status.textContent = `Counting: ${counted(this.keys.size, 'key')} so far …`;
    }
    const total = this.total = this.keys.size;
    if (total === 0) {
      return this.show('No key matches.', [], [this.closer('Close')]);
    }
    const names = this.keys.values();
    const sample = Array.from({length: Math.min(total, SAMPLE)}, () => names.next().value).sort();
    this.show(`${isCut ? 'More than ' : ''}${counted(total, 'key')} ${total === 1 ? 'matches' : 'match'}.`, [
      el('ul', {class: 'sample bytes'}, sample.map((key) => el('li', {}, showName(key, 120) || '(empty name)')),
        total > SAMPLE && el('li', {class: 'about'}, `and ${count(total - SAMPLE)} more`)),
      this.scope.pattern.match(/^\*+$/) && this.scope.type === '' && complaint('This pattern matches every key of the database.'),
      el('p', {}, 'Only the counted keys will be deleted. This cannot be undone.', isCut && ' Repeat the deletion for the others.'),
    ], [this.starter(`Delete ${counted(total, 'key')}`), this.closer('Cancel')]);
  }

  /** A key's type may have changed since the preview, so a deletion that is limited to one type scans again. */
  async* batches() {
    if (this.scope.type === '') {
      yield* batchesOf(this.keys);
      return;
    }
    for await (const keys of scanAll(this.scope)) {
      yield* batchesOf(keys.filter((key) => this.keys.has(key)));
      yield []; // The user can stop a scan that finds nothing.
    }
  }

  async run() {
    const progress = el('progress', {max: this.total, value: this.total - this.keys.size, 'aria-label': 'Progress'});
    const tally = () => `Deleted ${count(this.deleted)} of ${counted(this.total, 'key')}`;
    let sent = 0, problems = [];
    this.isStopped = false;
    this.show(tally(), [progress], [button('Stop', () => { this.isStopped = true; })]);
    try {
      for await (const batch of this.batches()) {
        if (this.isStopped) {
          break;
        }
        sent = batch.length;
        this.deleted += sent && await call(['UNLINK', ...batch], {db: this.scope.db, milliseconds: ANSWER_MS});
        sent = 0;
        batch.forEach((key) => this.keys.delete(key));
        progress.value = this.total - this.keys.size;
        this.status.textContent = tally();
      }
    } catch (refusal) {
      const {status, message} = /** @type {{status: number, message: string}} */ (refusal);
      problems.push(message, ...sent > 0 && [0, 504].includes(status)
        ? [`The outcome of the last request is unknown, so up to ${counted(sent, 'more key')} may have been deleted.`] : [],
      ...status === 403 && /keys/.test(message) ? ['Narrow the pattern to the keys that you may delete.'] : []);
    }
    const isDone = problems.length === 0 && (!this.isStopped || this.keys.size === 0);
    const text = `${isDone ? '' : problems.length > 0 ? 'The deletion failed. ' : 'The deletion was stopped. '}${tally()}.`;
    this.show(text, [problems.map(complaint),
      isDone && this.deleted < this.total && el('p', {}, 'The others no longer existed, or no longer matched.')],
    [...isDone ? [] : [this.starter('Continue')], this.closer('Close')]);
    if (!this.dialog.open) {
      say([text, ...problems].join(' '));
    }
  }
}

/** Resolves when the dialog is closed, and its last request has ended.
 * @param {Omit<Scope, 'skipShards'>} search */
export async function deleteMatching({pattern, type, db}) {
  const deletion = new Deletion({pattern, type, db, skipShards: downShards()});
  document.body.append(deletion.dialog);
  deletion.dialog.showModal();
  deletion.preview().catch((refusal) => deletion.show('The keys could not be counted, so nothing was deleted.',
    [complaint(refusal.message)], [deletion.closer('Close')]));
  await new Promise((resolve) => deletion.dialog.addEventListener('close', resolve));
  await deletion.work;
}
