// pulse.js -- asks the node once a second how it is, while somebody looks, and keeps what it said in
// the last minutes. The node's own history covers the time in which this page did not ask.

import {call, get, Refusal} from './node.js';
import {hasLeader} from './verdict.js';

const EVERY_MS = 1000;
const ANSWER_MS = 3000;
const KEPT_MS = 300000;
const GAP_MS = 3000;

/** Told after each answer: {info, members} or {refusal}. A sharded cluster adds {shards}, the reply
 * of /cluster/shards, or {shardsRefusal}. */
export const listeners = new Set();
/** The last answer.
 * @type {Record<string, any>} */
export let latest = {};
/** Resolves once latest has an answer or a refusal. */
export const firstAnswer = new Promise((resolve) => listeners.add(resolve));
/** {at, info} each, oldest first; info is null where there was no answer. */
export const history = [];

/** How to read a database: without a leader this node still tells what it has itself. */
export function where(db) {
  return {db, local: Boolean(latest.info) && !hasLeader(latest.info)};
}

/** The numbers of the shards that are unreachable, and of this node's shard if it has no leader. */
export function downShards() {
  const {shard_number: own, shard_unreachable: others = ''} = latest.info ?? {};
  return [...others.split(','), where(0).local && own].filter(Boolean).sort((a, b) => a - b);
}

/** Explains what the shards that are down mean for their keys, such as "not listed". */
export function describeDown(shards, effect) {
  return shards.length === 1 ? `Shard ${shards[0]} is down, so its keys are ${effect}.`
    : `Shards ${shards.join(', ')} are down, so their keys are ${effect}.`;
}

/** The URL of a member's console, with this page's scheme; null if the member has none. */
export function consoleOf(member) {
  // If no node has HTTPS, a proxy added it, and the announced HTTP addresses lead to that proxy.
  const isHttps = location.protocol === 'https:' && latest.members?.some(({httpsAddr}) => httpsAddr);
  const address = isHttps ? member.httpsAddr : member.httpAddr;
  return address ? `${location.protocol}//${address}/` : null;
}

function readInfo(text) {
  const info = Object.create(null);
  for (const line of text.split('\r\n')) {
    const colon = line.indexOf(':');
    if (colon > 0) {
      info[line.slice(0, colon)] = line.slice(colon + 1);
    }
  }
  return info;
}

async function lookAtShards(isRepeat) {
  if (isRepeat && latest.shardsRefusal?.status === 403) {
    return {shardsRefusal: latest.shardsRefusal}; // each further request would add a line to the audit log
  }
  try {
    return {shards: await get('cluster/shards', ANSWER_MS)};
  } catch (shardsRefusal) {
    return {shardsRefusal};
  }
}

async function look(isRepeat) {
  try {
    const [text, list] = await Promise.all([
      call(['INFO', 'default', 'health'], {milliseconds: ANSWER_MS}), get('cluster/members', ANSWER_MS)]);
    const info = readInfo(text);
    const needsShards = info.shard_number || location.hash === '#shards';
    return {info, members: list.details, ...needsShards && await lookAtShards(isRepeat)};
  } catch (refusal) {
    if (!(refusal instanceof Refusal)) {
      throw refusal;
    }
    return {refusal, info: latest.info, members: latest.members};
  }
}

/** Fills the time before now with the node's samples, unless this page has been watching. */
async function catchUp({raft_node_id}) {
  const last = history.at(-1);
  if (last?.info && Date.now() - last.at < GAP_MS) {
    return;
  }
  try {
    const {samples} = await get('history', ANSWER_MS);
    const now = Date.now();
    const points = samples.map(({ageMs, ...info}) => ({at: now - ageMs, info: {...info, raft_node_id}}));
    const older = history.filter(({at}) => at < (points[0]?.at ?? Infinity));
    history.splice(0, history.length, ...older, ...points);
  } catch {
    // The charts then have a gap.
  }
}

/** Adds a point. One that closely follows a sample of the node replaces it, because a rate over a few
 * milliseconds would be mostly noise. */
function remember(point) {
  while (point.at - history.at(-1)?.at < EVERY_MS / 2) {
    history.pop();
  }
  history.push(point);
  history.splice(0, history.findIndex(({at}) => point.at - at <= KEPT_MS));
}

let timer = 0;
let beats = 0;

async function ask(isRepeat) {
  clearTimeout(timer);
  if (document.hidden) {
    return; // the next call comes when the page is shown again
  }
  const own = ++beats;
  const seen = await look(isRepeat);
  const at = Date.now();
  if (!seen.refusal && own === beats) {
    await catchUp(seen.info);
  }
  if (own !== beats) {
    return;
  }
  latest = seen;
  remember({at, info: latest.refusal ? null : latest.info});
  listeners.forEach((listener) => listener(latest));
  // Who is not let in asks no more until he has logged in: each time would count as a try, and fill
  // the audit log.
  if (![401, 429].includes(latest.refusal?.status)) {
    timer = setTimeout(ask, EVERY_MS, true);
  }
}

/** Asks now. That replaces a request in progress, which may have been sent before a login. */
export function beat() {
  return ask(false);
}

document.addEventListener('visibilitychange', beat);
