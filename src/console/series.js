// @ts-check
// series.js -- a time series as a chart, with its options, labels and rules. The node aggregates the
// range into buckets. Times are BigInts, because a timestamp has 63 bits.

import {showName, size} from './bytes.js';
import {plot} from './charts.js';
import {call} from './node.js';
import {complaint, el, keyLink, table} from './parts.js';
import {where} from './pulse.js';

/** @typedef {{key: string, db: number}} Key */
/** @typedef {Map<string, any>} Info The reply of TS.INFO. */

const POINTS = 300n;
const GAP_STEPS = 10; // A gap of more than this many median intervals breaks the line.
const ALL = 'All samples', CUSTOM = 'Custom';
const HOUR = 3600000n, DAY = 24n * HOUR;
const YEAR_10000 = 253402300800000n, TIME_END = 2n ** 63n;
/** @type {[bigint, string][]} */
const UNITS = [[DAY, 'd'], [HOUR, 'h'], [60000n, 'min'], [1000n, 's']];
/** The length of each range, which ends now, or at the newest sample if that is later.
 * @type {Record<string, bigint>} */
const PRESETS = {[ALL]: TIME_END, 'Last 5 minutes': HOUR / 12n, 'Last hour': HOUR, 'Last day': DAY,
  'Last 7 days': 7n * DAY, 'Last 30 days': 30n * DAY};

/** @param {number | bigint} number */
const showCount = (number) => number.toLocaleString('en');

/** @param {bigint} milliseconds */
function showDuration(milliseconds) {
  const [unit, name] = UNITS.find(([unit]) => milliseconds > 0n && milliseconds % unit === 0n) ?? [1n, 'ms'];
  return `${showCount(milliseconds / unit)} ${name}`;
}

/** @param {bigint} time */
function showTime(time) {
  return time < YEAR_10000 ? new Date(Number(time)).toISOString().replace('T', ' ').replace(/(\.000)?Z/, '') : String(time);
}

/** @param {string} text */
function readTime(text) {
  const iso = text.replace(' ', 'T');
  const date = /^\d{4}-\d\d-\d\d(T[\d:.]+)?$/.test(iso) ? Date.parse(iso.includes('T') ? `${iso}Z` : iso) : -1;
  const isDate = date >= 0 && new Date(date).toISOString().startsWith(iso.slice(0, 10)); // Date.parse accepts 31 February.
  const time = /^\d+$/.test(text) ? BigInt(text) : BigInt(isDate ? date : -1);
  if (time < 0n || time >= TIME_END) {
    throw new Error(`"${text}" is not a time. Enter a date from 1970 on, such as 2026-01-31 12:00, or a timestamp in milliseconds.`);
  }
  return time;
}

/** Inserts a point without a value into each long gap.
 * @template {{at: number}} Point @param {Point[]} points */
function withGaps(points) {
  const steps = points.slice(1).map(({at}, i) => at - points[i].at);
  const usual = [...steps].sort((a, b) => a - b)[(steps.length - 1) >> 1];
  return points.flatMap((point, i) => steps[i] > GAP_STEPS * usual ? [point, {...point, value: null}] : [point]);
}

/** @param {Key} about @param {bigint} from @param {bigint} to */
async function drawRange({key, db}, from, to) {
  if (from > to) {
    throw new Error('The range ends before it begins. Swap the two times.');
  }
  const shortest = (to - from) / POINTS + 1n;
  const [unit] = UNITS.find(([unit]) => unit <= shortest) ?? [1n];
  const bucket = (shortest + unit - 1n) / unit * unit;
  /** @type {(number | string)[][]} */
  const rows = await call(['TS.RANGE', key, from, to, 'ALIGN', from, 'AGGREGATION', 'avg,min,max,countall', bucket], where(db));
  const points = rows.map(([time, average, min, max]) => ({at: Number(BigInt(time) - from),
    value: Number.isFinite(Number(average)) ? Number(average) : null, min: Number(min), max: Number(max)}));
  const count = rows.reduce((sum, row) => sum + Number(row[4]), 0);
  const title = `${showCount(count)} sample${count === 1 ? '' : 's'}` +
    (count > rows.length ? `, averaged over ${showDuration(bucket)}` : '');
  return count === 0 ? el('p', {class: 'about'}, 'There are no samples in this range.')
    : plot(title, withGaps(points), {span: Number(to - from), ends: [showTime(from), showTime(to)], write: String});
}

