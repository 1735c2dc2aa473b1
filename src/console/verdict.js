// verdict.js -- what is wrong with the cluster, and what to do, by what one node knows. quorumctl
// status and doctor make similar checks, but query every node.

export const WELL = 'well', HINT = 'hint', WARNING = 'warning', PROBLEM = 'problem';
const OLD_LOCK_MS = 10000;
const ORDER = [PROBLEM, WARNING, HINT, WELL];

/** Whether the node hears another member: by its connection and, if it leads, by the answers. */
export function isHeard(member) {
  return member.connected !== false && member.reachable !== false;
}

/** Whether there is a leader that a majority of the voters can follow. A node names one that is gone
 * until it has waited for it long enough. */
export function hasLeader(members, info) {
  const voters = members.filter((member) => member.role === 'voter');
  return info.raft_leader_id !== '' && info.raft_role !== 'candidate' &&
    2 * voters.filter(isHeard).length > voters.length;
}

function names(members) {
  return members.map((member) => member.id).join(' and ');
}

const MARK = {isTolerance: true};

/** whole: what these voters form. heard: the voters that respond. joining: a future voter, if any. */
function judgeTolerance(whole, voters, heard, joining, add) {
  const behind = heard.filter((member) => member.behind).length;
  const spare = heard.length - behind - (Math.floor(voters / 2) + 1);
  if (spare > 0) {
    add(WELL, `${whole} tolerates ${spare === 1 ? 'one failure' : `${spare} failures`}`, '', MARK);
  } else if (voters === 1) {
    add(HINT, `${whole} cannot tolerate a failure: it has only one voter`,
      'add two voters to tolerate one failure (quorum --join)', MARK);
  } else if (voters === 2 && joining) {
    add(WARNING, `one more node failure will stop ${whole}`,
      `stop no node until ${joining.id} has caught up and become a voter`, MARK);
  } else if (spare + behind > 0) {
    add(WARNING, `one more node failure will stop ${whole}`,
      'stop no node until the voters that are behind have caught up', MARK);
  } else {
    add(WARNING, `one more node failure will stop ${whole}`, voters === 2
      ? 'add a third voter to tolerate one failure (quorum --join)'
      : 'restart the missing nodes, or remove them and add new ones', MARK);
  }
}

function judgeSilent(member, canRemove, add) {
  add(WARNING, `${member.id} is not responding`, 'check its log and restart it' +
    (canRemove ? `. If it is permanently lost, run: quorumctl remove ${member.id}` : ''), {isSilence: true});
}

function judgeSafeLimit(info, add) {
  const member = info.memory_safe_limit_member, most = Number(info.maxmemory);
  const safe = Number(info.memory_safe_limit), used = Number(info.memory_safe_limit_used);
  if (!(safe > 0)) {
    return;
  }
  if (used >= safe && Number(info.memory_safe_limit_reached) === 0) {
    add(WARNING, `the data exceeds the safe memory limit of ${member}: writes evict keys until it fits`,
      `to keep the keys, give ${member} more memory`);
  } else if (used >= safe) {
    add(PROBLEM, `the data has reached the safe memory limit of ${member}: writes are refused`,
      `delete keys, or give ${member} more memory`);
  } else if (most > safe) {
    add(WARNING, `maxmemory is more than ${member} can hold`,
      `lower maxmemory, or give ${member} more memory`);
  } else if (most === 0 && used > 0.9 * safe) {
    add(WARNING,
      `the data uses ${Math.round(100 * used / safe)} % of the safe memory limit of ${member}`,
      `delete keys, or give ${member} more memory`);
  }
}

