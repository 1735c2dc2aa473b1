// cluster.js -- the cluster at a glance: what is wrong and what to do, the nodes, the last minutes.

import {size} from './bytes.js';
import {chart, rate} from './charts.js';
import {el, table} from './parts.js';
import {consoleOf, history, latest, listeners} from './pulse.js';
import {isHeard, judge, sentence, sum} from './verdict.js';

const number = (value) => value >= 100 || Number.isInteger(value)
  ? Math.round(value).toLocaleString('en') : value.toFixed(1);

function roleOf(member, info) {
  if (member.id === info.raft_leader_id) {
    return 'leader';
  }
  return member.role === 'voter' ? 'follower' : member.role;
}

/** Entries of the log that a member lacks; null: only the leader knows. */
function lagOf(member, info) {
  if (member.id === info.raft_leader_id) {
    return 0;
  }
  if (member.id === info.raft_node_id) {
    return info.raft_commit_index - info.raft_applied_index;
  }
  return member.matchIndex === null ? null : Math.max(0, info.raft_last_index - member.matchIndex);
}

function diskOf(member, info) {
  if (member.disk === 'low') {
    return el('strong', {class: 'problem'}, 'nearly full');
  }
  return member.id === info.raft_node_id
    ? `${size(Number(info.disk_free_bytes))} free` : isHeard(member) ? 'ok' : '–';
}

/** A member's name, which leads to its console. */
function linkTo(member) {
  const href = consoleOf(member);
  return href ? el('a', {href}, member.id) : member.id;
}

function describeLag(member, members, info) {
  const lag = lagOf(member, info);
  if (!isHeard(member)) {
    return '–';
  }
  if (lag === null) {
    const leader = members.find(({id}) => id === info.raft_leader_id);
    return leader ? el('span', {}, 'see ', linkTo(leader)) : '–';
  }
  return lag === 0 ? 'none' : `${number(lag)} entries`;
}

const DEFAULT_PRIORITY = 100;

/** The zone and the priority of a member. A member that has never reported has no version. */
function placementOf(member) {
  return [member.availabilityZone ?? '–', String(member.leaderPriority ?? (member.version ? DEFAULT_PRIORITY : '–'))];
}

function nodes(members, info) {
  const isPlaced = members.some((member) => 'availabilityZone' in member || 'leaderPriority' in member);
  const rows = members.map((member) => [
    member.id === info.raft_node_id ? `${member.id} (this node)` : linkTo(member),
    isHeard(member) ? 'up' : el('strong', {class: 'problem'}, 'not responding'),
    isHeard(member) ? roleOf(member, info) : '–',
    ...isPlaced ? placementOf(member) : [],
    describeLag(member, members, info),
    diskOf(member, info),
    member.version ?? 'unknown',
  ]);
  const placement = isPlaced ? ['Zone', 'Priority'] : [];
  return table('Nodes', ['Node', 'State', 'Role', ...placement, 'Lag', 'Disk', 'Version'], rows);
}

/** What is left to say behind the verdict above all views. */
function advise(members) {
  const {others} = sum(judge(latest));
  return others.length === 0 ? [] : [
    el('h2', {}, 'Other findings'),
    el('ul', {class: 'findings'}, others.map(({level, text, remedy}) => el('li', {class: level},
      el('strong', {}, sentence(text, members)), el('span', {}, sentence(remedy))))),
  ];
}

export function cluster(view) {
  const advice = el('section', {}), members = el('section', {});
  const charts = [
    chart('Commands per second', rate('total_commands_processed'), number),
    chart('Clients', (info) => Number(info.connected_clients), number),
    chart('Data in memory', (info) => Number(info.used_memory), size),
    chart('Raft log fsync time', (...step) => {
      const us = rate('raft_db_fsync_usec', 'raft_db_commits')(...step);
      return us === null ? null : us / 1000;
    }, (value) => `${number(value)} ms`),
  ];
  const coldCharts = [
    chart('Data only on disk', (info) => Number(info.cold_bytes), size),
    chart('Hit rate in memory', (...step) => {
      const misses = rate('cold_reads', 'key_lookups')(...step);
      return misses === null ? null : 100 * Math.max(0, 1 - misses);
    }, (value) => `${number(value)} %`),
    chart('Cold read time', (...step) => {
      const us = rate('cold_read_usec', 'cold_reads')(...step);
      return us === null ? null : us / 1000;
    }, (value) => `${number(value)} ms`),
  ];
  const figures = el('section', {class: 'charts', 'aria-label': 'The last five minutes'}, charts);
  view.append(el('h1', {}, 'Cluster'), advice, members, el('h2', {}, 'This node in the last five minutes'),
    figures);
  let told = '';
  const draw = () => {
    const {info, members: list, refusal} = latest;
    if (info && !refusal) {
      // Only what has changed is written anew: a link keeps the focus, a reader its place.
      const now = JSON.stringify([judge(latest), info.raft_leader_id, size(Number(info.disk_free_bytes)),
        list.map((member) => [member.id, consoleOf(member), isHeard(member), member.role, member.version,
          placementOf(member), lagOf(member, info)])]);
      if (now !== told) {
        advice.replaceChildren(...advise(list));
        members.replaceChildren(nodes(list, info));
        told = now;
      }
    }
    if (Number(info?.maxdata) > 0 && !charts.includes(coldCharts[0])) {
      charts.push(...coldCharts);
      figures.append(...coldCharts);
    }
    charts.forEach((figure) => figure.draw(history));
  };
  listeners.add(draw);
  draw();
  return () => listeners.delete(draw);
}
