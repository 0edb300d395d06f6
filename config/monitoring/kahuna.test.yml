# When each alert fires, and that no other one does then: promtool test rules kahuna.test.yml. A cluster of three nodes, scraped every 10 s.
rule_files: [kahuna.rules.yml]
evaluation_interval: 10s

tests:
  - name: "a restart of one node after the other, and a node that is cut off from the others"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x10 0x5 1x45' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="0"}', values: '1x10 stale _x4 0 1x44' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="0"}', values: '1x20 0x1 1x38' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n3", partition="0"}', values: '1x10 0x30 1x18' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x10 stale _x4 1x45' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n3"}', values: '1x10 0x20 1x30' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '1x10 0x5 1x45' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n3"}', values: '1x10 0x20 1x30' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n1"}', values: '1x10 0x5 1x45' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n2"}', values: '1x10 0x20 1x30' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n3"}', values: '1x60' }
    promql_expr_test:
      - { eval_time: 2m, expr: &firing 'count by (alertname, severity) (ALERTS{alertstate="firing"})', exp_samples: [] }
      - { eval_time: 2m30s, expr: *firing, exp_samples: [] }
      - { eval_time: 4m30s, expr: *firing, exp_samples: [] }
      - { eval_time: 9m, expr: *firing, exp_samples: [] }

  - name: "one of three nodes is down for good: the other two serve"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '0x60' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="0"}', values: '_x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="0"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n3", partition="0"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n3"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n1"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n2"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n3"}', values: '1x60' }
    promql_expr_test:
      - { eval_time: 4m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 5m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaMemberDown", severity="warning"}', value: 1 }] }

  - name: "one of three nodes is cut off from the others for good, and Prometheus still reaches it"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="0"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="0"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n3", partition="0"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n3"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n3"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n1"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n2"}', values: '0x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n3"}', values: '1x60' }
    promql_expr_test:
      - { eval_time: 4m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 5m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaMemberDown", severity="warning"}', value: 1 }] }

  - name: "a connected node lacks a few entries of two logs in an idle cluster, and catches up after 20 minutes"
    interval: 1m
    input_series:
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x40' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="0"}', values: '60x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="0"}', values: '60x40' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="1"}', values: '60x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="1"}', values: '60x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="0"}', values: '57x20 60x19' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="1"}', values: '58x20 60x19' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x40' }
    promql_expr_test:
      - { eval_time: 9m, expr: *firing, exp_samples: [] }
      - { eval_time: 11m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaReplicaBehind", severity="warning"}', value: 1 }] }
      - { eval_time: 22m, expr: *firing, exp_samples: [] }

  - name: "a node applies entries more slowly than they are committed, and another one is always a moment behind"
    interval: 1m
    input_series:
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x40' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="0"}', values: '1000+60000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="0"}', values: '1000+60000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="0"}', values: '1000+6000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n3", partition="0"}', values: '100+60000x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n1"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n3", node="n3"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n3"}', values: '1x40' }
    promql_expr_test:
      - { eval_time: 14m, expr: *firing, exp_samples: [] }
      - { eval_time: 17m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaReplicaBehind", severity="warning"}', value: 1 }] }
      - { eval_time: 39m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaReplicaBehind", severity="warning"}', value: 1 }] }

  - name: "a node restarts under load, and needs eight minutes to catch up"
    interval: 1m
    input_series:
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x40' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="0"}', values: '1000+1000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="0"}', values: '1000+1000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="0"}', values: '1000+1000x5 stale _x2 6000x7 18000+1000x23' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '1x5 stale _x2 1x31' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x5 stale _x2 1x31' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x5 0x2 1x31' }
    promql_expr_test:
      - { eval_time: 8m, expr: *firing, exp_samples: [] }
      - { eval_time: 12m, expr: *firing, exp_samples: [] }
      - { eval_time: 16m, expr: *firing, exp_samples: [] }
      - { eval_time: 18m, expr: *firing, exp_samples: [] }
      - { eval_time: 22m, expr: *firing, exp_samples: [] }
      - { eval_time: 30m, expr: *firing, exp_samples: [] }

  - name: "a node that is cut off is reported as down, and not as behind"
    interval: 1m
    input_series:
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x40' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="0"}', values: '1000+1000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="0"}', values: '1000+1000x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="0"}', values: '1000x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '0x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '0x40' }
    promql_expr_test:
      - { eval_time: 30m, expr: 'ALERTS{alertname="KahunaReplicaBehind"}', exp_samples: [] }

  - name: "a partition joins a shared log whose index is lower, and one node reports the resting log of a guest"
    interval: 1m
    input_series:
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x40' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="1"}', values: '2199023255600x5 70x34' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="1"}', values: '2199023255600x5 70x34' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="2"}', values: '70x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="2"}', values: '70x40' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="1"}', values: '2199023255600x5 70x34' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n2", partition="2"}', values: '5x40' }
      - { series: 'kahuna_partition_shares_log{job="kahuna", instance="n2", partition="2"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n1"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n2", node="n2"}', values: '1x40' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x40' }
    promql_expr_test:
      - { eval_time: 8m, expr: 'ALERTS{alertname="KahunaReplicaBehind"}', exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [] }

  - name: "a new replica gets no snapshot for hours"
    interval: 1m
    input_series:
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x140' }
      - { series: 'kahuna_raft_commit_index{job="kahuna", instance="n1", partition="0"}', values: '1000+1000x140' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n1", partition="0"}', values: '1000+1000x140' }
      - { series: 'kahuna_raft_applied_index{job="kahuna", instance="n4", partition="0"}', values: '0x140' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n4", node="n1"}', values: '1x140' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n4", node="n4"}', values: '1x140' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n4"}', values: '1x140' }
    promql_expr_test:
      - { eval_time: 1h, expr: *firing, exp_samples: [] }
      - { eval_time: 2h9m, expr: *firing, exp_samples: [] }
      - { eval_time: 2h11m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaReplicaBehind", severity="warning"}', value: 1 }] }

  - name: "a cluster of one node is complete"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x60' }
    promql_expr_test:
      - { eval_time: 9m, expr: *firing, exp_samples: [] }

  - name: "five nodes, and all three that hold partition 7 are down"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x6 0x54' }
      - { series: 'up{job="kahuna", instance="n4"}', values: '1x6 0x54' }
      - { series: 'up{job="kahuna", instance="n5"}', values: '1x6 0x54' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="0"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="7"}', values: '1x6 0x54' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="0"}', values: '1x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="7"}', values: '1x6 0x54' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n3", partition="7"}', values: '1x6 stale' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n4", partition="7"}', values: '1x6 stale' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n5", partition="7"}', values: '1x6 stale' }
    promql_expr_test:
      - { eval_time: 1m30s, expr: *firing, exp_samples: [] }
      - { eval_time: 1m50s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaPartitionWithoutLeader", severity="critical"}', value: 1 }] }

  - name: "two of three nodes are down: what is left knows no leader"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x6 0x54' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x6 0x54' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="0"}', values: '1x6 0x54' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="0"}', values: '1x6 stale' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n3", partition="0"}', values: '1x6 stale' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n1"}', values: '1x60' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n2"}', values: '1x6 0x54' }
      - { series: 'kahuna_peer_alive{job="kahuna", instance="n1", node="n3"}', values: '1x6 0x54' }
    promql_expr_test:
      - { eval_time: 1m30s, expr: *firing, exp_samples: [] }
      - { eval_time: 1m50s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaPartitionWithoutLeader", severity="critical"}', value: 1 }] }

  - name: "the whole cluster is down, and another one is not"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x6 0x54' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x6 0x54' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x6 0x54' }
      - { series: 'up{job="kahuna-test", instance="t1"}', values: '1x60' }
      - { series: 'up{job="shop", instance="s1"}', values: '0x60' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n1", partition="0"}', values: '1x6 stale' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n2", partition="0"}', values: '1x6 stale' }
      - { series: 'kahuna_partition_has_leader{job="kahuna", instance="n3", partition="0"}', values: '1x6 stale' }
    promql_expr_test:
      - { eval_time: 1m30s, expr: *firing, exp_samples: [] }
      - { eval_time: 1m50s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDown", severity="critical"}', value: 1 }] }

  - name: "one full disk of three refuses nothing"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x60' }
      - { series: 'kahuna_disk_room{job="kahuna", instance="n1"}', values: '0x6 2x54' }
      - { series: 'kahuna_disk_room{job="kahuna", instance="n2"}', values: '0x60' }
      - { series: 'kahuna_takes_data{job="kahuna", instance="n1", partition="0"}', values: '1x6 0x54' }
      - { series: 'kahuna_takes_data{job="kahuna", instance="n2", partition="0"}', values: '1x60' }
      - { series: 'kahuna_raft_is_leader{job="kahuna", instance="n1", partition="0"}', values: '0x60' }
      - { series: 'kahuna_raft_is_leader{job="kahuna", instance="n2", partition="0"}', values: '1x60' }
    promql_expr_test:
      - { eval_time: 1m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 2m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDiskFull", severity="critical"}', value: 1 }] }

  - name: "the leader refuses data"
    interval: 10s
    input_series:
      - { series: 'up{job="kahuna", instance="n1"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n2"}', values: '1x60' }
      - { series: 'up{job="kahuna", instance="n3"}', values: '1x60' }
      - { series: 'kahuna_takes_data{job="kahuna", instance="n1", partition="0"}', values: '1x6 0x54' }
      - { series: 'kahuna_takes_data{job="kahuna", instance="n2", partition="0"}', values: '1x60' }
      - { series: 'kahuna_raft_is_leader{job="kahuna", instance="n1", partition="0"}', values: '1x60' }
      - { series: 'kahuna_raft_is_leader{job="kahuna", instance="n2", partition="0"}', values: '0x60' }
    promql_expr_test:
      - { eval_time: 1m20s, expr: *firing, exp_samples: [] }
      - { eval_time: 1m40s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaWritesRefused", severity="critical"}', value: 1 }] }

  - name: "a disk gets tight"
    interval: 10s
    input_series:
      - { series: 'kahuna_disk_room{job="kahuna", instance="n1"}', values: '0x6 1x100' }
      - { series: 'kahuna_disk_room{job="kahuna", instance="n2"}', values: '0x6 1x20 0x74' }
    promql_expr_test:
      - { eval_time: 10m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 11m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDiskTight", severity="warning"}', value: 1 }] }

  - name: "a damaged record is met"
    interval: 10s
    input_series:
      - { series: 'kahuna_operations_total{job="kahuna", instance="n1", operation="get", result="done"}', values: '0+10x60' }
      - { series: 'kahuna_operations_total{job="kahuna", instance="n1", operation="get", result="data_corrupted"}', values: '_x12 1x48' }
    promql_expr_test:
      - { eval_time: 1m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 2m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDataDamaged", severity="critical"}', value: 1 }] }
      - { eval_time: 8m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDataDamaged", severity="critical"}', value: 1 }] }

  - name: "the background check finds damage, and the node can replace its data only after five minutes"
    interval: 1m
    input_series:
      - { series: 'kahuna_data_damaged{job="kahuna", instance="n1"}', values: '0x4 1x4 0x1500' }
      - { series: 'kahuna_data_replaced_timestamp_seconds{job="kahuna", instance="n1"}', values: '0x9 600x1500' }
    promql_expr_test:
      - { eval_time: 4m, expr: *firing, exp_samples: [] }
      - { eval_time: 6m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDataDamaged", severity="critical"}', value: 1 }] }
      - { eval_time: 11m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDataReplaced", severity="warning"}', value: 1 }] }

  - name: "a verification finds that one replica differs"
    interval: 10s
    input_series:
      - { series: 'kahuna_replica_differs{job="kahuna", instance="n1", partition="0"}', values: '0x60' }
      - { series: 'kahuna_replica_differs{job="kahuna", instance="n2", partition="0"}', values: '0x11 1x48' }
    promql_expr_test:
      - { eval_time: 1m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 2m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaReplicaDiffers", severity="critical"}', value: 1 }] }

  - name: "a restore is abandoned, and another cluster is read-only"
    interval: 10s
    input_series:
      - { series: 'kahuna_partition_mode{job="kahuna", instance="n1", partition="0"}', values: '0x5 2x54' }
      - { series: 'kahuna_raft_is_leader{job="kahuna", instance="n1", partition="0"}', values: '1x60' }
      - { series: 'kahuna_partition_mode{job="kahuna-old", instance="m1", partition="0"}', values: '1x60' }
      - { series: 'kahuna_raft_is_leader{job="kahuna-old", instance="m1", partition="0"}', values: '1x60' }
    promql_expr_test:
      - { eval_time: 5m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 6m30s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaClosed", severity="critical"}', value: 1 }] }

  - name: "one standby keeps pace, another one falls behind, and a third cluster is no standby"
    interval: 1m
    input_series:
      - { series: 'kahuna_partition_mode{job="kahuna-a", instance="a1", partition="0"}', values: '3x30' }
      - { series: 'kahuna_standby_lag_seconds{job="kahuna-a", instance="a1"}', values: '40x30' }
      - { series: 'kahuna_partition_mode{job="kahuna-b", instance="b1", partition="0"}', values: '3x30' }
      - { series: 'kahuna_standby_lag_seconds{job="kahuna-b", instance="b1"}', values: '40+60x30' }
      - { series: 'kahuna_partition_mode{job="kahuna", instance="n1", partition="0"}', values: '0x30' }
      - { series: 'kahuna_standby_lag_seconds{job="kahuna", instance="n1"}', values: '0x30' }
    promql_expr_test:
      - { eval_time: 14m, expr: *firing, exp_samples: [] }
      - { eval_time: 16m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaStandbyBehind", severity="warning"}', value: 1 }] }

  - name: "a disk hangs"
    interval: 10s
    input_series:
      - { series: 'kahuna_disk_hanging{job="kahuna", instance="n1"}', values: '0x6 1x54' }
      - { series: 'kahuna_disk_hanging{job="kahuna", instance="n2"}', values: '0x6 1x3 0x50' }
    promql_expr_test:
      - { eval_time: 1m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 2m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaDiskHangs", severity="warning"}', value: 1 }] }

  - name: "a clock is late"
    interval: 10s
    input_series:
      - { series: 'kahuna_clock_ahead_seconds{job="kahuna", instance="n1"}', values: '0x6 -0.7x54' }
      - { series: 'kahuna_clock_ahead_seconds{job="kahuna", instance="n2"}', values: '0.4x60' }
    promql_expr_test:
      - { eval_time: 1m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 2m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaClockWrong", severity="warning"}', value: 1 }] }

  - name: "two requests in a hundred time out, and one in two hundred elsewhere"
    interval: 10s
    input_series:
      - { series: 'kahuna_operations_total{job="kahuna", instance="n1", operation="set", result="done"}', values: '0+98x100' }
      - { series: 'kahuna_operations_total{job="kahuna", instance="n1", operation="set", result="timeout"}', values: '0+2x100' }
      - { series: 'kahuna_operations_total{job="kahuna-test", instance="t1", operation="set", result="done"}', values: '0+199x100' }
      - { series: 'kahuna_operations_total{job="kahuna-test", instance="t1", operation="set", result="timeout"}', values: '0+1x100' }
    promql_expr_test:
      - { eval_time: 4m, expr: *firing, exp_samples: [] }
      - { eval_time: 6m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaRequestsFail", severity="warning"}', value: 1 }] }

  - name: "the memory for requests stays nearly full on one node, and is full for three minutes on another"
    interval: 10s
    input_series:
      - { series: 'kahuna_request_memory_bytes{job="kahuna", instance="n1", part="http"}', values: '95x20 60 95x39' }
      - { series: 'kahuna_request_memory_max_bytes{job="kahuna", instance="n1", part="http"}', values: '100x60' }
      - { series: 'kahuna_request_memory_bytes{job="kahuna", instance="n1", part="partitions"}', values: '5x60' }
      - { series: 'kahuna_request_memory_max_bytes{job="kahuna", instance="n1", part="partitions"}', values: '35x60' }
      - { series: 'kahuna_request_memory_bytes{job="kahuna", instance="n2", part="http"}', values: '100x18 0x41' }
      - { series: 'kahuna_request_memory_max_bytes{job="kahuna", instance="n2", part="http"}', values: '100x60' }
    promql_expr_test:
      - { eval_time: 4m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 5m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaRequestMemoryFull", severity="warning"}', value: 1 }] }

  - name: "a node runs out of files, and so does another program"
    interval: 10s
    input_series:
      - { series: 'process_open_fds{job="kahuna", instance="n1"}', values: '900x60' }
      - { series: 'process_max_fds{job="kahuna", instance="n1"}', values: '1024x60' }
      - { series: 'kahuna_disk_hanging{job="kahuna", instance="n1"}', values: '0x60' }
      - { series: 'process_open_fds{job="shop", instance="s1"}', values: '900x60' }
      - { series: 'process_max_fds{job="shop", instance="s1"}', values: '1024x60' }
    promql_expr_test:
      - { eval_time: 4m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 5m10s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaFewFilesLeft", severity="warning"}', value: 1 }] }

  - name: "a backup a day and one a minute stop"
    interval: 1m
    input_series:
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-day", instance="n1"}', values: '1x6000' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-day", instance="n2"}', values: '0x6000' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-minute", instance="n1"}', values: '1 60x6000' }
    promql_expr_test:
      - { eval_time: 60m, expr: *firing, exp_samples: [] }
      - { eval_time: 63m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaBackupOld", severity="warning"}', value: 1 }] }

  - name: "a cluster gets its first backup after 70 minutes, and a standby needs none"
    interval: 1m
    input_series:
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna", instance="n1"}', values: '0x70 4260+60x10' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna", instance="n2"}', values: '0x80' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-standby", instance="n1"}', values: '0x80' }
      - { series: 'kahuna_partition_mode{job="kahuna-standby", instance="n1", partition="0"}', values: '3x80' }
      - { series: 'kahuna_standby_lag_seconds{job="kahuna-standby", instance="n1"}', values: '30x80' }
    promql_expr_test:
      - { eval_time: 59m, expr: *firing, exp_samples: [] }
      - { eval_time: 61m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaNoBackup", severity="warning"}', value: 1 }] }
      - { eval_time: 72m, expr: *firing, exp_samples: [] }

  - name: "a node restarts every four minutes, another one twice, and so does a program that is not Kahuna"
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="kahuna", instance="n1"}', values: '0x2 _ 240x2 _ 480x2 _ 720x50' }
      - { series: 'process_start_time_seconds{job="kahuna", instance="n2"}', values: '0x3 240x3 480x50' }
      - { series: 'process_start_time_seconds{job="other", instance="n1"}', values: '0+60x60' }
    promql_expr_test:
      - { eval_time: 11m, expr: *firing, exp_samples: [] }
      - { eval_time: 13m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaNodeRestarts", severity="warning"}', value: 1 }] }
      - { eval_time: 35m, expr: *firing, exp_samples: [] }

  - name: "a node is open to other machines, another one is meant to be, and a third one is not"
    interval: 1m
    input_series:
      - { series: 'kahuna_open{job="kahuna", instance="n1", meant="no"}', values: '1x100' }
      - { series: 'kahuna_open{job="kahuna", instance="n2", meant="yes"}', values: '1x100' }
      - { series: 'kahuna_open{job="kahuna", instance="n3", meant="no"}', values: '0x100' }
    promql_expr_test:
      - { eval_time: 59m, expr: *firing, exp_samples: [] }
      - { eval_time: 61m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaOpen", severity="warning"}', value: 1 }] }

  - name: "a certificate has 30 days left after five minutes, another one years"
    interval: 10s
    input_series:
      - { series: 'kahuna_certificate_expiry_timestamp_seconds{job="kahuna", instance="n1"}', values: '2592300x60' }
      - { series: 'kahuna_certificate_expiry_timestamp_seconds{job="kahuna", instance="n2"}', values: '150000000x60' }
    promql_expr_test:
      - { eval_time: 5m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 6m30s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaCertificateExpires", severity="warning"}', value: 1 }] }

  - name: "renewed certificates are refused for longer than it takes to copy them"
    interval: 10s
    input_series:
      - { series: 'kahuna_certificate_renewal_refused{job="kahuna", instance="n1"}', values: '0x6 1x50' }
      - { series: 'kahuna_certificate_renewal_refused{job="kahuna", instance="n2"}', values: '0x6 1x6 0x44' }
    promql_expr_test:
      - { eval_time: 5m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 6m30s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaCertificateNotTaken", severity="warning"}', value: 1 }] }

  - name: "an audit log loses lines"
    interval: 10s
    input_series:
      - { series: 'kahuna_audit_lines_lost_total{job="kahuna", instance="n1"}', values: '0x12 7x48' }
      - { series: 'kahuna_audit_lines_lost_total{job="kahuna", instance="n2"}', values: '3x60' }
    promql_expr_test:
      - { eval_time: 1m50s, expr: *firing, exp_samples: [] }
      - { eval_time: 2m30s, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaAuditIncomplete", severity="warning"}', value: 1 }] }