/** Returns the form and the chart after the first drawing.
 * @param {Key} about */
async function rangeChart(about) {
  const range = /** @type {HTMLSelectElement} */ (el('select', {}, [...Object.keys(PRESETS), CUSTOM].map((name) => el('option', {}, name))));
  const [from, to] = [0, 1].map(() => /** @type {HTMLInputElement} */ (el('input', {size: 21, spellcheck: 'false', autocomplete: 'off',
    oninput: () => { range.value = CUSTOM; }})));
  const chart = el('div', {class: 'series'});
  let drawings = 0;

  /** @param {number} own */
  const load = async (own) => {
    const length = PRESETS[range.value];
    if (length === undefined) {
      return drawRange(about, readTime(from.value.trim()), readTime(to.value.trim()));
    }
    /** @type {Info} */
    const info = await call(['TS.INFO', about.key], where(about.db));
    const newest = BigInt(info.get('lastTimestamp')), now = BigInt(Date.now());
    const last = length === TIME_END || newest > now ? newest : now;
    const start = length === TIME_END ? BigInt(info.get('firstTimestamp')) : last - length;
    if (own === drawings && range.value !== CUSTOM) {
      [from.value, to.value] = [showTime(start), showTime(last)];
    }
    return drawRange(about, start, last);
  };
  /** @param {Event} [event] */
  const draw = async (event) => {
    event?.preventDefault();
    const own = ++drawings;
    const content = await load(own).catch((refusal) => complaint(refusal.message));
    if (own === drawings) { // otherwise another range has been chosen meanwhile
      chart.replaceChildren(content);
    }
  };
  range.addEventListener('change', draw);
  await draw();
  return [el('form', {class: 'bar', onsubmit: draw}, el('label', {}, 'Range', range), el('label', {}, 'From (UTC)', from),
    el('label', {}, 'To (UTC)', to), el('button', {type: 'submit'}, 'Draw')), chart];
}

/** @param {HTMLElement} place @param {Key} about */
export async function showSeries(place, about) {
  /** @type {Info} */
  const info = await call(['TS.INFO', about.key], where(about.db));
  const retention = BigInt(info.get('retentionTime')), source = info.get('sourceKey');
  const labels = [...info.get('labels')].map((pair) => pair.map((/** @type {string} */ text) => el('span', {class: 'bytes'}, showName(text))));
  const rules = [...info.get('rules')].map(([destination, [bucket, aggregator, alignment]]) =>
    [keyLink(destination, about.db), aggregator.toLowerCase(), showDuration(BigInt(bucket)), String(alignment)]);
  place.append(...info.get('totalSamples') > 0 ? await rangeChart(about) : [],
    table('Series', ['Property', 'Value'], [
      ['Samples', showCount(info.get('totalSamples'))], ['Size', size(info.get('memoryUsage'))],
      ['Retention', retention === 0n ? 'unlimited' : showDuration(retention)],
      ['Duplicate policy', info.get('duplicatePolicy') ?? 'block'],
      ...source === null ? [] : [['Compacted from', keyLink(source, about.db)]]]),
    ...labels.length > 0 ? [table('Labels', ['Label', 'Value'], labels)] : [],
    ...rules.length > 0 ? [table('Compaction rules', ['Destination', 'Aggregator', 'Bucket', 'Alignment'], rules)] : []);
}
