# alerts_test.yml -- for promtool: how long a trouble has to last, where bounds are, what is said.
rule_files:
  - ../../conf/prometheus/alerts.yml
evaluation_interval: 15s

tests:
  - name: a node that is away for as long as a start takes is nobody's business
    interval: 15s
    input_series:
      - {series: 'up{job="quorum",cluster="main",instance="a"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="main",instance="b"}', values: '1x3 0x100'}
      - {series: 'up{job="quorum",cluster="main",instance="c"}', values: '1x100'}
      - {series: 'up{job="other",cluster="main",instance="d"}', values: '0x100'}
    alert_rule_test:
      - {eval_time: 3m, alertname: QuorumMemberDown}
      - {eval_time: 10m, alertname: QuorumInsufficientMembers}
      - eval_time: 5m
        alertname: QuorumMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: quorum, cluster: main, instance: b}
            exp_annotations:
              summary: 'Node b is not responding.'
              description: >-
                Check its log for the cause and restart it. If its machine is permanently lost,
                remove the member with quorumctl remove and add a new node.

  - name: half of four nodes are no majority, and the other cluster is well
    interval: 15s
    input_series:
      - {series: 'up{job="quorum",cluster="four",instance="a"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="four",instance="b"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="four",instance="c"}', values: '0x100'}
      - {series: 'up{job="quorum",cluster="four",instance="d"}', values: '0x100'}
      - {series: 'up{job="quorum",cluster="five",instance="e"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="five",instance="f"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="five",instance="g"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="five",instance="h"}', values: '0x100'}
      - {series: 'up{job="quorum",cluster="five",instance="i"}', values: '0x100'}
    alert_rule_test:
      - eval_time: 5m
        alertname: QuorumInsufficientMembers
        exp_alerts:
          - exp_labels: {severity: critical, job: quorum, cluster: four}
            exp_annotations:
              summary: 'Only 2 nodes are responding. Without a majority, writes are refused.'
              description: >-
                Restart the other nodes. If a majority is permanently lost, use quorumctl recover to
                create a new cluster from a surviving node.

  - name: learners that are down or far away raise no alert about the voters
    interval: 15s
    input_series:
      - {series: 'up{job="quorum",instance="a"}', values: '1x100'}
      - {series: 'up{job="quorum",instance="b"}', values: '1x3 0x100'}
      - {series: 'quorum_raft_is_learner{job="quorum",instance="a"}', values: '0x100'}
      - {series: 'quorum_raft_is_learner{job="quorum",instance="b"}', values: '1x3'}
      - {series: 'quorum_raft_peer_is_learner{instance="a",peer="b"}', values: '1x100'}
      - series: 'quorum_raft_peer_round_trip_time_seconds_bucket{instance="a",peer="b",le="0.5"}'
        values: '0+1x100'
      - series: 'quorum_raft_peer_round_trip_time_seconds_bucket{instance="a",peer="b",le="+Inf"}'
        values: '0+1x100'
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorumInsufficientMembers}
      - {eval_time: 20m, alertname: QuorumPeerSlow}

  - name: without maxmemory there is no limit to come near to, and a cache may be full
    interval: 15s
    input_series:
      - {series: 'quorum_memory_used_bytes{instance="a"}', values: '950x100'}
      - {series: 'quorum_memory_max_bytes{instance="a"}', values: '0x100'}
      - {series: 'quorum_memory_used_bytes{instance="b"}', values: '890x100'}
      - {series: 'quorum_memory_max_bytes{instance="b"}', values: '1000x100'}
      - {series: 'quorum_memory_used_bytes{instance="c"}', values: '990x100'}
      - {series: 'quorum_memory_max_bytes{instance="c"}', values: '1000x100'}
      - {series: 'quorum_memory_evicts{instance="a"}', values: '0x100'}
      - {series: 'quorum_memory_evicts{instance="b"}', values: '0x100'}
      - {series: 'quorum_memory_evicts{instance="c"}', values: '1x100'}
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorumMemoryNearlyFull}

  - name: one shard of three has lost its majority, although most nodes of the cluster respond
    interval: 15s
    input_series:
      - {series: 'up{job="quorum",cluster="main",shard="0",instance="a"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="main",shard="1",instance="b"}', values: '1x100'}
      - {series: 'up{job="quorum",cluster="main",shard="2",instance="c"}', values: '0x100'}
      - {series: 'quorum_shard_number{cluster="main",shard="0",instance="a"}', values: '0x100'}
      - {series: 'quorum_shard_number{cluster="main",shard="1",instance="b"}', values: '1x100'}
      - {series: 'quorum_shard_reachable{shard="0",instance="a",peer_shard="1"}', values: '1x9 0x2 1x90'}
      - {series: 'quorum_shard_reachable{shard="0",instance="a",peer_shard="2"}', values: '0x100'}
      - {series: 'quorum_shard_reachable{shard="1",instance="b",peer_shard="2"}', values: '0x100'}
    alert_rule_test:
      - {eval_time: 15m, alertname: QuorumShardLabelWrong}
      - eval_time: 3m
        alertname: QuorumInsufficientMembers
        exp_alerts:
          - exp_labels: {severity: critical, job: quorum, cluster: main, shard: '2'}
            exp_annotations:
              summary: 'Only 0 nodes are responding. Without a majority, writes are refused.'
              description: >-
                Restart the other nodes. If a majority is permanently lost, use quorumctl recover to
                create a new cluster from a surviving node.
      - eval_time: 3m
        alertname: QuorumShardUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, peer_shard: '2'}
            exp_annotations:
              summary: 'Nodes of other shards hear nothing from shard 2.'
              description: >-
                Run quorumctl shards. If that shard has no leader, restart its nodes. Otherwise
                check for a firewall between the Raft ports of the shards.

  - name: slots may be frozen at one scrape, but not for a minute
    interval: 15s
    input_series:
      - {series: 'quorum_shard_slots_frozen{shard="1",instance="a"}', values: '0 100 0x10 100x100'}
      - {series: 'quorum_shard_slots_frozen{shard="1",instance="b"}', values: '0 100 0x10 100x100'}
    alert_rule_test:
      - {eval_time: 15s, alertname: QuorumSlotsFrozen}
      - eval_time: 5m
        alertname: QuorumSlotsFrozen
        exp_alerts:
          - exp_labels: {severity: critical, shard: '1'}
            exp_annotations:
              summary: 'Shard 1 cannot finish handing over 100 slots.'
              description: >-
                Commands for these slots fail until the source and the target of the move both have
                a leader and reach each other. quorumctl shards names them. The move then ends by
                itself.

  - name: two rollbacks, cancelled moves, a quick join and uneven but nearly empty shards are normal
    interval: 1m
    input_series:
      - {series: 'quorum_shard_moves_total{instance="a",outcome="done"}', values: '0+5x100'}
      - {series: 'quorum_shard_moves_total{instance="a",outcome="cancelled"}', values: '0+1x100'}
      - {series: 'quorum_shard_moves_total{instance="a",outcome="timed-out"}', values: '0x40 2x60'}
      - {series: 'quorum_shard_moves_total{instance="b",outcome="timed-out"}', values: '0x40 2x60'}
      - {series: 'quorum_shard_joining{instance="a"}', values: '1x2 0x100'}
      - {series: 'quorum_shard_memory_bytes{cluster="empty",shard="0"}', values: '40x100'}
      - {series: 'quorum_shard_memory_bytes{cluster="empty",shard="1"}', values: '1x100'}
      - {series: 'quorum_shard_memory_limit_bytes{cluster="empty",shard="0"}', values: '100x100'}
      - {series: 'quorum_shard_memory_bytes{cluster="even",shard="0"}', values: '80x100'}
      - {series: 'quorum_shard_memory_bytes{cluster="even",shard="1"}', values: '50x100'}
      - {series: 'quorum_shard_memory_limit_bytes{cluster="even",shard="0"}', values: '100x100'}
    alert_rule_test:
      - {eval_time: 2m, alertname: QuorumShardCannotJoin}
      - {eval_time: 55m, alertname: QuorumMovesRollBack}
      - {eval_time: 65m, alertname: QuorumShardsUneven}

  - name: one node is quarantined
    interval: 1m
    input_series:
      - {series: 'quorum_raft_quarantined_index{instance="a"}', values: '0x10'}
      - {series: 'quorum_raft_quarantined_index{instance="b"}', values: '0 77x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: QuorumNodeQuarantined
        exp_alerts:
          - exp_labels: {severity: critical, instance: b}
            exp_annotations:
              summary: 'Node b is quarantined: it crashed twice in one command.'
              description: >-
                The node applies no further writes. Run quorumctl status to see the command, and
                quorumctl skip to make it fail on every node.

  - name: the safe limit matters when it is known and near, and no keys are evicted
    interval: 1m
    input_series:
      - {series: 'quorum_memory_safe_limit_used_bytes{instance="near"}', values: '95x20'}
      - {series: 'quorum_memory_safe_limit_bytes{instance="near"}', values: '100x20'}
      - {series: 'quorum_memory_evicts{instance="near"}', values: '0x20'}
      - {series: 'quorum_memory_safe_limit_used_bytes{instance="below"}', values: '89x20'}
      - {series: 'quorum_memory_safe_limit_bytes{instance="below"}', values: '100x20'}
      - {series: 'quorum_memory_evicts{instance="below"}', values: '0x20'}
      - {series: 'quorum_memory_safe_limit_used_bytes{instance="cache"}', values: '99x20'}
      - {series: 'quorum_memory_safe_limit_bytes{instance="cache"}', values: '100x20'}
      - {series: 'quorum_memory_evicts{instance="cache"}', values: '1x20'}
      - {series: 'quorum_memory_safe_limit_used_bytes{instance="unknown"}', values: '5x20'}
      - {series: 'quorum_memory_safe_limit_bytes{instance="unknown"}', values: '0x20'}
      - {series: 'quorum_memory_evicts{instance="unknown"}', values: '0x20'}
      - {series: 'quorum_memory_safe_limit_reached{instance="near"}', values: '0x10 1x10'}
    alert_rule_test:
      - eval_time: 10m
        alertname: QuorumSafeMemoryLimitNear
        exp_alerts:
          - exp_labels: {severity: warning, instance: near}
            exp_annotations:
              summary: 'The data on near uses 95% of the safe memory limit.'
              description: >-
                At the limit, writes are refused with OOM. Delete keys, or give more memory to the
                node that memory_safe_limit_member in INFO names.
      - {eval_time: 10m, alertname: QuorumSafeMemoryLimitReached}
      - eval_time: 15m
        alertname: QuorumSafeMemoryLimitReached
        exp_alerts:
          - exp_labels: {severity: critical, instance: near}
            exp_annotations:
              summary: 'Node near refuses writes at the safe memory limit.'
              description: >-
                Reads and DEL still work. Delete keys, or give more memory to the node that
                memory_safe_limit_member in INFO names.

  - name: with maxdata, a full memory is normal, but not a full disk limit or slow reads
    interval: 1m
    input_series:
      - {series: 'quorum_memory_used_bytes{instance="a"}', values: '99x20'}
      - {series: 'quorum_memory_max_bytes{instance="a"}', values: '100x20'}
      - {series: 'quorum_memory_evicts{instance="a"}', values: '0x20'}
      - {series: 'quorum_data_max_bytes{instance="a"}', values: '1000x20'}
      - {series: 'quorum_data_bytes{instance="a"}', values: '500x10 950x10'}
      - {series: 'quorum_cold_read_duration_seconds_bucket{instance="a",le="0.128"}', values: '0+90x20'}
      - {series: 'quorum_cold_read_duration_seconds_bucket{instance="a",le="0.256"}', values: '0+100x20'}
      - {series: 'quorum_cold_read_duration_seconds_bucket{instance="a",le="+Inf"}', values: '0+100x20'}
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorumMemoryNearlyFull}
      - {eval_time: 10m, alertname: QuorumDataNearlyFull}
      - eval_time: 20m
        alertname: QuorumDataNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'The data on a uses 95% of maxdata, or of the memory for keys.'
              description: >-
                At either limit, writes are refused with OOM. Compare data_bytes and pinned_memory
                in INFO with their limits. Delete keys, or raise maxdata or maxmemory.
      - eval_time: 20m
        alertname: QuorumColdReadsSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'One in 100 reads of cold values on a takes over 100 ms.'
              description: >-
                The disk is slow or overloaded. Use a local SSD, or raise maxmemory so that more
                values stay in memory.

  - name: an old lock raises one alert for its shard, and a series of short locks none
    interval: 1m
    input_series:
      - {series: 'quorum_shard_oldest_lock_seconds{shard="0",instance="a"}', values: '2x10'}
      - {series: 'quorum_shard_oldest_lock_seconds{shard="1",instance="b"}', values: '0+60x10'}
      - {series: 'quorum_shard_oldest_lock_seconds{shard="1",instance="c"}', values: '0+60x10'}
    alert_rule_test:
      - eval_time: 3m
        alertname: QuorumLockOld
        exp_alerts:
          - exp_labels: {severity: critical, shard: '1'}
            exp_annotations:
              summary: 'A transaction has kept keys of shard 1 locked for 3m 0s.'
              description: >-
                Commands for these keys wait or fail. quorumctl status names the keys, and the shard
                that must decide the transaction. Check that this shard has a leader and is
                reachable.

  - name: a certificate is reported 30 days before it expires, and urgently 3 days before
    interval: 1m
    input_series:
      - {series: 'quorum_tls_certificate_end_time_seconds{instance="a"}', values: '2678400x130'}
      - {series: 'quorum_tls_certificate_end_time_seconds{instance="b"}', values: '264600x130'}
    alert_rule_test:
      - eval_time: 70m
        alertname: QuorumCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: 'A certificate of b expires within 30 days.'
              description: >-
                Renew the node's certificate, its chain or the CA. The node's log names the
                certificate.
      - {eval_time: 70m, alertname: QuorumCertificateExpiryImminent}
      - eval_time: 2h
        alertname: QuorumCertificateExpiryImminent
        exp_alerts:
          - exp_labels: {severity: critical, instance: b}
            exp_annotations:
              summary: 'A certificate of b expires within 3 days, or has expired.'
              description: >-
                New TLS connections fail once it has expired. Renew it now. The node's log names the
                certificate.

  - name: the target of a voter vanishes, for which a learner does not make up, and then all do
    interval: 1m
    input_series:
      - {series: 'up{job="quorum",instance="a"}', values: '1x30 stale'}
      - {series: 'up{job="quorum",instance="b"}', values: '0x30 stale'}
      - {series: 'up{job="quorum",instance="c"}', values: '1x10 stale'}
      - {series: 'up{job="quorum",instance="d"}', values: '1x30 stale'}
      - {series: 'quorum_raft_is_learner{job="quorum",instance="d"}', values: '1x30 stale'}
      - {series: 'quorum_raft_voters{job="quorum",instance="a"}', values: '3x30 stale'}
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorumVotersNotScraped}
      - eval_time: 20m
        alertname: QuorumVotersNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, job: quorum}
            exp_annotations:
              summary: 'Prometheus has no target for 1 of the voters.'
              description: >-
                Compare the targets with quorumctl members. Start the missing nodes or add their
                targets. Remove a permanently lost member with quorumctl remove.
      - {eval_time: 20m, alertname: QuorumNoTargets}
      - eval_time: 40m
        alertname: QuorumNoTargets
        exp_alerts:
          - exp_labels: {severity: critical, job: quorum}
            exp_annotations:
              summary: 'Prometheus has no target in the job quorum.'
              description: >-
                No other alert can fire. Check that the nodes exist, and check the service discovery
                and the name of the job.

  - name: all targets of one shard vanish
    interval: 1m
    input_series:
      - {series: 'up{job="quorum",cluster="main",shard="0",instance="a"}', values: '1x30'}
      - {series: 'up{job="quorum",cluster="main",shard="1",instance="b"}', values: '1x10 stale'}
      - {series: 'up{job="quorum",cluster="other",shard="1",instance="c"}', values: '1x30'}
      - series: 'quorum_shard_reachable{job="quorum",cluster="main",shard="0",peer_shard="1",instance="a"}'
        values: '1x30'
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorumShardNotScraped}
      - eval_time: 20m
        alertname: QuorumShardNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, job: quorum, cluster: main, shard: '1'}
            exp_annotations:
              summary: 'Prometheus has no target for shard 1.'
              description: >-
                Compare the targets with quorumctl shards. Start the missing nodes, or add their
                targets with the label shard.

  - name: an archive lags only if no node has a newer report
    interval: 1m
    input_series:
      - {series: 'quorum_archives{cluster="late",instance="a"}', values: '1x20'}
      - {series: 'quorum_archive_lag_seconds{cluster="late",instance="a"}', values: '0+60x20'}
      - {series: 'quorum_archives{cluster="late",instance="empty"}', values: '0x20'}
      - {series: 'quorum_archive_lag_seconds{cluster="late",instance="empty"}', values: '0x20'}
      - {series: 'quorum_archives{cluster="well",instance="b"}', values: '1x20'}
      - {series: 'quorum_archive_lag_seconds{cluster="well",instance="b"}', values: '2x20'}
      - {series: 'quorum_archives{cluster="well",instance="cut-off"}', values: '1x20'}
      - {series: 'quorum_archive_lag_seconds{cluster="well",instance="cut-off"}', values: '0+60x20'}
    alert_rule_test:
      - {eval_time: 6m, alertname: QuorumArchiveLags}
      - eval_time: 10m
        alertname: QuorumArchiveLags
        exp_alerts:
          - exp_labels: {severity: warning, cluster: late}
            exp_annotations:
              summary: 'A continuous archive lacks the last 10m 0s of changes.'
              description: >-
                Check the archiver's output, and restart it. If it is gone for good, run quorumctl
                backup --forget, so that the nodes stop retaining their Raft log for it.

  - name: a node is behind, unless the other nodes share its lag
    interval: 1m
    input_series:
      - {series: 'quorum_raft_lag_seconds{instance="slow"}', values: '9x20'}
      - {series: 'quorum_raft_is_behind{instance="slow"}', values: '1x20'}
      - {series: 'quorum_raft_lag_seconds{instance="busy"}', values: '9x20'}
      - {series: 'quorum_raft_is_behind{instance="busy"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 14m, alertname: QuorumNodeBehind}
      - eval_time: 16m
        alertname: QuorumNodeBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: slow}
            exp_annotations:
              summary: 'Node slow is 9s behind.'
              description: >-
                Run quorumctl status to see its progress. If it is not gaining, check its network
                link, disk and CPU, or reduce the writes.

  - name: a backup is old also after a restart, but not without backups or with an archive
    interval: 5m
    input_series:
      - {series: 'quorum_backup_last_time_seconds{cluster="old",instance="a"}', values: '3600x20 0x330'}
      - {series: 'quorum_backup_last_time_seconds{cluster="never",instance="b"}', values: '0x350'}
      - {series: 'quorum_backup_last_time_seconds{cluster="archived",instance="c"}', values: '60x350'}
      - {series: 'quorum_archives{cluster="archived",instance="c"}', values: '1x350'}
      - {series: 'quorum_backup_last_time_seconds{cluster="well",instance="d"}', values: '60x350'}
      - series: 'quorum_backup_last_time_seconds{cluster="well",instance="e"}'
        values: '0x290 86400x10 0x50'
    alert_rule_test:
      - {eval_time: 27h, alertname: QuorumBackupOld}
      - eval_time: 28h
        alertname: QuorumBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, cluster: old}
            exp_annotations:
              summary: 'The last backup was taken 1d 3h 0m 0s ago.'
              description: >-
                Check the job that runs quorumctl backup. If it runs less often than daily, raise
                the limit of this rule.

  - name: a standby lags if it lacks entries from a minute ago, however few
    interval: 15s
    input_series:
      - {series: 'quorum_raft_peer_is_learner{peer="cut"}', values: '1x12'}
      - {series: 'quorum_raft_peer_match_index{peer="cut"}', values: '7x12'}
      - {series: 'quorum_raft_peer_lag_entries{peer="cut"}', values: '2x12'}
      - {series: 'quorum_raft_peer_is_learner{peer="busy"}', values: '1x12'}
      - {series: 'quorum_raft_peer_match_index{peer="busy"}', values: '0+9000x12'}
      - {series: 'quorum_raft_peer_lag_entries{peer="busy"}', values: '500x12'}
      - {series: 'quorum_raft_peer_is_learner{peer="idle"}', values: '1x12'}
      - {series: 'quorum_raft_peer_match_index{peer="idle"}', values: '7x12'}
      - {series: 'quorum_raft_peer_lag_entries{peer="idle"}', values: '0x12'}
      - {series: 'quorum_raft_peer_is_learner{peer="voter"}', values: '0x12'}
      - {series: 'quorum_raft_peer_match_index{peer="voter"}', values: '7x12'}
      - {series: 'quorum_raft_peer_lag_entries{peer="voter"}', values: '2x12'}
    alert_rule_test:
      - {eval_time: 75s, alertname: QuorumStandbyLags}
      - eval_time: 90s
        alertname: QuorumStandbyLags
        exp_alerts:
          - exp_labels: {severity: warning, peer: cut}
            exp_annotations:
              summary: 'A failover to cut would lose up to 2 log entries.'
              description: Check that the learner runs, and check its network link, disk and CPU.
