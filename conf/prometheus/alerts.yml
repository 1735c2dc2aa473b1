# alerts.yml -- Prometheus alert rules for Quorum. The scrape job must be named quorum, and each
# cluster needs a label that distinguishes it from the others (see prometheus.yml). In a sharded
# cluster each node also needs the label shard, so that majorities are judged for each shard.
groups:
  - name: quorum
    rules:
      # ---- Members ----
      - alert: QuorumMemberDown
        expr: up{job="quorum"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} is not responding.'
          description: >-
            Check its log for the cause and restart it. If its machine is permanently lost, remove
            the member with quorumctl remove and add a new node.
      - alert: QuorumInsufficientMembers
        # Learners do not count. A learner that is down is recognized by its last sample.
        expr: >-
          sum without (instance) (
            up{job="quorum"} unless last_over_time(quorum_raft_is_learner[7d]) == 1)
          < (count without (instance) (
            up{job="quorum"} unless last_over_time(quorum_raft_is_learner[7d]) == 1) + 1) / 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Only {{ $value }} nodes are responding. Without a majority, writes are refused.'
          description: >-
            Restart the other nodes. If a majority is permanently lost, use quorumctl recover to
            create a new cluster from a surviving node.
      - alert: QuorumNoLeader
        expr: quorum_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Node {{ $labels.instance }} has no leader and refuses reads and writes.'
          description: >-
            Run quorumctl status to see which nodes can reach each other. If a majority is running,
            check for a network partition or a firewall that blocks the Raft port.
      - alert: QuorumNodeQuarantined
        expr: quorum_raft_quarantined_index > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Node {{ $labels.instance }} is quarantined: it crashed twice in one command.'
          description: >-
            The node applies no further writes. Run quorumctl status to see the command, and
            quorumctl skip to make it fail on every node.
      - alert: QuorumNoFailureTolerated
        expr: quorum_raft_failure_tolerance < 1 and quorum_raft_voters > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'One more node failure will make the cluster unavailable.'
          description: >-
            Some voters are unreachable or behind. Run quorumctl status to see which, and what to
            do.
      - alert: QuorumNodeBehind
        expr: quorum_raft_lag_seconds > 1 and quorum_raft_is_behind == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} is {{ $value | humanizeDuration }} behind.'
          description: >-
            Run quorumctl status to see its progress. If it is not gaining, check its network link,
            disk and CPU, or reduce the writes.
      - alert: QuorumStandbyLags
        # Only the leader knows what a learner that is cut off lacks.
        expr: >-
          quorum_raft_peer_lag_entries and quorum_raft_peer_is_learner == 1
          and quorum_raft_peer_match_index
            < quorum_raft_peer_match_index offset 1m + quorum_raft_peer_lag_entries offset 1m
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'A failover to {{ $labels.peer }} would lose up to {{ $value }} log entries.'
          description: Check that the learner runs, and check its network link, disk and CPU.
      - alert: QuorumManyLeaderChanges
        expr: >-
          max without (instance) (increase(quorum_raft_leader_changes_seen_total[15m])) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The leader has changed {{ $value | humanize }} times in 15 minutes.'
          description: >-
            Check for CPU starvation, slow disks (QuorumFsyncSlow) and packet loss. If the nodes are
            far apart, remove election-timeout-min and election-timeout-max from their
            configuration, so that the timeouts follow the round trip.
      - alert: QuorumPeerSlow
        expr: >-
          histogram_quantile(0.99, rate(quorum_raft_peer_round_trip_time_seconds_bucket[5m])) > 0.15
          unless quorum_raft_peer_is_learner == 1
          unless ignoring (peer) quorum_raft_is_learner == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The p99 round-trip time from {{ $labels.instance }} to {{ $labels.peer }} is
            {{ $value | humanizeDuration }}.
          description: >-
            Compare it with ping. If ping is fast, one of the two machines is short of CPU time.

      # ---- Findings of the nodes' health rules ----
      - alert: QuorumNeedsAttention
        expr: >-
          quorum_health_findings{rule=~"not_ready|maxmemory_too_high|disk_short|options_differ|roles_differ"} > 0
          or quorum_health_findings{rule=~"certificate_early|certificate_rejected|shard_removed|address_limit_low"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} reports {{ $labels.rule }}.'
          description: Run INFO health on that node, or open its console, for the cause and the remedy.

      # ---- Writes ----
      - alert: QuorumWritesFail
        expr: increase(quorum_raft_proposals_failed_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $value | humanize }} writes timed out on {{ $labels.instance }} in 5 minutes.
          description: >-
            The writes were not confirmed within request-timeout. Check for a missing leader, slow
            disks or a slow network.
      - alert: QuorumCommitsSlow
        expr: >-
          histogram_quantile(0.99, rate(quorum_commit_duration_seconds_bucket[5m])) > 0.25
          unless quorum_raft_is_learner == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The p99 commit latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          description: >-
            Check QuorumFsyncSlow and QuorumPeerSlow. If neither is firing, the node's CPU is
            overloaded.
      - alert: QuorumFsyncSlow
        expr: >-
          histogram_quantile(0.99, rate(quorum_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The p99 fsync latency of the Raft log on {{ $labels.instance }} is
            {{ $value | humanizeDuration }}.
          description: >-
            Find out what else writes to the disk (iostat -x, iotop), or give the node a dedicated
            disk.

      # ---- Capacity ----
      - alert: QuorumDiskNearlyFull
        expr: quorum_disk_free_bytes / quorum_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is only {{ $value | humanizePercentage }} free.
          description: >-
            Free disk space or enlarge the file system. The node refuses writes when free space
            falls below disk-free-min.
      - alert: QuorumDiskFull
        expr: quorum_disk_low == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full. Writes are refused with DISKFULL.'
          description: >-
            Free space on the file system of the data directory. Reads and DEL still work. The space
            of deleted keys is freed only by a snapshot, which SAVE starts.
      - alert: QuorumLogNotShrinking
        expr: quorum_log_unsaved_bytes > 2 * quorum_log_unsaved_max_bytes
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.instance }} has written {{ $value | humanize1024 }}B of Raft log since
            its last snapshot.
          description: >-
            The Raft log grows until a snapshot succeeds. The node's log shows why the last snapshot
            failed. The usual cause is a lack of disk space.
      - alert: QuorumMemoryNearlyFull
        expr: >-
          quorum_memory_used_bytes > 0.9 * quorum_memory_max_bytes
          and quorum_memory_max_bytes > 0 and quorum_memory_evicts == 0
          unless quorum_data_max_bytes > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The data on {{ $labels.instance }} uses {{ $value | humanize1024 }}B, over 90 % of
            maxmemory.
          description: >-
            Above maxmemory, writes are refused with OOM. Delete keys, give them a time to live, or
            raise the limit with CONFIG SET maxmemory on any node.
      - alert: QuorumDataNearlyFull
        expr: >-
          (quorum_data_bytes / (quorum_data_max_bytes > 0) > 0.9
          or quorum_memory_pinned_bytes / (quorum_memory_pinned_max_bytes > 0) > 0.9)
          and quorum_memory_evicts == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The data on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxdata, or
            of the memory for keys.
          description: >-
            At either limit, writes are refused with OOM. Compare data_bytes and pinned_memory in
            INFO with their limits. Delete keys, or raise maxdata or maxmemory.
      - alert: QuorumColdReadsSlow
        expr: >-
          histogram_quantile(0.99, rate(quorum_cold_read_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'One in 100 reads of cold values on {{ $labels.instance }} takes over 100 ms.'
          description: >-
            The disk is slow or overloaded. Use a local SSD, or raise maxmemory so that more values
            stay in memory.
      - alert: QuorumSafeMemoryLimitNear
        expr: >-
          quorum_memory_safe_limit_used_bytes / (quorum_memory_safe_limit_bytes > 0) > 0.9
          and quorum_memory_evicts == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The data on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of the safe
            memory limit.
          description: >-
            At the limit, writes are refused with OOM. Delete keys, or give more memory to the node
            that memory_safe_limit_member in INFO names.
      - alert: QuorumSafeMemoryLimitReached
        expr: quorum_memory_safe_limit_reached == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Node {{ $labels.instance }} refuses writes at the safe memory limit.'
          description: >-
            Reads and DEL still work. Delete keys, or give more memory to the node that
            memory_safe_limit_member in INFO names.
      - alert: QuorumClientsNearLimit
        expr: quorum_connected_clients > 0.9 * quorum_clients_max
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $value }} clients are connected to {{ $labels.instance }}, over 90 % of maxclients.
          description: >-
            At maxclients, new connections are refused. CLIENT LIST shows the clients. Set the
            timeout option to close idle connections, or raise maxclients.

      # ---- Shards ----
      - alert: QuorumShardUnreachable
        expr: min by (job, cluster, peer_shard) (quorum_shard_reachable) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Nodes of other shards hear nothing from shard {{ $labels.peer_shard }}.'
          description: >-
            Run quorumctl shards. If that shard has no leader, restart its nodes. Otherwise check
            for a firewall between the Raft ports of the shards.
      - alert: QuorumSlotsFrozen
        expr: max without (instance) (quorum_shard_slots_frozen) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Shard {{ $labels.shard }} cannot finish handing over {{ $value }} slots.'
          description: >-
            Commands for these slots fail until the source and the target of the move both have a
            leader and reach each other. quorumctl shards names them. The move then ends by itself.
      - alert: QuorumLockOld
        expr: max without (instance) (quorum_shard_oldest_lock_seconds) > 10
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            A transaction has kept keys of shard {{ $labels.shard }} locked for {{ $value |
            humanizeDuration }}.
          description: >-
            Commands for these keys wait or fail. quorumctl status names the keys, and the shard
            that must decide the transaction. Check that this shard has a leader and is reachable.
      - alert: QuorumMovesRollBack
        expr: >-
          max without (instance) (sum without (outcome) (
            increase(quorum_shard_moves_total{outcome!~"done|cancelled"}[30m]))) > 2.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Moves from or to shard {{ $labels.shard }} keep being rolled back.'
          description: >-
            No data is lost, but the slots stay where they are. QUORUM SHARDS and the nodes' logs
            give the cause and the remedy for each move.
      - alert: QuorumShardCannotJoin
        expr: quorum_shard_joining == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} has not joined the cluster that shard-of names.'
          description: >-
            shard_join_problem in INFO gives the cause. If it is empty, check that shard-of is the
            Raft address of a running node, and that both have the same secret and TLS options.
      - alert: QuorumShardsUneven
        expr: >-
          max by (job, cluster, shard) (
            quorum_shard_memory_bytes > 0.5 * (quorum_shard_memory_limit_bytes > 0))
          > on (job, cluster) group_left 2 * min by (job, cluster) (quorum_shard_memory_bytes)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: >-
            Shard {{ $labels.shard }} is over half full, and has more than twice the data of the
            smallest shard.
          description: >-
            Run quorumctl rebalance --by size. If that does not help, look for a very large key or hash tag,
            because a slot cannot be split.
      - alert: QuorumShardLabelWrong
        expr: >-
          max without (instance) (quorum_shard_number)
          != min without (instance) (quorum_shard_number)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Nodes of different shards have the same labels in Prometheus.'
          description: >-
            Give each target the label shard, as in the example prometheus.yml. Without it,
            QuorumInsufficientMembers can miss a shard that has lost its majority.

      # ---- Backups ----
      - alert: QuorumArchiveLags
        # A node that is cut off misses the archiver's reports, so the least lag counts.
        expr: min without (instance) (quorum_archive_lag_seconds and quorum_archives > 0) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A continuous archive lacks the last {{ $value | humanizeDuration }} of changes.'
          description: >-
            Check the archiver's output, and restart it. If it is gone for good, run quorumctl
            backup --forget, so that the nodes stop retaining their Raft log for it.
      - alert: QuorumBackupOld
        # Any node may serve a backup, and reports 0 again after a restart. A backup has all shards.
        expr: >-
          time() - (max without (instance, shard) (
            max_over_time(quorum_backup_last_time_seconds[14d])) > 0) > 26 * 3600
          unless max without (instance, shard) (quorum_archives) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The last backup was taken {{ $value | humanizeDuration }} ago.'
          description: >-
            Check the job that runs quorumctl backup. If it runs less often than daily, raise the
            limit of this rule.

      # ---- Maintenance ----
      - alert: QuorumLevelHeldBack
        expr: quorum_raft_level < quorum_raft_level_known
        for: 1d
        labels:
          severity: info
        annotations:
          summary: >-
            The upgrade is unfinished. Node {{ $labels.instance }} is still at feature level
            {{ $value }}.
          description: >-
            A member runs an older version or has not connected since the upgrade.
            raft_level_waits_for in INFO names it. Upgrade, start or remove that member.
      - alert: QuorumCertificateExpiring
        expr: quorum_tls_certificate_end_time_seconds - time() < 30 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires within 30 days.'
          description: >-
            Renew the node's certificate, its chain or the CA. The node's log names the certificate.
      - alert: QuorumCertificateExpiryImminent
        expr: quorum_tls_certificate_end_time_seconds - time() < 3 * 86400
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires within 3 days, or has expired.'
          description: >-
            New TLS connections fail once it has expired. Renew it now. The node's log names the
            certificate.
      - alert: QuorumClockOff
        expr: abs(quorum_clock_error_seconds) > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} differs from the other nodes by {{ $value }} s.
          description: >-
            Synchronize the clock (timedatectl, chrony). Key expiry uses the median of the nodes'
            clocks.

      # ---- Targets that Prometheus no longer lists, for which up is absent instead of 0 ----
      - alert: QuorumNoTargets
        expr: absent(up{job="quorum"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Prometheus has no target in the job quorum.'
          description: >-
            No other alert can fire. Check that the nodes exist, and check the service discovery and
            the name of the job.
      - alert: QuorumVotersNotScraped
        expr: >-
          max without (instance) (quorum_raft_voters)
          - count without (instance) (
            up{job="quorum"} unless last_over_time(quorum_raft_is_learner[7d]) == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Prometheus has no target for {{ $value }} of the voters.'
          description: >-
            Compare the targets with quorumctl members. Start the missing nodes or add their
            targets. Remove a permanently lost member with quorumctl remove.
      - alert: QuorumShardNotScraped
        expr: >-
          count by (job, cluster, shard) (
            label_replace(quorum_shard_reachable, "shard", "$1", "peer_shard", "(.*)"))
          unless on (job, cluster, shard) up
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Prometheus has no target for shard {{ $labels.shard }}.'
          description: >-
            Compare the targets with quorumctl shards. Start the missing nodes, or add their targets
            with the label shard.

  # The short interval lets these alerts fire within a minute, if the nodes are scraped every 15 s.
  - name: quorum-deployment
    interval: 5s
    rules:
      - alert: QuorumDeploymentIncomplete
        expr: >-
          max without (instance) (quorum_health_findings{
            rule=~"member_missing|shard_missing|archiver_missing|standby_archiver_missing"}) > 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: 'A part of the deployment is not running: {{ $labels.rule }}.'
          description: Run quorumctl status, which names the part and the remedy.
      - alert: QuorumExpectedMemberDown
        expr: >-
          max without (instance, rule) (quorum_health_findings{rule="member_down"}
            and ignoring (rule) quorum_health_expects_members == 1) > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} of the expected nodes do not respond to their peers.'
          description: Run quorumctl status, which names the nodes and the remedy.
