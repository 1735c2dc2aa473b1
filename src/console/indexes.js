// indexes.js -- the search indexes with the progress of their builds, and a form to query them.

import {show, showName, size, toBytes, toText} from './bytes.js';
import {call} from './node.js';
import {button, complaint, el, keyLink, loading, table} from './parts.js';
import {listeners} from './pulse.js';

const PAGE = 10;
const INDEXES_SHOWN = 100;
const COLUMNS_SHOWN = 50;
const CELL_BYTES = 120;
const EXAMPLE = 'FT.CREATE books PREFIX 1 book: SCHEMA title TEXT year NUMERIC';

const count = (number) => Number(number).toLocaleString('en');
const bytes = (text) => el('span', {class: 'bytes'}, text);

function state(info) {
  const percent = Math.floor(100 * info.get('percent_indexed'));
  if (info.get('indexing')) {
    return el('span', {class: 'share'}, el('progress', {max: 100, value: percent, 'aria-hidden': 'true'}),
      `Building, ${percent} %`);
  }
  const unlinked = info.get('unlinked_vectors');
  return unlinked > 0 ? `Ready, ${count(unlinked)} vectors to link` : 'Ready';
}

function failures(info) {
  const errors = info.get('Index Errors');
  const total = errors.get('indexing failures');
  return total === 0 ? '0' : el('details', {}, el('summary', {}, count(total)),
    bytes(`${showName(errors.get('last indexing error key'))}: ${show(errors.get('last indexing error'))}`));
}

/** info is the reply of FT.INFO, or its refusal. */
function describe(name, info) {
  if (info instanceof Error) {
    return [bytes(showName(name)), '–', '–', '–', '–', '–', info.message];
  }
  const definition = info.get('index_definition');
  const prefixes = definition.get('prefixes').map((prefix) => `${showName(prefix, 40)}*`).join(', ');
  const fields = info.get('attributes').map((field) => `${showName(field.get('attribute'), 40)} ${field.get('type')}`);
  return [bytes(showName(name)), bytes(`${prefixes} (${definition.get('key_type')})`), bytes(fields.join(', ')),
    count(info.get('num_docs')), failures(info), size(Math.round(info.get('total_index_memory_sz_mb') * 2 ** 20)), state(info)];
}

function isJsonObject(json = '') {
  try {
    return json.startsWith('{"') && Boolean(JSON.parse(toText(json)));
  } catch {
    return false;
  }
}

/** The members of a JSON object as [name, value] in bytes. Values other than strings keep their
 * text, because JSON.parse would round numbers and reorder members. */
function membersOf(json) {
  const unquote = (text) => text[0] === '"' ? toBytes(JSON.parse(toText(text))) : text;
  const parts = [];
  let depth = 0, from = 1;
  for (const {0: token, index} of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g)) {
    if (depth === 1 && ',:}'.includes(token)) {
      parts.push(json.slice(from, index));
      from = index + 1;
    }
    depth += '{['.includes(token) ? 1 : '}]'.includes(token) ? -1 : 0;
  }
  return parts.flatMap((part, i) => i % 2 === 0 ? [] : [[unquote(parts[i - 1]), unquote(part)]]);
}

/** A result's values by name. An index over JSON returns the whole document as the field "$". */
function fieldsOf(result) {
  const fields = new Map(result.get('extra_attributes'));
  return fields.size === 1 && isJsonObject(fields.get('$')) ? new Map(membersOf(fields.get('$'))) : fields;
}

function cell(value) {
  if (value === undefined || value === null) {
    return el('span', {class: 'about'}, '–');
  }
  return value.includes('\0') || toText(value) === null ? el('span', {class: 'about'}, `binary, ${size(value.length)}`)
    : el('span', {class: value.length > 30 && 'long'}, show(value, CELL_BYTES));
}

