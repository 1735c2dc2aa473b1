// values.js -- one key: its value, its name and its TTL, and how to change them.

import {dump, duration, isText, revealJson, show, showName, size, toBytes, toText} from './bytes.js';
import {showCollection} from './collection.js';
import {showDocument} from './document.js';
import {call} from './node.js';
import {button, complaint, confirmFirst, edit, el, linkToOwner, loading, MODULE_TYPES, say, showType, table} from './parts.js';
import {where} from './pulse.js';
import {showSeries} from './series.js';
import {showStream} from './stream.js';
import {changeIfSame} from './writes.js';

const SHOWN_BYTES = 256 * 1024;
const RENAME_MS = 60000; // Another shard may have to receive a large value.
const GONE = 'This key no longer exists.';

/* ---- Strings ---- */

const VIEWERS = {
  Text: (bytes) => show(bytes, SHOWN_BYTES),
  JSON: (bytes) => revealJson(JSON.stringify(JSON.parse(toText(bytes)), null, 2)),
  Bytes: (bytes) => dump(bytes.slice(0, SHOWN_BYTES / 16)),
};

function canRead(viewer, bytes) {
  try {
    // What JavaScript would round is not shown as JSON: it would be another number.
    return viewer !== 'JSON' || (/^\s*[[{]/.test(bytes) && !/\d{16}/.test(bytes) && VIEWERS.JSON(bytes) !== '');
  } catch {
    return false;
  }
}

async function showString(place, {key, db, again}) {
  const length = await call(['STRLEN', key], where(db));
  const bytes = await call(['GETRANGE', key, 0, SHOWN_BYTES - 1], where(db));
  const text = el('pre', {tabindex: '0', 'aria-label': 'Value'});
  const names = Object.keys(VIEWERS).filter((name) => canRead(name, bytes));
  const viewer = el('select', {}, names.map((name) => el('option', {}, name)));
  const draw = () => {
    text.textContent = VIEWERS[viewer.value](bytes);
  };
  viewer.value = names.includes('JSON') ? 'JSON' : isText(bytes) ? 'Text' : 'Bytes';
  viewer.addEventListener('change', draw);
  draw();
  const isWhole = length === bytes.length;
  place.append(el('p', {class: 'bar'}, el('label', {class: 'check'}, 'Show as', viewer),
    isWhole && button('Edit', () => edit('Value', [{name: 'value', label: 'Value', value: bytes, isArea: true}], 'Save',
      async ({value}) => {
        await changeIfSame(key, ['GET'], bytes, ['SET', value, 'KEEPTTL'], db);
        say('Saved.');
      }).then(again))),
  text, el('p', {class: 'about'}, isWhole ? size(length)
    : `Showing the first ${size(bytes.length)} of ${size(length)}. The value is too large to edit here.`));
}

/* ---- Documents ---- */

// The node formats the text, because JavaScript would round numbers and reorder members.
const FORMATTED = ['INDENT', '  ', 'NEWLINE', '\n', 'SPACE', ' ', '.'];

/** Loads the whole document for the editor, because the tree has only parts of it. */
async function editDocument({key, db, again}) {
  const bytes = await call(['JSON.DEBUG', 'MEMORY', key], where(db));
  if (bytes > SHOWN_BYTES) {
    throw new Error(`This document has ${size(bytes)}, and the editor takes up to ${size(SHOWN_BYTES)}. ` +
      'Change its parts with JSON.SET in the Commands view.');
  }
  const before = await call(['JSON.GET', key, ...FORMATTED], where(db));
  if (before === null) {
    throw new Error(GONE);
  }
  await edit(`Edit ${showName(key, 60)}`, [
    {name: 'value', label: 'JSON', value: toBytes(revealJson(toText(before))), isArea: true, isJson: true},
  ], 'Save', async ({value}) => {
    await changeIfSame(key, ['JSON.GET', ...FORMATTED], before, ['JSON.SET', '$', value], db);
    say('Saved.');
  });
  again();
}

function showEditableDocument(place, about) {
  const problem = el('div', {});
  const start = button('Edit', async () => {
    start.disabled = true; // a double click must not open two editors
    await editDocument(about).catch((refusal) => problem.replaceChildren(complaint(refusal.message)));
    start.disabled = false;
  });
  place.append(el('p', {class: 'bar'}, start), problem);
  return showDocument(place, about);
}

/* ---- Sketches ---- */

async function showSketch(place, {key, type, db}) {
  const command = MODULE_TYPES[type].info;
  const info = await call([command, key], where(db));
  place.append(table(command, ['Property', 'Value'], [...info].map(([name, value]) => [name, String(value ?? 'none')])));
}

async function showSuggestions(place, {key, db}) {
  const count = await call(['FT.SUGLEN', key], where(db));
  place.append(table('FT.SUGLEN', ['Property', 'Value'], [['Suggestions', String(count)]]));
}

/* ---- The key ---- */

const SHOW = {'string': showString, 'stream': showStream, 'ReJSON-RL': showEditableDocument,
  'trietype0': showSuggestions, 'TSDB-TYPE': showSeries};

function changeLife({key, db, again}, left) {
  edit('Time to live', [{
    name: 'seconds', label: 'Seconds (leave empty for no expiry)', isNumber: true,
    value: left < 0 ? '' : String(Math.ceil(left / 1000)),
  }], 'Save', async ({seconds}) => {
    if (seconds !== '' && !(Number(seconds) > 0)) {
      throw new Error('Enter a number above 0, or leave the field empty.');
    }
    await call(seconds === '' ? ['PERSIST', key] : ['PEXPIRE', key, Math.ceil(seconds * 1000)], {db});
    say('Saved.');
  }).then((isDone) => isDone && again());
}

/** RENAMENX keeps the TTL, and is atomic across shards too. */
function rename({key, db}, onRename) {
  edit('Rename the key', [{name: 'name', label: 'New name', value: key}], 'Rename', async ({name}) => {
    if (name === key || name === '') {
      throw new Error(name === key ? 'The key already has this name.' : 'Enter a name.');
    }
    if (await call(['RENAMENX', key, name], {db, milliseconds: RENAME_MS}) !== 1) {
      throw new Error('Another key has this name, so nothing was changed. Choose another name, or delete that key first.');
    }
    say('Renamed.');
    return {name};
  }).then((result) => result && onRename(result.name));
}

function remove({key, db}, onClose) {
  confirmFirst(`Delete ${showName(key, 60)}?`, 'The key and its value will be deleted. This cannot be undone.', 'Delete', async () => {
    await call(['UNLINK', key], {db});
    say('Deleted.');
  }).then((isDone) => isDone && onClose(true));
}

let opened = 0;

/** Shows a key in place. events has onChange, onRename with the new name, and onClose, which gets true if the
 * key was deleted. A reload passes the user's choices in kept, and shows the former content until it is done. */
export async function openKey(place, key, db, events, kept = null) {
  const own = ++opened;
  const body = el('div', {});
  const draw = (content) => place.replaceChildren(button('Back to keys', () => events.onClose(false), {class: 'back'}),
    el('h2', {class: 'bytes'}, showName(key, 200) || '(empty name)'), content);
  if (kept === null) {
    draw(loading());
  }
  try {
    const type = await call(['TYPE', key], where(db));
    if (type === 'none') {
      throw new Error(GONE);
    }
    const left = await call(['PTTL', key], where(db));
    const about = {key, type, db, kept: kept ?? {}, again: () => {
      events.onChange();
      openKey(place, key, db, events, about.kept);
    }};
    const life = left < 0 ? 'no expiry' : `${duration(left)} left as of ${new Date().toLocaleTimeString()}`;
    body.append(el('p', {class: 'bar'}, el('span', {}, `${showType(type)}, ${life}`),
      el('span', {class: 'buttons'}, button('Time to live', () => changeLife(about, left)),
        button('Rename', () => rename(about, events.onRename)),
        button('Delete key', () => remove(about, events.onClose), {class: 'danger'}))));
    await (SHOW[type] ?? (type in MODULE_TYPES ? showSketch : showCollection))(body, about);
  } catch (refusal) {
    body.append(complaint(refusal.message), ...linkToOwner(refusal));
  }
  if (own === opened) { // otherwise another key has been chosen meanwhile
    draw(body);
  }
}
