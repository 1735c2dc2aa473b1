// command.js -- a command line, with what each command does and takes.

import {isText, showName, toBytes, toText, unescapeBytes} from './bytes.js';
import {call, Refusal} from './node.js';
import {confirmFirst, el, linkToOwner} from './parts.js';

/** They hit everybody, and cannot be taken back. */
const GRAVE = ['flushall', 'flushdb', 'swapdb', 'shutdown', 'debug', 'script flush', 'function flush', 'ft.dropindex', 'ft.drop'];
const SHOWN_LINES = 2000;
const KEPT_ANSWERS = 50;
const lines = []; // typed so far; they last as long as the page

/** The words of a line, as bytes: blanks part them, "..." knows \n and \x00, '...' nothing. */
function split(line) {
  const words = [];
  const word = /\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s"']+))(?=\s|$)/y;
  const text = line.trim();
  while (word.lastIndex < text.length) {
    const found = word.exec(text);
    if (found === null) {
      throw new Error('Unbalanced quotes, or no space after a closing quote.');
    }
    const [, double, single, plain] = found;
    words.push(double !== undefined ? unescapeBytes(double)
      : toBytes(single !== undefined ? single.replace(/\\'/g, "'") : plain));
  }
  return words;
}

/** A reply, one element a line, those within others further in. */
function write(reply, indent = '') {
  if (reply instanceof Refusal) {
    return `(error) ${reply.message}`;
  }
  if (reply === null) {
    return '(nil)';
  }
  if (typeof reply === 'string') {
    const name = showName(reply, Infinity);
    const isProse = reply.includes('\n') && isText(reply.replace(/\r\n/g, '\n')); // such as INFO
    const text = toText(reply);
    // Quotes mark a string with escapes; it can be pasted into a command.
    return isProse || name === text?.replace(/\\/g, '\\\\') ? text : `"${name.replace(/"/g, '\\"')}"`;
  }
  if (typeof reply !== 'object') {
    return String(reply);
  }
  const items = reply instanceof Map ? [...reply].map(([key, value]) => [`${write(key)}: `, value])
    : reply.map((value, i) => [`${i + 1}) `, value]);
  return items.length === 0 ? '(empty)' : items.map(([name, value], i) =>
    (i === 0 ? '' : indent) + name + write(value, indent + ' '.repeat(Math.min(name.length, 4)))).join('\n');
}

/** An argument as the documentation of COMMAND DOCS has it, for people. */
function syntax(argument) {
  const flags = argument.get('flags') ?? [];
  const parts = argument.get('arguments')?.map(syntax);
  const token = argument.get('token');
  let text = argument.get('type') === 'oneof' ? parts.join(' | ') : parts ? parts.join(' ')
    : argument.get('type') === 'pure-token' ? '' : argument.get('name');
  text = [token, text].filter(Boolean).join(' ');
  text += flags.includes('multiple') ? ` [${text} ...]` : '';
  return flags.includes('optional') ? `[${text}]` : argument.get('type') === 'oneof' ? `<${text}>` : text;
}

function makeHelp(place) {
  let shown = null;
  return async (words) => {
    const name = words.slice(0, 2).join('|').toLowerCase();
    if (name === shown) {
      return;
    }
    shown = name;
    try {
      const asked = [...new Set([name, name.split('|')[0]])].filter(Boolean);
      const docs = asked.length === 0 ? new Map() : await call(['COMMAND', 'DOCS', ...asked]);
      const found = asked.find((one) => docs.has(one));
      const about = docs.get(found);
      if (name === shown) {
        place.replaceChildren(...(!about ? [] : [
          el('code', {}, [found.replace('|', ' ').toUpperCase(), ...(about.get('arguments') ?? []).map(syntax)].join(' ')),
          el('span', {}, ` ${about.get('summary')}`)]));
      }
    } catch {
      place.replaceChildren(); // help is no reason to complain
    }
  };
}

export function command(view) {
  const names = el('datalist', {id: 'names'});
  const input = el('input', {list: 'names', spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off',
    'aria-describedby': 'help'});
  const db = el('select', {}, Array.from({length: 16}, (_, i) => el('option', {value: i}, i)));
  const help = el('p', {id: 'help', class: 'help'});
  const log = el('ol', {class: 'log', role: 'log', 'aria-label': 'Replies', reversed: true});
  const explain = makeHelp(help);
  let at = lines.length;

  const run = async (line) => {
    let answer;
    let failure = null;
    try {
      const words = split(line);
      if (words.length === 0) {
        return;
      }
      const name = words.slice(0, 2).join(' ').toLowerCase();
      const isGrave = GRAVE.some((grave) => `${name} `.startsWith(`${grave} `));
      if (isGrave && !await confirmFirst(`${line}?`,
        'This command can affect the whole cluster or stop this node.', 'Run command', () => true)) {
        return;
      }
      answer = write(await call(words, {db: Number(db.value), milliseconds: 60000}));
    } catch (refusal) {
      answer = refusal.message;
      failure = refusal;
    }
    const rows = answer.split('\n');
    const text = rows.length <= SHOWN_LINES ? answer
      : `${rows.slice(0, SHOWN_LINES).join('\n')}\n… and ${rows.length - SHOWN_LINES} more lines`;
    log.prepend(el('li', {}, el('code', {}, line), el('pre', {class: failure && 'complaint'}, text),
      failure && linkToOwner(failure)));
    log.children[KEPT_ANSWERS]?.remove();
  };
  input.addEventListener('input', () => explain(input.value.trim().split(/\s+/)));
  input.addEventListener('keydown', (event) => {
    const step = {ArrowUp: -1, ArrowDown: 1}[event.key];
    if (step && lines[at + step] !== undefined) {
      at += step;
      input.value = lines[at];
      event.preventDefault();
    }
  });
  view.append(el('h1', {}, 'Commands'),
    el('form', {class: 'bar', onsubmit: (event) => {
      event.preventDefault();
      const line = input.value;
      lines.push(line);
      at = lines.length;
      input.value = '';
      run(line);
    }},
    el('label', {class: 'wide'}, 'Command', input), el('label', {}, 'Database', db),
    el('button', {type: 'submit', class: 'first'}, 'Run'), names),
    help, log);
  call(['COMMAND', 'LIST']).then((list) => names.append(...list.sort().map((name) =>
    el('option', {value: name.replace('|', ' ').toUpperCase()})))).catch(() => {});
  input.focus();
}