function results(reply, offset, turn) {
  const total = reply.get('total_results');
  const found = reply.get('results');
  const fields = found.map(fieldsOf);
  const names = [...new Set(fields.flatMap((values) => [...values.keys()]))];
  const columns = names.slice(0, COLUMNS_SHOWN);
  const rows = found.map((result, i) => [keyLink(result.get('id')), Number(result.get('score')).toPrecision(3),
    ...columns.map((name) => cell(fields[i].get(name)))]);
  return el('div', {},
    el('p', {role: 'status'}, total === 1 ? '1 document matches.' : `${count(total)} documents match.`,
      total > PAGE && ` Showing ${count(offset + 1)} to ${count(offset + rows.length)}.`,
      names.length > COLUMNS_SHOWN && ` The table has the first ${COLUMNS_SHOWN} of ${count(names.length)} fields.`),
    rows.length > 0 && el('div', {class: 'results', tabindex: '0', role: 'group', 'aria-label': 'Results'},
      table('', ['Key', 'Score', ...columns.map((name) => showName(name, 40))], rows)),
    total > PAGE && el('p', {class: 'bar'}, button('Previous', () => turn(offset - PAGE), {disabled: offset === 0}),
      button('Next', () => turn(offset + PAGE), {disabled: offset + PAGE >= total})));
}

/** The last query, as {name, text, offset}. It runs again when the user returns from a key. */
let last = null;

/** The form, and a function that gives it the names of the indexes. */
function queryForm() {
  const index = el('select', {});
  const query = el('input', {placeholder: '*', spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off'});
  const outcome = el('div', {});
  let names = [];
  let requests = 0;
  const run = async (asked) => {
    const request = ++requests;
    const {name, text, offset} = last = asked;
    const content = await call(['FT.SEARCH', name, toBytes(text.trim() || '*'), 'WITHSCORES', 'DIALECT', 2, 'LIMIT', offset, PAGE])
      .then((reply) => results(reply, offset, (next) => run({name, text, offset: next})), (refusal) => complaint(refusal.message));
    if (request === requests) { // a later request replaces this one
      outcome.replaceChildren(content);
    }
  };
  const submit = (event) => {
    event.preventDefault();
    run({name: names[index.selectedIndex], text: query.value, offset: 0});
  };
  const form = el('div', {hidden: true}, el('h2', {}, 'Run a query'),
    el('form', {class: 'bar', onsubmit: submit}, el('label', {}, 'Index', index), el('label', {class: 'wide'}, 'Query', query),
      el('button', {type: 'submit', class: 'first'}, 'Search')), outcome);
  const offer = (current) => {
    if (JSON.stringify(current) !== JSON.stringify(names)) {
      const chosen = names[index.selectedIndex] ?? last?.name;
      names = current;
      index.replaceChildren(...names.map((name) => el('option', {selected: name === chosen}, showName(name, 60))));
      form.hidden = names.length === 0;
      if (requests === 0 && names.includes(last?.name)) {
        query.value = last.text;
        run(last);
      }
    }
  };
  return [form, offer];
}

async function overview(names) {
  if (names.length === 0) {
    return el('p', {}, 'There are no indexes. Create one in the Commands view: ', el('code', {}, EXAMPLE));
  }
  const rows = [];
  for (const name of names.slice(0, INDEXES_SHOWN)) {
    rows.push(describe(name, await call(['FT.INFO', name]).catch((refusal) => refusal)));
  }
  return table(names.length > INDEXES_SHOWN ? `The first ${INDEXES_SHOWN} of ${count(names.length)} indexes` : '',
    ['Index', 'Keys', 'Fields', 'Documents', 'Failures', 'Memory', 'State'], rows);
}

export function indexes(view) {
  const list = el('div', {}, loading());
  const [form, offer] = queryForm();
  let isAsking = false;
  const refresh = async () => {
    if (isAsking) {
      return;
    }
    isAsking = true;
    let content;
    try {
      const names = await call(['FT._LIST']);
      offer(names);
      content = await overview(names);
    } catch (refusal) {
      content = complaint(refusal.message.startsWith('ERR unknown command')
        ? 'Search is off in this cluster. The option json-and-search turns it on.' : refusal.message);
    }
    if (content.textContent !== list.textContent) { // otherwise an open detail would close
      list.replaceChildren(content);
    }
    isAsking = false;
  };
  view.append(el('h1', {}, 'Indexes'), list, form);
  listeners.add(refresh);
  refresh();
  return () => listeners.delete(refresh);
}
