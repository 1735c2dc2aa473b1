// keys.js -- keys by prefix or pattern, a bounded number at a time, and the one that is looked at.

import {readName, readPattern, showName, toBytes} from './bytes.js';
import {call} from './node.js';
import {button, complaint, crumbs, databaseOptions, edit, el, keyAddress, loading, say, showType, TYPE_NAMES} from './parts.js';
import {downShards, listeners, where} from './pulse.js';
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
      ...(search.type === '' ? [] : ['TYPE', search.type])], {...where(search.db), skipShards: search.skipShards});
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
    return el('li', {}, button(showName(key, 120) || '(empty name)', () => open(key),
      {'data-key': keyAddress(key, search.db)}), about);
  });
  if (items.size > 0) {
    describe(items, search.db);
  }
  const more = search.cursor === null ? '' : ' so far';
  const down = search.skipShards;
  return [
    down.length > 0 && complaint(down.length === 1 ? `Shard ${down[0]} is down, so its keys are not listed.`
      : `Shards ${down.join(', ')} are down, so their keys are not listed.`),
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
  const found = el('div', {class: 'found'}, loading());
  const value = el('section', {class: 'value', tabindex: '-1', 'aria-label': 'Value'});
  const kind = el('select', {}, el('option', {value: 'prefix'}, 'Prefix'), el('option', {value: 'pattern'}, 'Pattern'));
  const text = el('input', {type: 'search', spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off'});
  const db = el('select', {}, databaseOptions());
  const type = el('select', {}, el('option', {value: ''}, 'All'),
    Object.entries(TYPE_NAMES).map(([value, name]) => el('option', {value}, name)));
  const frame = el('div', {class: 'split'}, found, value,
    el('p', {class: 'about unchosen'}, 'Choose a key to see its value.'));
  let search = null;
  let chosen = null; // the address of the open key

  /** Marks the chosen key in the list, and returns its button. */
  const mark = () => {
    const buttons = [...found.querySelectorAll('[data-key]')];
    buttons.forEach((item) => item.setAttribute('aria-current', String(item.dataset.key === chosen)));
    return buttons.find((item) => item.dataset.key === chosen);
  };
  const choose = (key) => {
    chosen = key === null ? null : keyAddress(key, db.value);
    history.replaceState(null, '', chosen ?? '#keys');
    frame.classList.toggle('open', key !== null);
    mark();
  };
  const open = async (key) => {
    choose(key);
    const own = chosen;
    await openKey(value, key, Number(db.value), (isDeleted) => {
      if (isDeleted) {
        search.found.delete(key);
      }
      draw();
      const item = mark();
      choose(null);
      item?.focus(); // this scrolls back to the key
    });
    if (own === chosen && value.isConnected) {
      value.focus({preventScroll: true});
      // First as much of the value as fits, then its beginning in any case.
      [value, ...[...value.children].slice(0, 2)].forEach((part) => part.scrollIntoView({block: 'nearest'}));
    }
  };
  const draw = () => {
    found.replaceChildren(search.refusal ? complaint(search.refusal.message) : el('div', {},
      crumbs(search.prefix ?? '', look), list(search, look, open),
      search.cursor !== null && button('Find more', () => findMore(search))));
    mark();
  };
  const findMore = async (own) => {
    own.refusal = await searchOn(own).catch((refusal) => refusal);
    if (own === search) { // otherwise a later search has replaced this one
      draw();
    }
  };
  const restart = (wanted) => {
    search = {...wanted, db: Number(db.value), type: type.value, skipShards: downShards(), cursor: '0',
      found: new Set(), refusal: null};
    findMore(search);
  };
  /** Searches again when a shard has failed or returned, or if the cluster was unavailable. */
  const followShards = () => {
    if (downShards().join() !== search.skipShards.join() || search.refusal?.status === 503) {
      restart(search);
    }
  };
  const describeKind = () => {
    text.placeholder = kind.value === 'pattern' ? 'user:*:name, h?llo, [ab]*' : '';
  };
  const begin = (wanted) => {
    kind.value = wanted.prefix === null ? 'pattern' : 'prefix';
    text.value = wanted.text;
    describeKind();
    restart(wanted);
  };
  const look = (prefix) => begin(byPrefix(prefix));
  kind.addEventListener('change', describeKind);
  db.addEventListener('change', () => {
    choose(null);
    look('');
  });
  type.addEventListener('change', () => begin(search));
  view.append(el('h1', {}, 'Keys'),
    el('form', {class: 'bar', role: 'search', onsubmit: (event) => {
      event.preventDefault();
      begin(kind.value === 'pattern' ? byPattern(text.value) : byPrefix(readName(text.value)));
    }},
    el('label', {}, 'Search by', kind), el('label', {}, 'Search for', text),
    el('label', {}, 'Key type', type), el('label', {}, 'Database', db),
    el('button', {type: 'submit'}, 'Search'), button('New key', () => addKey(Number(db.value), (key) => {
      restart(search);
      open(key);
    }), {class: 'first'})),
    frame);
  const [, linkedDb, linkedKey] = location.hash.match(/^#keys\/(\d|1[0-5])\/(.*)/) ?? [];
  db.value = linkedDb ?? '0';
  look('');
  if (linkedKey !== undefined) {
    open(unescape(toBytes(linkedKey)));
  }
  listeners.add(followShards);
  return () => listeners.delete(followShards);
}
