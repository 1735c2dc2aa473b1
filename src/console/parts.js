// parts.js -- what all views are made of. Text of users only ever becomes text.

import {escapeBytes, isPlain, reveal, showName, toBytes, toText, toUrl, unescapeBytes} from './bytes.js';

const DATABASES = 16;

/** The types of modules, by the name that TYPE returns: what people call each, and the command that describes a value. */
export const MODULE_TYPES = {
  'ReJSON-RL': {name: 'JSON'},
  'MBbloom--': {name: 'Bloom filter', info: 'BF.INFO'},
  'MBbloomCF': {name: 'cuckoo filter', info: 'CF.INFO'},
  'CMSk-TYPE': {name: 'count-min sketch', info: 'CMS.INFO'},
  'TopK-TYPE': {name: 'top-k', info: 'TOPK.INFO'},
  'TDIS-TYPE': {name: 't-digest', info: 'TDIGEST.INFO'},
  'trietype0': {name: 'suggestions'},
  'TSDB-TYPE': {name: 'time series'},
};

/** What people call each type, by the name that TYPE returns. */
export const TYPE_NAMES = {
  'string': 'string', 'hash': 'hash', 'list': 'list', 'set': 'set', 'zset': 'zset', 'stream': 'stream',
  ...Object.fromEntries(Object.entries(MODULE_TYPES).map(([type, {name}]) => [type, name])),
};
export const showType = (type) => TYPE_NAMES[type] ?? type;

/** An element with attributes; those that begin with "on" are listeners. Children are elements, or
 * text, whose invisible characters are revealed; null, undefined and false are left out. */
export function el(name, attributes = {}, ...children) {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) {
      element.addEventListener(key.slice(2), value);
    } else if (value === true) {
      element.setAttribute(key, '');
    } else if (value !== false && value !== null && value !== undefined) {
      element.setAttribute(key, value);
    }
  }
  element.append(...children.flat(Infinity).filter((child) => (child ?? false) !== false)
    .map((child) => typeof child === 'string' ? reveal(child) : child));
  return element;
}

export function button(text, act, attributes = {}) {
  return el('button', {type: 'button', onclick: act, ...attributes}, text);
}

/** A table that becomes a list of cards where there is no room. rows: arrays of cells. */
export function table(caption, columns, rows) {
  return el('table', {},
    caption !== '' && el('caption', {}, caption),
    el('thead', {}, el('tr', {}, columns.map((column) => el('th', {scope: 'col'}, column)))),
    el('tbody', {}, rows.map((cells) => el('tr', {}, cells.map((cell, i) =>
      el('td', {'data-column': columns[i]}, cell))))));
}

/** A bar with the percentage that a part has of the total. */
export function share(part, total) {
  const percent = 100 * part / total;
  return el('span', {class: 'share'}, el('meter', {max: total, value: part, 'aria-hidden': 'true'}),
    percent < 1 ? '< 1 %' : `${Math.round(percent)} %`);
}

