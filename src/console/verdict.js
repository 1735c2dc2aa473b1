// verdict.js -- presents the node's findings. Their rules are in health/rule_table.h.

export const WELL = 'well', HINT = 'hint', WARNING = 'warning', PROBLEM = 'problem';
const ORDER = [PROBLEM, WARNING, HINT, WELL];
const TOLERANCE = ['tolerance', 'one_voter', 'no_tolerance'];
const OUTAGES = ['state_lost', 'all_quarantined', 'majority_empty', 'no_leader', 'quarantined', 'shard_unreachable'];

const isOutage = ({rule}) => OUTAGES.includes(rule);

/** Whether the node hears another member: by its connection and, if it leads, by the answers. */
export function isHeard(member) {
  return member.connected !== false && member.reachable !== false;
}

/** What /cluster/shards adds to INFO health, which knows only the nodes of its own shard. */
function judgeShards({shard: own, shards: list}) {
  const remedy = 'for details, run quorumctl doctor';
  return list.filter(({online}) => online).flatMap(({shard, conflict, nodes}) => [
    ...conflict ? [{level: PROBLEM, text: `shard ${shard} owns other slots than the catalog lists`}] : [],
    // Older nodes without a Redis port never count as serving.
    ...nodes.filter(({serving}) => shard !== own && !serving && nodes.some((node) => node.serving))
      .map(({id}) => ({level: WARNING, text: `node ${id} of shard ${shard} is not serving`})),
  ]).map((finding) => ({...finding, rule: '', remedy}));
}

/** Returns the findings as {rule, level, text, remedy}, the worst first. */
export function judge({info, shards}) {
  const whole = info.shard_number ? `shard ${info.shard_number}` : 'the cluster';
  const findings = [];
  for (let i = 0; info[`health_rule${i}`]; i++) {
    const [rule, severity, text, remedy] =
      ['rule', 'severity', 'text', 'remedy'].map((part) => info[`health_${part}${i}`]);
    findings.push({
      rule, remedy, level: severity === 'ok' ? WELL : severity,
      text: TOLERANCE.includes(rule) ? text.replace(/^tolerates/, 'the cluster $&').replace('the cluster', whole) : text,
    });
  }
  if (findings.length === 0) {
    findings.push({rule: '', level: HINT, text: 'this node runs an older version', remedy: 'reload the page'});
  }
  return findings.concat(shards ? judgeShards(shards) : []).sort((a, b) =>
    ORDER.indexOf(a.level) - ORDER.indexOf(b.level) || isOutage(b) - isOutage(a));
}

export function hasLeader(info) {
  return !judge({info}).some(({rule}) => rule === 'no_leader' || rule === 'majority_empty');
}

/** How much of its memory limit a shard of /cluster/shards uses. */
export function percentUsed({memory, memoryLimit}) {
  return Math.round(100 * memory / memoryLimit);
}

/** Whether a finding is about the memory of a shard of /cluster/shards. */
export function isNearlyFull({shard, memoryLimit}, info) {
  return memoryLimit > 0 && judge({info}).some(({rule, text}) => rule === 'shard_nearly_full'
    ? text.startsWith(`shard ${shard} `)
    : shard === Number(info.shard_number ?? 0) && /^safe_limit|nearly_full$/.test(rule));
}

/** What to read first, of findings as judge gives them: {level, text, remedy}, and the findings that
 * this leaves, in others. */
export function sum(findings) {
  const [worst] = findings;
  const silent = findings.filter(({rule}) => rule === 'member_down');
  const others = findings.filter((finding) => finding !== worst && finding.level !== WELL);
  if (worst.level === WELL) {
    return {...worst, text: `healthy: ${worst.text}`, others};
  }
  if (silent.length !== 1 || worst.level !== WARNING) {
    return {...worst, others};
  }
  const [tolerance] = findings.filter(({rule}) => TOLERANCE.includes(rule));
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
