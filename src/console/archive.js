// @ts-check
// archive.js -- the state of the continuous archive, from what the archivers have reported to each shard.

import {count, duration} from './bytes.js';
import {el, table} from './parts.js';
import {HINT, PROBLEM, WARNING, WELL} from './verdict.js';

/** @typedef {{shard: number, online: boolean, archives?: number | null, archiveLagMs?: number | null}} Shard */
/** @typedef {{info: Record<string, string>, shards?: {shards: Shard[]}}} Status */

const LAG_MS = 60000; // HEALTH_ARCHIVE_LAG_MS in health/conditions.h

/** Without the list of shards, only this node's shard is known.
 * @param {Status} status @returns {Shard[]} */
function shardsOf({info, shards}) {
  return shards?.shards ?? [{shard: Number(info.shard_number ?? 0), online: Boolean(info.raft_leader_id),
    archives: Number(info.archives), archiveLagMs: Number(info.archive_lag_ms)}];
}

/** @param {Shard} shard */
const isKnown = ({online, archives}) => online && typeof archives === 'number';
/** @param {Shard} shard */
const isLagging = (shard) => isKnown(shard) && Number(shard.archiveLagMs) >= LAG_MS;

/** Returns the level, the state and the advice.
 * @param {Status} status */
export function judgeArchive(status) {
  const shards = shardsOf(status);
  const archivers = Number(status.info.archivers), expected = Number(status.info.expected_archivers);
  const CHECK = 'Check the output of quorumctl backup --follow';
  const FORGET = 'If you have abandoned an archive, run quorumctl backup --forget.';
  if (archivers <= 0 && shards.every(({archives}) => !archives)) {
    return expected > 0 ? [PROBLEM, 'An archiver is expected, but none has reported.', `${CHECK}, and start it.`]
      : [HINT, 'No continuous archive is configured.', 'An archive can restore the data as of any second.'];
  }
  if (archivers === 0) {
    return [PROBLEM, 'The archiver has stopped, so changes are not archived.',
      `It has not reported for 20 s. ${CHECK}, and start it again. ${FORGET}`];
  }
  if (shards.some(({online}) => !online)) {
    return [WARNING, 'The state of the archive is not fully known.', 'The archive has a gap while a shard with slots has no leader.'];
  }
  if (shards.some(isLagging)) {
    return [WARNING, 'The archive is falling behind.', `${CHECK}, which may be unable to write to its location. ${FORGET}`];
  }
  if (archivers < 0) {
    return [HINT, 'The cluster has an archive.', 'A new leader needs 10 s to count the running archivers.'];
  }
  if (shards.some(({archives}) => !archives)) {
    return [HINT, 'An archiver is running, but not every shard reports an archive.', `${CHECK} if this lasts.`];
  }
  return archivers < expected ? [WARNING, 'The archiver is running, but its standby is not.', `${CHECK} on both machines.`]
    : [WELL, 'The archiver is running.', `${archivers === 1 ? 'One archiver has' : `${archivers} archivers have`} reported in the last 20 s.`];
}

/** @param {Shard} shard */
function cellsOf(shard) {
  const {online, archives, archiveLagMs} = shard;
  if (!isKnown(shard)) {
    return ['unknown', online ? 'unknown' : el('strong', {class: 'problem'}, 'unknown: no leader is reachable')];
  }
  const lag = !archives ? '–' : !archiveLagMs ? 'none' : archiveLagMs < 1000 ? 'under 1 s' : duration(archiveLagMs);
  return [count(archives), isLagging(shard) ? el('strong', {class: 'problem'}, lag) : lag];
}

/** @param {Status} status */
export function archiveState(status) {
  const [level, state, advice] = judgeArchive(status);
  const shards = shardsOf(status), isSharded = Boolean(status.info.shard_number);
  return el('div', {}, el('ul', {class: 'findings'}, el('li', {class: level}, el('strong', {}, state), el('span', {}, advice))),
    shards.some(({archives}) => archives) && table('The lag is the age of the oldest change that an archive cannot restore yet.',
      [...isSharded ? ['Shard'] : [], 'Archives', 'Lag'],
      shards.map((shard) => [...isSharded ? [String(shard.shard)] : [], ...cellsOf(shard)])),
    isSharded && !status.shards && el('p', {class: 'about'}, 'This covers only this node’s shard, because QUORUM SHARDS was refused.'));
}
