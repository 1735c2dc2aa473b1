// activity.js -- what this node is busy with: hot keys, slow commands and clients.

import {showName} from './bytes.js';
import {hotKeys} from './hotkeys.js';
import {call} from './node.js';
import {button, complaint, confirmFirst, el, say, table} from './parts.js';
import {listeners} from './pulse.js';

const SLOW_SHOWN = 50;
const CLIENTS_SHOWN = 200;

function slowLog(entries) {
  return entries.length === 0 ? el('p', {}, 'No command has taken longer than slowlog-log-slower-than.')
    : table(`The last ${entries.length}`, ['When', 'Duration', 'Command', 'Client'],
      entries.map(([, at, us, words, address]) => [
        new Date(at * 1000).toLocaleString(), `${(us / 1000).toFixed(1)} ms`,
        el('code', {class: 'bytes'}, words.map((word) => showName(word.replace(/\n +/g, '\n'), 80)).join(' ')), address]));
}

function closeClient(client, again) {
  confirmFirst(`Close ${client.addr}?`, 'The client can reconnect.', 'Close connection', async () => {
    await call(['CLIENT', 'KILL', 'ID', client.id]);
    say('Closed.');
  }).then((isDone) => isDone && again());
}

function clients(text, again) {
  const all = text.split('\n').filter(Boolean).map((line) =>
    Object.fromEntries(line.split(' ').map((field) => field.split(/=(.*)/s))));
  return all.length === 0 ? el('p', {}, 'No Redis client is connected to this node.')
    : table(`${Math.min(all.length, CLIENTS_SHOWN)} of ${all.length}`,
      ['Address', 'Name', 'User', 'Last command', 'Idle', 'Close'], all.slice(0, CLIENTS_SHOWN).map((client) => [
        client.addr, client.name || '–', showName(client.user ?? ''), client.cmd, `${client.idle} s`,
        button('Close', () => closeClient(client, again), {'aria-label': `Close ${client.addr}`})]));
}

export function activity(view) {
  const hot = hotKeys();
  const slow = el('section', {}), connected = el('section', {});
  /** What this user may not see is said in its place. */
  const fill = async (place, title, words, draw) => {
    let content;
    try {
      content = draw(await call(words));
    } catch (refusal) {
      content = complaint(refusal.message);
    }
    place.replaceChildren(el('h2', {}, title), content);
  };
  const look = () => {
    hot.refresh();
    fill(slow, 'Slow commands', ['SLOWLOG', 'GET', SLOW_SHOWN], slowLog);
    fill(connected, 'Clients', ['CLIENT', 'LIST'], (text) => clients(text, look));
  };
  view.append(el('h1', {}, 'Activity on this node'), el('p', {}, button('Refresh', look)), hot.section, slow, connected);
  look();
  listeners.add(hot.follow);
  return () => listeners.delete(hot.follow);
}
