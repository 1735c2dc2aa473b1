// keys.js -- keys by prefix or pattern, a bounded number at a time, and the one that is looked at.

import {readName, readPattern, showName} from './bytes.js';
import {call} from './node.js';
import {button, complaint, crumbs, databaseOptions, edit, el, say, showType, TYPE_NAMES} from './parts.js';
import {where} from './pulse.js';
import {ADD, duration, openKey} from './values.js';

const FOUND_MOST = 200; // at a time
const CALLS_MOST = 20; // each looks at some
const LOOK_AT = 1000;
const TYPES = `local out = {}
for i, key in ipairs(KEYS) do
  out[2 * i - 1] = redis.call('TYPE', key).ok
  out[2 * i] = redis.call('PTTL', key)
end
return out`;

/** A search for the keys that begin with these bytes. */
function byPrefix(prefix) {
  return {prefix, pattern: prefix.replace(/[*?[\]\\]/g, '\\$&') + '*', text: showName(prefix, Infinity)};
}

/** A search for the keys that match a pattern as it was typed. They are not grouped. */
function byPattern(text) {
  return {prefix: null, pattern: readPattern(text) || '*', text};
}

/** Searches on into search.found until there are some more. */
async function searchOn(search) {
  const wanted = search.found.size + FOUND_MOST;
  for (let i = 0; i < CALLS_MOST && search.cursor !== null && search.found.size < wanted; i++) {
    const [cursor, keys] = await call(['SCAN', search.cursor, 'MATCH', search.pattern, 'COUNT', LOOK_AT,
      ...(search.type === '' ? [] : ['TYPE', search.type])], where(search.db));
    keys.forEach((key) => search.found.add(key));
    search.cursor = cursor === '0' ? null : cursor;
  }
}

/** What the keys go on with up to the next colon, with how many there are; and those without one. */
function branch(search) {
  const groups = new Map();
  const leaves = [];
  for (const key of search.found) {
    const colon = search.prefix === null ? -1 : key.indexOf(':', search.prefix.length);
    if (colon < 0 || colon === key.length - 1) {
      leaves.push(key);
    } else {
      const group = key.slice(0, colon + 1);
      groups.set(group, (groups.get(group) ?? 0) + 1);
    }
  }
  return {groups: [...groups].sort(([a], [b]) => a < b ? -1 : 1), leaves: leaves.sort()};
}

/** Writes type and time to live behind the keys shown; a user who may not run scripts sees none. */
async function describe(items, db) {
  try {
    const told = await call(['EVAL_RO', TYPES, items.size, ...items.keys()], where(db));
    [...items.values()].forEach((place, i) => {
      const left = told[2 * i + 1];
      place.textContent = showType(told[2 * i]) + (left >= 0 ? `, ${duration(left)} left` : '');
    });
  } catch (refusal) {
    // Shards copy only so much for one script. After other errors, a key tells more when it is opened.
    if (items.size > 1 && refusal.message.startsWith('CROSSSLOT')) {
      const all = [...items];
      await describe(new Map(all.slice(0, all.length / 2)), db);
      await describe(new Map(all.slice(all.length / 2)), db);
    }
  }
}

function list(search, look, open) {
  const {groups, leaves} = branch(search);
  const items = new Map();
  const rows = leaves.slice(0, FOUND_MOST * 5).map((key) => {
    const about = el('span', {class: 'about'});
    if (items.size < FOUND_MOST) {
      items.set(key, about);
    }
    return el('li', {}, button(showName(key, 120) || '(empty name)', () => open(key)), about);
  });
  if (items.size > 0) {
    describe(items, search.db);
  }
  const more = search.cursor === null ? '' : ' so far';
  return [
    el('p', {role: 'status'}, search.found.size === 0 && search.cursor === null ? 'No matching keys.'
      : `${search.found.size} ${search.found.size === 1 ? 'key' : 'keys'}${more}`),
    el('ul', {class: 'keys'}, groups.map(([group, count]) => el('li', {},
      button(showName(group, 120), () => look(group), {class: 'group'}),
      el('span', {class: 'about'}, `${count} ${count === 1 ? 'key' : 'keys'}${more}`))), rows),
  ];
}

function addKey(db, open) {
  edit('New key', [
    {name: 'key', label: 'Key'}, {name: 'type', label: 'Type', options: Object.keys(ADD)},
    {name: 'name', label: 'Field or score, if the type has one'},
    {name: 'value', label: 'Value', isArea: true},
  ], 'Create', async ({key, type, name, value}) => {
    if (await call(['EXISTS', key], {db}) !== 0) {
      throw new Error('This key already exists. Open it to change it.');
    }
    await call(ADD[type](key, name, value), {db});
    say('Created.');
    open(key);
  });
}

export function keys(view) {
  const found = el('div', {class: 'found'}), value = el('section', {class: 'value', tabindex: '-1', 'aria-label': 'Value'});
  const kind = el('select', {}, el('option', {value: 'prefix'}, 'Prefix'), el('option', {value: 'pattern'}, 'Pattern'));
  const text = el('input', {type: 'search', spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off'});
  const db = el('select', {}, databaseOptions());
  const type = el('select', {}, el('option', {value: ''}, 'All'),
    Object.entries(TYPE_NAMES).map(([value, name]) => el('option', {value}, name)));
  const frame = el('div', {class: 'split'}, found, value);
  let search = null;

  const open = async (key) => {
    frame.classList.add('open');
    await openKey(value, key, Number(db.value), () => {
      frame.classList.remove('open');
      begin(search);
    });
    value.focus();
  };
  const goOn = async (own) => {
    try {
      await searchOn(own);
    } catch (refusal) {
      found.replaceChildren(complaint(refusal.message));
      return;
    }
    if (own === search) { // else somebody has asked for something else meanwhile
      found.replaceChildren(crumbs(own.prefix ?? '', look), ...list(own, look, open),
        ...(own.cursor === null ? [] : [button('Find more', () => goOn(own))]));
    }
  };
  const describeKind = () => {
    text.placeholder = kind.value === 'pattern' ? 'user:*:name, h?llo, [ab]*' : '';
  };
  const begin = (wanted) => {
    search = {...wanted, db: Number(db.value), type: type.value, cursor: '0', found: new Set()};
    kind.value = wanted.prefix === null ? 'pattern' : 'prefix';
    text.value = wanted.text;
    describeKind();
    return goOn(search);
  };
  const look = (prefix) => begin(byPrefix(prefix));
  kind.addEventListener('change', describeKind);
  db.addEventListener('change', () => look(''));
  type.addEventListener('change', () => begin(search));
  view.append(el('h1', {}, 'Keys'),
    el('form', {class: 'bar', role: 'search', onsubmit: (event) => {
      event.preventDefault();
      begin(kind.value === 'pattern' ? byPattern(text.value) : byPrefix(readName(text.value)));
    }},
    el('label', {}, 'Search by', kind), el('label', {}, 'Search for', text),
    el('label', {}, 'Key type', type), el('label', {}, 'Database', db),
    el('button', {type: 'submit'}, 'Search'), button('New key', () => addKey(Number(db.value), open), {class: 'first'})),
    frame);
  look('');
}
