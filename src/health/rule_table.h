/* rule_table.h -- the health rules of status, top, doctor, INFO, the metrics and the console.
 *
 *     RULE(name, severity, group, scope, "text", "remedy", more)
 *
 * name   is public. The condition is health_if_NAME in conditions.c.
 * scope  MEMBER: the rule applies to each member. SHARD and CLUSTER: it applies once.
 * text, remedy: {node} is the member, {1} and {2} come from the condition, and any other name in
 *        braces is a field of INFO.
 * more   .alert names the alert in conf/prometheus/alerts.yml, or .no_alert says why there is none.
 *        .repeats is the most findings that the rule can have in its scope.
 *
 * tests/tools/test_health.py fails unless it causes each rule's condition.
 * This file is included several times; it has no include guard on purpose.
 */
/* clang-format off */

/* ---- Availability ---- */
RULE(state_lost, PROBLEM, STATE, SHARD,
     "no responding voter has usable data: reads and writes are refused",
     "start the voters that are down; if their data is permanently lost, stop all nodes and run "
     "quorumctl recover on one",
     .no_alert = "QuorumMemberDown reports the voter that has the data")
RULE(all_quarantined, PROBLEM, STATE, SHARD,
     "no responding voter can apply the log: reads and writes are refused until the quarantine "
     "ends", "",
     .alert = "QuorumNodeQuarantined")
RULE(majority_empty, PROBLEM, STATE, SHARD,
     "no leader: the voters that lost data ({1}) cannot vote, so reads and writes are refused",
     "if their old data directories exist, put them back; if the survivor is a deployment's "
     "standby, fail over (quorumctl init fail-over; see docs/standby.md); "
     "otherwise stop the shard's nodes, run "
     "quorumctl recover on the data directory of {2}, and follow the steps that it prints; writes "
     "that only the lost disks had are lost",
     .alert = "QuorumNoLeader")
RULE(no_leader, PROBLEM, MEMBERS, SHARD, "{1}",
     "start the nodes that are down; if all are running, check for a network partition or a "
     "firewall, and check their logs for damaged files; if a majority is permanently lost or "
     "damaged, use quorumctl recover, or fail over if only a standby is left (docs/standby.md)",
     .alert = "QuorumNoLeader")
RULE(tolerance, OK, LAG, SHARD, "tolerates {1}", "", .no_alert = "nothing is wrong")
RULE(one_voter, HINT, LAG, SHARD, "tolerates no failure: there is one voter",
     "add two nodes to tolerate one failure (quorum --join)",
     .no_alert = "a single node is a deliberate choice")
RULE(no_tolerance, WARNING, LAG, SHARD, "one more node failure will stop the cluster",
     "bring the failed nodes back, or remove them and add new ones",
     .alert = "QuorumNoFailureTolerated")
RULE(member_down, WARNING, MEMBERS, MEMBER, "{node} {1}",
     "check its log for why it stopped, and restart it",
     .alert = "QuorumMemberDown")
RULE(quarantined, PROBLEM, STATE, MEMBER,
     "{node} is quarantined: it crashed twice in the command '{raft_quarantined_command}' of user "
     "'{raft_quarantined_user}' in entry {1}",
     "run quorumctl skip {1} to make the command fail on every node, or QUORUM RETRY {1} on that "
     "node to run it again",
     .alert = "QuorumNodeQuarantined")
RULE(not_ready, WARNING, LAG, MEMBER, "{node} is not ready: {1}", "",
     .alert = "QuorumNeedsAttention")

/* ---- What the deployment should have ---- */
RULE(member_missing, PROBLEM, GENERAL, SHARD, "expected nodes are not members: {1}",
     "start them (install.sh in a deployment), and check their logs; if they were removed on "
     "purpose, update expected-members (quorumctl init remove-machine); if a restore or a "
     "recovery left them in the old cluster, run install.sh --set-aside SHARD and then install.sh "
     "on them",
     .alert = "QuorumDeploymentIncomplete")
RULE(roles_differ, WARNING, GENERAL, SHARD,
     "expected-members lists the voters first, but the learners are {1}",
     "finish the switch-over with quorumctl promote and demote, or go back with quorumctl init "
     "switch-over",
     .alert = "QuorumNeedsAttention")
