// keys.js -- keys by prefix or pattern, a bounded number at a time, and the one that is looked at.

import {counted, showName, toBytes} from './bytes.js';
import {deleteMatching, scanKeys} from './deletion.js';
import {FactCells} from './facts.js';
import {call} from './node.js';
import {button, complaint, crumbs, databaseOptions, edit, el, keyAddress, loading, say, searchField, TYPE_NAMES} from './parts.js';
import {byPrefix, readLiteral, readQuery} from './pattern.js';
import {describeDown, downShards, listeners} from './pulse.js';
import {openKey} from './values.js';
import {ADD} from './writes.js';

const FOUND_MOST = 200; // at a time
const LISTED_MOST = 1000; // at a time
const DRAW_EVERY_MS = 500;

/** Adds keys to search.found until it has another page, the scan ends, or search.isRunning is cleared.
 * A slow search calls draw when it has news. */
async function searchOn(search, draw) {
  const wanted = search.found.size + FOUND_MOST;
  let drawn = -1;
  const timer = setInterval(() => {
    if (drawn !== search.found.size) {
      drawn = search.found.size;
      draw();
    }
  }, DRAW_EVERY_MS);
  try {
    while (search.isRunning && search.cursor !== null && search.found.size < wanted) {
      const [cursor, keys] = await scanKeys(search, search.cursor);
      keys.forEach((key) => search.found.add(key));
      search.cursor = cursor;
    }
  } finally {
    clearInterval(timer);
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

function list(search, look, open) {
  const {groups, leaves} = branch(search);
  const rows = leaves.slice(0, search.listed).map((key) => el('li', {},
    button(showName(key, 120) || '(empty name)', () => open(key), {'data-key': keyAddress(key, search.db)}),
    search.facts.cellOf(key)));
  const more = search.cursor === null ? '' : ' so far';
  const isEmpty = search.found.size === 0 && search.cursor === null;
  return [
    search.skipShards.length > 0 && complaint(describeDown(search.skipShards, 'not listed')),
    el('p', {role: 'status'}, isEmpty ? 'No matching keys.' : counted(search.found.size, 'key') + more),
    search.prefix === null && (isEmpty || /[?[]/.test(search.text)) &&
      el('p', {}, button('Take * ? [ literally', () => look(readLiteral(search.text)), {class: 'link'})),
    el('ul', {class: 'keys'}, groups.map(([group, count]) => el('li', {},
      button(showName(group, 120), () => look(group), {class: 'group'}),
      el('span', {class: 'about'}, counted(count, 'key') + more))), rows),
    search.isRunning ? el('p', {class: 'bar'}, 'Searching …', button('Stop searching', () => { search.isRunning = false; }))
      : (search.cursor !== null || leaves.length > rows.length) && button('Find more', search.findMore),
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
  const text = searchField('user: or user:*:name');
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
    // A late reply or a closing dialog can lead here after the user has chosen another view.
    if (frame.isConnected && location.hash.startsWith('#keys')) {
      history.replaceState(null, '', chosen ?? '#keys');
    }
    frame.classList.toggle('open', key !== null);
    mark();
  };
  const open = async (key) => {
    choose(key);
    const own = chosen;
    await openKey(value, key, Number(db.value), {
      onChange: () => search.facts.load([key]),
      onRename: (name) => {
        restart(search);
        open(name);
      },
      onClose: (isDeleted) => {
        if (isDeleted) {
          search.found.delete(key);
        }
        draw();
        const item = mark();
        choose(null);
        item?.focus(); // this scrolls back to the key
      },
    });
    if (own === chosen && value.isConnected) {
      value.focus({preventScroll: true});
      // First as much of the value as fits, then its beginning in any case.
      [value, ...[...value.children].slice(0, 2)].forEach((part) => part.scrollIntoView({block: 'nearest'}));
    }
  };
  const draw = () => {
    found.replaceChildren(search.refusal ? complaint(search.refusal.message) : el('div', {},
      crumbs(search.prefix ?? '', look), list(search, look, open)));
    mark();
  };
  const findMore = async (own) => {
    const drawOwn = () => own === search && draw(); // A later search may have replaced this one.
    if (!own.isRunning) {
      own.isRunning = true;
      own.listed += LISTED_MOST;
      own.refusal = await searchOn(own, drawOwn).catch((refusal) => refusal);
      own.isRunning = false;
      drawOwn();
    }
  };
  const restart = (query) => {
    if (search !== null) {
      search.isRunning = false;
    }
    const own = search = {...query, db: Number(db.value), type: type.value, skipShards: downShards(), cursor: '0',
      found: new Set(), listed: 0, facts: new FactCells(Number(db.value)), refusal: null, isRunning: false,
      findMore: () => findMore(own)};
    findMore(own);
  };
  /** Searches again when a shard has failed or returned, or if the cluster was unavailable. */
  const followShards = () => {
    if (downShards().join() !== search.skipShards.join() || search.refusal?.status === 503) {
      restart(search);
    }
  };
  const look = (prefix) => {
    const query = byPrefix(prefix);
    text.value = query.text;
    restart(query);
  };
  const searchTyped = () => restart(readQuery(text.value));
  const deleteTyped = async () => {
    searchTyped(); // The field may have changed since the last search.
    await deleteMatching(search);
    if (view.contains(frame)) {
      choose(null);
      restart(search);
    }
  };
  db.addEventListener('change', () => {
    choose(null);
    searchTyped();
  });
  type.addEventListener('change', searchTyped);
  view.append(el('h1', {}, 'Keys'),
    el('form', {class: 'bar', role: 'search', onsubmit: (event) => {
      event.preventDefault();
      searchTyped();
    }},
    el('label', {class: 'wide'}, 'Prefix or pattern', text),
    el('label', {}, 'Key type', type), el('label', {}, 'Database', db),
    el('button', {type: 'submit'}, 'Search'), button('New key', () => addKey(Number(db.value), (key) => {
      restart(search);
      open(key);
    }), {class: 'first'}), button('Delete matching keys', deleteTyped, {class: 'danger'})),
    frame);
  const [, linkedDb, linkedKey] = location.hash.match(/^#keys\/(\d|1[0-5])\/(.*)/) ?? [];
  db.value = linkedDb ?? '0';
  look('');
  if (linkedKey !== undefined) {
    open(unescape(toBytes(linkedKey)));
  }
  listeners.add(followShards);
  return () => {
    search.isRunning = false;
    listeners.delete(followShards);
  };
}
