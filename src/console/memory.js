// memory.js -- where this node's memory goes: by type, by key prefix, and the largest keys.

import {count, counted, showName, size, toUrl} from './bytes.js';
import {get} from './node.js';
import {button, complaint, crumbs, databaseOptions, el, keyLink, share, showType, table} from './parts.js';

const SAMPLES = [10000, 100000, 1000000];
const ANSWER_MS = 60000;

function summary({complete, sampledKeys, totalKeys, keys, bytes}) {
  const basis = complete ? `all ${count(totalKeys)}` : `a sample of ${count(sampledKeys)} of ${count(totalKeys)}`;
  return el('p', {role: 'status'},
    el('strong', {}, keys === 0 ? 'No keys were found.' : `About ${size(bytes)} in ${counted(keys, 'key')}.`),
    totalKeys > 0 && ` This is an estimate from ${basis} keys.`,
    !complete && ' A sample can miss a few very large keys.');
}

function byType({types, bytes}) {
  return table('', ['Type', 'Keys', 'Memory', 'Share'], [...types].sort((a, b) => b.bytes - a.bytes)
    .map((row) => [showType(row.type), count(row.keys), size(row.bytes), share(row.bytes, bytes)]));
}

function byPrefix({prefixes, keys, bytes}, chosen, open) {
  const rows = prefixes.map((row) => {
    const prefix = atob(row.prefix);
    return [prefix === chosen ? '(no further prefix)' : button(showName(prefix, 120), () => open(prefix, row.database), {class: 'link bytes'}),
      String(row.database), count(row.keys), size(row.bytes), share(row.bytes, bytes)];
  });
  const otherKeys = prefixes.reduce((left, row) => left - row.keys, keys);
  const otherBytes = prefixes.reduce((left, row) => left - row.bytes, bytes);
  // Each row is rounded by itself, so a remainder of a few bytes is no prefix.
  if (otherKeys > 0 && otherBytes > prefixes.length) {
    rows.push(['(other prefixes)', '–', count(otherKeys), size(otherBytes), share(otherBytes, bytes)]);
  }
  return table('Choose a prefix to see what is below it.', ['Prefix', 'Database', 'Keys', 'Memory', 'Share'], rows);
}

function largest(report) {
  return table(report.complete ? '' : 'Among the sampled keys.', ['Key', 'Database', 'Type', 'Memory'],
    report.largest.map((row) => [
      row.keyLength ? el('span', {class: 'bytes'}, showName(atob(row.key), 120)) // the node has cut the name
        : keyLink(atob(row.key), row.database),
      String(row.database), showType(row.type), size(row.bytes)]));
}

export function memory(view) {
  const db = el('select', {}, el('option', {value: ''}, 'All'), databaseOptions());
  const samples = el('select', {}, SAMPLES.map((keys) => el('option', {value: keys}, `${count(keys)} keys`)));
  const result = el('div', {});
  let chosen = '';
  let requests = 0;

  const open = (prefix, database) => {
    db.value = database;
    look(prefix);
  };
  const draw = (report) => [summary(report), report.keys > 0 && [
    el('h2', {}, 'By type'), byType(report),
    el('h2', {}, 'By prefix'), byPrefix(report, chosen, open),
    el('h2', {}, 'Largest keys'), largest(report)]];
  const look = async (prefix) => {
    const request = ++requests;
    const query = `encoding=base64&samples=${samples.value}&prefix=${toUrl(prefix)}${db.value && `&db=${db.value}`}`;
    const show = (content) => request === requests && // a later request replaces this one
      result.replaceChildren(el('div', {}, prefix !== '' && crumbs(prefix, look), content));
    chosen = prefix;
    show(el('p', {role: 'status'}, 'Sampling keys …'));
    try {
      show(draw(await get(`memory?${query}`, ANSWER_MS)));
    } catch (refusal) {
      show(complaint(refusal.message));
    }
  };
  [db, samples].forEach((select) => select.addEventListener('change', () => look(chosen)));
  view.append(el('h1', {}, 'Memory on this node'),
    el('div', {class: 'bar'}, el('label', {}, 'Database', db), el('label', {}, 'Sample', samples),
      button('Refresh', () => look(chosen))),
    result);
  look('');
}