export function searchField(placeholder) {
  return el('input', {type: 'search', placeholder, spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off'});
}

/** A button for all keys, and one for each part of a prefix. A click calls look with that prefix. */
export function crumbs(prefix, look) {
  const parts = prefix.split(/(?<=:)/).filter((part) => part.endsWith(':'));
  return el('p', {class: 'crumbs'}, button('All keys', () => look('')), parts.map((part, i) =>
    button(showName(part), () => look(parts.slice(0, i + 1).join('')))));
}

/** The address of a key in the Keys view. */
export function keyAddress(key, db = 0) {
  return `#keys/${db}/${toUrl(key)}`;
}

export function keyLink(key, db) {
  return el('a', {class: 'bytes', href: keyAddress(key, db)}, showName(key, 120) || '(empty name)');
}

export function databaseOptions() {
  return Array.from({length: DATABASES}, (_, i) => el('option', {value: i}, i));
}

/** Tells what was done, to those who listen, too. */
export function say(text) {
  const said = document.getElementById('said');
  said.textContent = text;
  said.classList.add('shown');
  clearTimeout(say.timer);
  say.timer = setTimeout(() => {
    said.classList.remove('shown');
    said.textContent = '';
  }, 6000);
}

export function loading() {
  return el('p', {class: 'about'}, 'Loading …');
}

export function complaint(text) {
  return el('p', {class: 'complaint', role: 'alert'}, text);
}

/** For a WRONGSHARD error, a link to this view on the key's shard. Otherwise there are no elements. */
export function linkToOwner({shard, owner}) {
  // The page has HTTPS and the node has not if a proxy adds it; see consoleOf in pulse.js.
  return !owner ? [] : [el('p', {}, el('a', {href: `${owner.replace(/^http:/, location.protocol)}/${location.hash}`},
    `Open the console of shard ${shard}`))];
}

/** Opens a dialog and waits for its end; act does what it is for, and what it throws is shown in it.
 * Resolves to what act returns; null: the user thought better of it. */
export function openDialog(title, content, verb, act, attributes = {}) {
  const {promise, resolve} = withResolvers();
  const wrong = el('div', {});
  const yes = el('button', {type: 'submit', class: attributes.class ?? 'first'}, verb);
  const form = el('form', {}, el('h2', {}, title), content, wrong,
    el('p', {class: 'buttons'}, yes, button('Cancel', () => dialog.close())));
  const dialog = el('dialog', {'aria-label': title}, form);
  let result = null;
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    yes.disabled = true;
    wrong.replaceChildren();
    try {
      result = await act(form) ?? true;
      dialog.close();
    } catch (error) {
      wrong.replaceChildren(complaint(error.message), ...linkToOwner(error));
    }
    yes.disabled = false;
  });
  dialog.addEventListener('close', () => {
    dialog.remove();
    resolve(result);
  });
  document.body.append(dialog);
  dialog.showModal();
  return promise;
}

function withResolvers() {
  let resolve;
  const promise = new Promise((settle) => {
    resolve = settle;
  });
  return {promise, resolve};
}

export function confirmFirst(title, text, verb, act) {
  return openDialog(title, el('p', {}, text), verb, act, {class: 'danger'});
}

/** A dialog with fields {name, label, value (bytes), isArea, isJson, isFixed, options}; act is given
 * their contents, as bytes by name. JSON has its own escapes, so the dialog offers none for it. */
export function edit(title, fields, verb, act) {
  const inputs = fields.map((field) => makeInput(field));
  const mustEscape = fields.some((field) => !field.options &&
    !isPlain(toText(field.value ?? ''), field.isArea));
  const escapes = el('input', {type: 'checkbox', checked: mustEscape, disabled: mustEscape});
  const write = (bytes) => escapes.checked ? escapeBytes(bytes) : toText(bytes) ?? '';
  const read = (input) => input.tagName !== 'SELECT' && isEscaped
    ? unescapeBytes(input.value) : toBytes(input.value);
  let isEscaped = mustEscape;
  fields.forEach((field, i) => {
    inputs[i].value = field.options ? field.value ?? field.options[0] : write(field.value ?? '');
    if (field.isJson) {
      inputs[i].setSelectionRange(0, 0); // otherwise the focus scrolls to the end
    }
  });
  escapes.addEventListener('change', () => {
    const held = inputs.map(read);
    isEscaped = escapes.checked;
    inputs.forEach((input, i) => {
      input.value = fields[i].options ? input.value : write(held[i]);
    });
  });
  const content = [
    fields.map((field, i) => el('label', {}, field.label, inputs[i])),
    fields.some((field) => !field.options && !field.isNumber && !field.isJson) &&
      el('label', {class: 'check'}, escapes, 'Interpret backslash escapes: \\n, \\x00, \\\\'),
  ];
  return openDialog(title, content, verb, () => act(Object.fromEntries(
    fields.map((field, i) => [field.name, read(inputs[i])]))));
}

function makeInput({name, isArea, isJson, isFixed, isNumber, options}) {
  if (options) {
    return el('select', {name}, options.map((option) => el('option', {}, option)));
  }
  return isArea ? el('textarea', {name, rows: 8, class: isJson && 'document', spellcheck: 'false', autocapitalize: 'off'})
    : el('input', {name, readonly: isFixed, spellcheck: 'false', autocomplete: 'off',
      autocapitalize: 'off', inputmode: isNumber ? 'decimal' : null});
}