function judgeNode(info, isWell, add) {
  const self = info.raft_node_id;
  const clients = Number(info.connected_clients), clientsMost = Number(info.maxclients);
  if (isWell && info.raft_is_ready === 'no' && info.raft_disk_state !== 'low') {
    add(WARNING, `${self} is not ready: ${info.raft_not_ready_reason}`);
  }
  if (info.rdb_last_bgsave_status === 'err') {
    add(WARNING, `${self} could not save a snapshot, so its Raft log keeps growing`,
      'check the node\'s log. The usual cause is a full disk');
  }
  const judgeShare = (subject, used, limit, most, option) => {
    if (most > 0 && used > 0.9 * most && info.maxmemory_policy === 'noeviction') {
      add(WARNING, `${subject} ${Math.round(100 * used / most)} % of ${limit}`,
        `writes are refused at the limit. Delete keys, or raise ${option}`);
    }
  };
  if (Number(info.maxdata) > 0) {
    judgeShare('the data uses', Number(info.data_bytes), 'maxdata', Number(info.maxdata), 'maxdata');
    judgeShare('keys, indexes and pinned values use', Number(info.pinned_memory), 'their memory',
      Number(info.pinned_memory_limit), 'maxmemory');
  } else {
    judgeShare('the data uses', Number(info.used_memory), 'maxmemory', Number(info.maxmemory), 'maxmemory');
  }
  judgeSafeLimit(info, add);
  if (clientsMost > 0 && clients > 0.9 * clientsMost) {
    add(WARNING, `${self} has ${clients} of ${clientsMost} clients (maxclients)`,
      'new clients are refused at the limit. Close idle connections, or raise maxclients');
  }
  for (let i = 0; info[`raft_difference${i}`] !== undefined; i++) {
    add(WARNING, `${self}: ${info[`raft_difference${i}`]}`);
  }
}

function judgeVersions(members, info, add) {
  const [first, ...others] = members.filter((member) => member.version && isHeard(member));
  const other = others.find((member) => member.version !== first.version);
  if (other) {
    add(WARNING, `${first.id} runs ${first.version}, but ${other.id} runs ${other.version}`,
      'finish the upgrade, one node at a time');
  }
  if (info.raft_level_waits_for) {
    add(HINT, `the feature level stays at ${info.raft_level} because of ${info.raft_level_waits_for}`,
      'upgrade, start or remove the members named, or raise their max-feature-level');
  }
}

function judgeShards(info, add) {
  const silent = info.shard_unreachable ? info.shard_unreachable.split(',') : [];
  if (silent.length > 0) {
    add(PROBLEM, silent.length === 1 ? `shard ${silent[0]} is unreachable: its keys may be unavailable`
      : `shards ${silent.join(', ')} are unreachable: their keys may be unavailable`,
    'a shard needs a majority of its nodes. If they are running, check that the shards reach each other\'s Raft ports');
  }
  if (Number(info.shard_oldest_lock_ms) >= OLD_LOCK_MS) {
    add(PROBLEM, `a transaction has kept keys of shard ${info.shard_number} locked for ${Math.floor(info.shard_oldest_lock_ms / 1000)} s`,
      `shard ${info.shard_oldest_lock_waits_for} must decide it. Check that every shard has a leader, and that the shards reach each other. ` +
      'To see the keys, run: quorumctl status');
  }
  if (info.shard_join_problem) {
    add(PROBLEM, 'this node cannot serve as a shard', info.shard_join_problem);
  } else if (info.shard_standing === 'joining') {
    add(PROBLEM, 'this shard has not joined its cluster yet: keys are refused',
      'check that shard-of is the Raft address of a running node, and that both have the same secret and TLS options');
  } else if (info.shard_standing === 'removed') {
    add(PROBLEM, 'this shard was removed from its cluster', 'stop its nodes, and send clients to another shard');
  }
}

/** How much of its memory limit a shard of /cluster/shards uses. */
export function percentUsed({memory, memoryLimit}) {
  return Math.round(100 * memory / memoryLimit);
}

/** Whether a shard of /cluster/shards is near its memory limit. That is normal for a cache with maxmemory,
 * and all shards have the same maxmemory and policy. */
export function isNearlyFull({memory, memoryLimit}, info) {
  const isCache = Number(info.maxmemory) > 0 && info.maxmemory_policy !== 'noeviction';
  return !isCache && memoryLimit > 0 && memory > 0.9 * memoryLimit;
}

