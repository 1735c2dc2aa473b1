// backup.js -- a backup now, and how to take them regularly.

import {download} from './node.js';
import {button, complaint, el, say} from './parts.js';
import {latest} from './pulse.js';

function line(text) {
  // Browsers let a page write to the clipboard over HTTPS, or on the same machine.
  return el('p', {class: 'line'}, el('code', {}, text), navigator.clipboard && button('Copy', async () => {
    await navigator.clipboard.writeText(text);
    say('Copied.');
  }));
}

function downloader() {
  const outcome = el('div', {role: 'status'});
  const take = button('Download a backup', async () => {
    take.disabled = true;
    outcome.replaceChildren(el('p', {}, 'The node saves its state and sends it.'));
    try {
      const file = await download('backup');
      const address = URL.createObjectURL(file);
      el('a', {href: address, download: file.name}).click();
      setTimeout(() => URL.revokeObjectURL(address), 60000);
      outcome.replaceChildren(el('p', {}, `${file.name} is among your downloads. It holds all data.`));
    } catch (error) {
      outcome.replaceChildren(complaint(`No backup: ${error.message}`));
    }
    take.disabled = false;
  }, {class: 'first'});
  return [el('p', {}, take), outcome];
}

export function backup(view) {
  const self = latest.members?.find((member) => member.id === latest.info.raft_node_id);
  const port = latest.info?.tcp_port ?? '6379';
  const host = self?.redisAddr.replace(/:\d+$/, '') || location.hostname;
  const at = `-h ${host} -p ${port}`;
  view.append(el('h1', {}, 'Backup'),
    el('p', {}, 'A backup is a copy of one point of the log, taken while the cluster works.'),
    ...downloader(),
    el('p', {}, 'For much data run this instead, where it is to lie. It verifies every row, too:'),
    line(`quorumctl backup ${at} quorum-${new Date().toISOString().slice(0, 10)}.backup`),
    el('p', {}, 'One a day, the last 30 kept, and what did not change stored once:'),
    line(`quorumctl backup ${at} --to backups --every 1d --keep 30`),
    el('p', {}, 'To look whether a file is whole, and to make a cluster from it:'),
    line('quorumctl verify FILE'), line('quorumctl help restore'));
}