RULE(shard_missing, PROBLEM, GENERAL, CLUSTER,
     "the cluster has {1} of {expected_shards} expected shards",
     "start all nodes of the other shards (install.sh in a deployment), and check their logs; if a "
     "shard was removed on purpose, lower expected-shards (quorumctl init remove-shard)",
     .alert = "QuorumDeploymentIncomplete")
RULE(archiver_missing, PROBLEM, GENERAL, CLUSTER,
     "no archiver is running, so changes are not archived",
     "check the archiver's output (journalctl -u quorum-archive), correct its location or "
     "credentials, and start it",
     .alert = "QuorumDeploymentIncomplete")
RULE(standby_archiver_missing, PROBLEM, GENERAL, CLUSTER,
     "only one of two archivers is running, so the archive has no standby",
     "check the output of both (journalctl -u quorum-archive on the first two machines), and start "
     "the one that has stopped",
     .alert = "QuorumDeploymentIncomplete")
RULE(archive_lags, WARNING, GENERAL, SHARD, "{1} lacks the changes of the last {2} s",
     "check the archiver's output and restart it, or run quorumctl backup --forget if it is gone "
     "for good",
     .alert = "QuorumArchiveLags")

/* ---- Memory ---- */
RULE(memory_nearly_full, WARNING, GENERAL, SHARD, "the data uses {1} % of maxmemory",
     "delete keys or raise maxmemory; writes are refused at the limit",
     .alert = "QuorumMemoryNearlyFull")
RULE(data_nearly_full, WARNING, GENERAL, SHARD, "the data uses {1} % of maxdata",
     "delete keys or raise maxdata; writes are refused at the limit",
     .alert = "QuorumDataNearlyFull")
RULE(pinned_nearly_full, WARNING, GENERAL, SHARD,
     "keys, indexes and pinned values use {1} % of their memory",
     "delete keys or raise maxmemory; writes are refused at the limit",
     .alert = "QuorumDataNearlyFull")
RULE(safe_limit_evicts, WARNING, GENERAL, SHARD,
     "the data exceeds the safe memory limit of {memory_safe_limit_member}: writes evict keys "
     "until it fits",
     "to keep the keys, give {memory_safe_limit_member} more memory",
     .no_alert = "eviction is normal for a cache")
RULE(safe_limit_reached, PROBLEM, GENERAL, SHARD,
     "the data has reached the safe memory limit of {memory_safe_limit_member}: writes are refused",
     "delete keys, or give {memory_safe_limit_member} more memory",
     .alert = "QuorumSafeMemoryLimitReached")
RULE(safe_limit_near, WARNING, GENERAL, SHARD,
     "the data uses {1} % of the safe memory limit of {memory_safe_limit_member}",
     "delete keys, or give {memory_safe_limit_member} more memory",
     .alert = "QuorumSafeMemoryLimitNear")
RULE(maxmemory_too_high, WARNING, GENERAL, SHARD,
     "maxmemory is more than {memory_safe_limit_member} can hold",
     "lower maxmemory, or give {memory_safe_limit_member} more memory",
     .alert = "QuorumNeedsAttention")

/* ---- One node ---- */
RULE(disk_full, PROBLEM, MEMBERS, MEMBER, "the disk of {node} is nearly full: it refuses writes",
     "free up space on the file system of its data directory; DEL still works",
     .alert = "QuorumDiskFull")
RULE(disk_short, WARNING, GENERAL, MEMBER, "the disk of {node} has {1}",
     "free up disk space, for example in the damaged-TIME folders of finished repairs, or enlarge "
     "the file system{2}",
     .alert = "QuorumNeedsAttention")
RULE(snapshot_failed, WARNING, GENERAL, MEMBER,
     "{node} could not save a snapshot, so its Raft log keeps growing",
     "check its log for the reason, which is usually a full disk; correct that, and run BGSAVE",
     .alert = "QuorumLogNotShrinking")
RULE(clients_near_limit, WARNING, GENERAL, MEMBER,
     "{node} has {connected_clients} of {maxclients} clients (maxclients)",
     "close idle connections or raise maxclients; new clients are refused at the limit",
     .alert = "QuorumClientsNearLimit")
RULE(address_limit_low, WARNING, GENERAL, MEMBER,
     "{node} has a low address space limit: it stops if a script needs more memory than the limit "
     "allows",
     "raise 'ulimit -v', or LimitAS in systemd, to 2 GB or more",
     .alert = "QuorumNeedsAttention")
