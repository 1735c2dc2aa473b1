// backup.js -- the state of the continuous archive, a backup to download, and the commands for both.

import {archiveState} from './archive.js';
import {download} from './node.js';
import {button, complaint, el, say} from './parts.js';
import {latest, listeners} from './pulse.js';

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
    outcome.replaceChildren(el('p', {}, 'The node is saving a snapshot and sending it.'));
    try {
      const file = await download('backup');
      const address = URL.createObjectURL(file);
      el('a', {href: address, download: file.name}).click();
      setTimeout(() => URL.revokeObjectURL(address), 60000);
      outcome.replaceChildren(el('p', {}, `${file.name} is in your downloads. It contains all data.`));
    } catch (error) {
      outcome.replaceChildren(complaint(`The backup failed: ${error.message}`));
    }
    take.disabled = false;
  }, {class: 'first'});
  return [el('p', {}, take), outcome];
}

/** The options with which quorumctl reaches this node. */
function connection({members, info}) {
  const self = members?.find((member) => member.id === info.raft_node_id);
  const host = self?.redisAddr?.replace(/:\d+$/, '') || location.hostname;
  return `-h ${host} -p ${info?.tcp_port ?? '6379'}`;
}

function instructions(at, isSharded) {
  return [
    el('p', {}, 'To keep an archive of about a week in a directory or in S3, run this as a service:'),
    line(`quorumctl backup ${at} --to archive --follow --keep 7`),
    el('h2', {}, 'Backup files'),
    el('p', {}, 'A backup is a consistent snapshot of all data. The cluster keeps running while you take it.'),
    ...isSharded ? [] : downloader(),
    el('p', {}, isSharded
      ? 'This node has the data of only one shard. To back up all shards, run this on the machine that will store the backup:'
      : 'For a large data set, run this on the machine that will store the backup. It also verifies every row:'),
    line(`quorumctl backup ${at} quorum-${new Date().toISOString().slice(0, 10)}.backup`),
    el('p', {}, `To take a backup every day and keep the last 30${isSharded ? '' : ', storing unchanged data only once'}:`),
    line(`quorumctl backup ${at} --to backups --every 1d --keep 30`),
    el('p', {}, 'To check that a backup is intact, and to restore a cluster from it:'),
    line('quorumctl verify FILE'), line('quorumctl help restore')];
}

export function backup(view) {
  const state = el('div', {class: 'archive'}), commands = el('div', {});
  let shown = '';
  // The view can open before the node has answered, and a cluster can become sharded while it is open.
  const draw = () => {
    if (!latest.info && !latest.refusal) {
      return;
    }
    const now = latest.refusal ? complaint(`The state of the archive is unknown: ${latest.refusal.message}`) : archiveState(latest);
    if (!now.isEqualNode(state.firstChild)) {
      state.replaceChildren(now);
    }
    const facts = [connection(latest), Boolean(latest.info?.shard_number)];
    if (shown !== String(facts)) {
      shown = String(facts);
      commands.replaceChildren(...instructions(...facts));
    }
  };
  view.append(el('h1', {}, 'Backup'), el('h2', {}, 'Continuous archive'), state, commands);
  listeners.add(draw);
  draw();
  return () => listeners.delete(draw);
}