/** judgeNode covers this node's shard. */
function judgeOtherShards({shard: own, shards}, info, add) {
  for (const row of shards.filter((row) => row.shard !== own && row.online && isNearlyFull(row, info))) {
    add(WARNING, `shard ${row.shard} uses ${percentUsed(row)} % of its memory limit`,
      'delete keys, raise maxmemory or the memory of its nodes, or move slots to another shard');
  }
}

/** members: the details of /cluster/members; info: the lines of INFO; shards: the reply of /cluster/shards,
 * if any. Returns the findings as {level, text, remedy}, the worst first. */
export function judge({members, info, shards}) {
  const findings = [];
  const add = (level, text, remedy = '', more = {}) => findings.push({level, text, remedy, ...more});
  const voters = members.filter((member) => member.role === 'voter');
  const silent = members.filter((member) => !isHeard(member));
  const heard = voters.filter(isHeard);
  const isWell = hasLeader(members, info);
  if (isWell) {
    judgeTolerance(info.shard_number ? `shard ${info.shard_number}` : 'the cluster', voters.length, heard,
      members.find((member) => member.role === 'joining' && isHeard(member)), add);
  } else {
    const alone = heard.length === 1 ? 'no other voter' : names(heard.filter((member) =>
      member.id !== info.raft_node_id));
    const remedy = silent.length === 0
      ? 'an election is in progress. If it does not finish, check the network and firewalls'
      : `${info.raft_node_id} can reach ${alone}. Start ${names(silent)}. If all nodes are running, check ` +
        'the network and firewalls. If a majority is permanently lost, run: quorumctl recover';
    add(PROBLEM, 'no leader: reads and writes are refused', remedy, {isNoLeader: true});
  }
  for (const member of members.filter((member) => member.disk === 'low')) {
    add(PROBLEM, `the disk of ${member.id} is nearly full: it refuses writes`,
      'free up space on the file system of its data directory. DEL still works');
  }
  judgeShards(info, add);
  silent.forEach((member) => judgeSilent(member, isWell, add));
  for (const member of members.filter((member) => isWell && member.behind && isHeard(member))) {
    if (member.id !== info.raft_node_id) {
      add(WARNING, `${member.id} is behind`, 'to see its progress, run: quorumctl status');
    }
  }
  judgeNode(info, isWell, add);
  if (shards) {
    judgeOtherShards(shards, info, add);
  }
  judgeVersions(members, info, add);
  return findings.sort((a, b) => ORDER.indexOf(a.level) - ORDER.indexOf(b.level));
}

/** What to read first, of findings as judge gives them: {level, text, remedy}, and the findings that
 * this leaves, in others. */
export function sum(findings) {
  const [worst] = findings;
  const silent = findings.filter((finding) => finding.isSilence);
  const others = findings.filter((finding) => finding !== worst && finding.level !== WELL);
  if (worst.level === WELL) {
    return {...worst, text: `healthy: ${worst.text}`, others};
  }
  if (worst.isNoLeader) { // and its remedy names who is missing
    return {...worst, others: others.filter((finding) => !finding.isSilence)};
  }
  if (silent.length !== 1 || worst.level !== WARNING) {
    return {...worst, others};
  }
  const [tolerance] = findings.filter((finding) => finding.isTolerance);
  return {
    level: WARNING, text: `${silent[0].text}: ${tolerance.text}`, remedy: silent[0].remedy,
    others: findings.filter((finding) => finding !== silent[0] && finding !== tolerance),
  };
}

/** With a capital, but for the name of a node, which is written as it is; and with a full stop, but
 * for a command, which is copied. */
export function sentence(text, members = []) {
  const isName = members.some((member) => text.startsWith(member.id));
  const end = /quorumctl [a-z]+( \S+)?$/.test(text) ? '' : '.';
  return text === '' ? '' : `${isName ? text[0] : text[0].toUpperCase()}${text.slice(1)}${end}`;
}