RULE(options_differ, WARNING, STATE, MEMBER, "{node}: {1}", "",
     .alert = "QuorumNeedsAttention", .repeats = 4)
RULE(certificate_early, PROBLEM, GENERAL, MEMBER,
     "the certificate of {node} is not valid for another {tls_certificate_valid_in_seconds} s",
     "check the node's clock, or give it a certificate that is valid",
     .alert = "QuorumNeedsAttention")
RULE(certificate_rejected, WARNING, GENERAL, MEMBER,
     "{node} has rejected its changed TLS files, and keeps the previous certificates",
     "the node's log shows the cause; correct the files before the node restarts",
     .alert = "QuorumNeedsAttention")
#define RENEW "the node's log shows whether this is its own certificate or a CA's; replace its " \
              "file, which the node then reloads"
RULE(certificate_expiring, WARNING, GENERAL, MEMBER,
     "the certificate of {node} expires in {tls_certificate_days_left} days", RENEW,
     .alert = "QuorumCertificateExpiring")
RULE(certificate_expired, PROBLEM, GENERAL, MEMBER,
     "the certificate of {node} expired {1} days ago", RENEW,
     .alert = "QuorumCertificateExpiryImminent")

/* ---- Advice on a node's machine ---- */
RULE(disk_slow, WARNING, ADVICE, MEMBER, "the disk of {node} takes {1} ms to flush the log",
     "find out what else writes to that disk (iostat -x, iotop), or give the node a dedicated disk",
     .no_alert = "QuorumFsyncSlow reports a disk that is slow enough to harm the service")
RULE(disk_small, WARNING, ADVICE, MEMBER,
     "the disk of {node} has {1}, less than five times maxdata plus 400 MB",
     "enlarge the file system{2}",
     .no_alert = "QuorumDiskNearlyFull fires when the data has grown")
RULE(memory_small, HINT, ADVICE, MEMBER,
     "{node} has a memory limit of {1}: a script, which may use 256 MB, can exhaust it",
     "give it 512 MB or more if clients run scripts",
     .no_alert = "it is harmless without large scripts")

/* ---- What a node knows about other nodes and shards ---- */
RULE(shard_unreachable, PROBLEM, SECOND_HAND, SHARD, "{1} keys may be unavailable",
     "a shard needs a majority of its nodes. If they are running, check that the shards reach each "
     "other's Raft ports",
     .alert = "QuorumShardUnreachable")
RULE(lock_old, PROBLEM, SECOND_HAND, SHARD,
     "a transaction has kept keys of shard {shard_number} locked for {1} s",
     "shard {shard_oldest_lock_waits_for} must decide it. Check that every shard has a leader, and "
     "that the shards reach each other. To see the keys, run: quorumctl status",
     .alert = "QuorumLockOld")
RULE(shard_not_joined, PROBLEM, SECOND_HAND, SHARD,
     "this shard has not joined the cluster that shard-of names",
     "check that shard-of is the Raft address of a running node, and that both have the same "
     "secret and TLS options",
     .alert = "QuorumShardCannotJoin")
RULE(shard_removed, PROBLEM, SECOND_HAND, SHARD, "this shard was removed from its cluster",
     "stop its nodes, and send clients to another shard",
     .alert = "QuorumNeedsAttention")
RULE(shard_nearly_full, WARNING, SECOND_HAND, SHARD, "shard {2} uses {1} % of its memory limit",
     "delete keys, raise maxmemory or the memory of its nodes, or move slots to another shard",
     .alert = "QuorumMemoryNearlyFull", .repeats = LIMIT_SHARDS)
RULE(versions_differ, WARNING, SECOND_HAND, SHARD, "{1}, but {2}",
     "finish the upgrade, one node at a time",
     .no_alert = "it is normal during an upgrade, and QuorumLevelHeldBack reports a stalled one")
RULE(level_held_back, HINT, SECOND_HAND, SHARD,
     "the feature level stays at {raft_level} because of {raft_level_waits_for}",
     "upgrade, start or remove the members named, or raise their max-feature-level",
     .alert = "QuorumLevelHeldBack")

#undef RENEW
#undef RULE
/* clang-format on */
