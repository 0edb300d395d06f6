# Alerts on Kahuna, for `rule_files:` of Prometheus. Scrape each cluster under a job of its own whose name begins with "kahuna"; an alert names that
# job, and what to do is in docs/operate/monitoring.md. kahuna.test.yml shows when each of them fires, and that nothing else does.
groups:
  - name: kahuna
    rules:
      # --- Keys can't be read or written, or are about to be lost.

      # One node that knows a leader is enough: a node that is cut off knows none. Nodes tell of partitions that they do not hold too, so the
      # alert also fires where all nodes of a partition are down.
      - alert: KahunaPartitionWithoutLeader
        expr: max by (job, partition) (kahuna_partition_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: partition {{ $labels.partition }} has no leader, its keys are neither read nor written"
          description: "A majority of its replicas is down or does not reach each other: kahuna-cli describe partition {{ $labels.partition }}"

      - alert: KahunaDown
        expr: max by (job) (up{job=~"kahuna.*"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: no node answers"
          description: "All nodes are down, or their http ports (--http) are not reached from here"

      - alert: KahunaWritesRefused
        expr: max by (job, partition) (kahuna_takes_data == 0 and on (job, instance, partition) kahuna_raft_is_leader == 1) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: partition {{ $labels.partition }} takes no more data, because most of its nodes have full disks or are down"
          description: "Delete what is not needed, or make the disks larger; data is taken again by itself then"

      - alert: KahunaClosed
        expr: max by (job) (kahuna_partition_mode and on (job, instance, partition) kahuna_raft_is_leader == 1) == 2
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: a restore has not finished, so clients are refused"
          description: "If kahuna-cli restore no longer runs, run it again"

      - alert: KahunaDiskFull
        expr: kahuna_disk_room >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.instance }} is full"
          description: "The other nodes go on without it. Make room: below 128 MiB of free space it stops"

      # Counted from the node's start on, so the alert lasts until the node has replaced its data.
      - alert: KahunaDataDamaged
        expr: sum by (job, instance) (kahuna_operations_total{result="data_corrupted"}) > 0 or max by (job, instance) (kahuna_data_damaged) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has met a damaged record"
          description: "It replaces its data if the other nodes have all of it. Else its log says why not: replace the node"

      - alert: KahunaReplicaDiffers
        expr: sum by (job, instance) (kahuna_replica_differs) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: the data of {{ $labels.instance }} differs from that of other replicas"
          description: "kahuna-cli cluster verify names the partitions, and says what to do"

      # --- One more failure would do harm.

      # Each node counts itself as alive: a node that only itself reaches is cut off from the others.
      - alert: KahunaMemberDown
        expr: |
          sum by (job, node) (kahuna_peer_alive) == 0
            or (sum by (job, node) (kahuna_peer_alive) == 1 and count by (job, node) (kahuna_peer_alive) > 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: no other node reaches {{ $labels.node }}"
          description: "Bring it back before a second one goes, or replace it: kahuna-cli cluster replace"

      # A replica is behind if it lacks entries that were committed five minutes ago. A number of entries would not tell, since a
      # few may be many megabytes, and thousands a moment's load. The minimum is needed because the index falls when a partition
      # joins a shared log, and such a partition is judged by that log. A new replica has two hours to get its first snapshot.
      # KahunaMemberDown reports a node that is cut off.
      - alert: KahunaReplicaBehind
        expr: |
          count by (job, instance) (
            kahuna_raft_applied_index < on (job, partition) group_left () max by (job, partition) (min_over_time(kahuna_raft_commit_index[5m]))
              unless on (job, instance, partition) kahuna_partition_shares_log == 1
              unless (kahuna_raft_applied_index == 0 unless kahuna_raft_applied_index offset 2h == 0)
          ) and sum by (job, instance) (kahuna_peer_alive) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} is connected, but does not catch up"
          description: "Stop no other node. kahuna-cli status shows how far it is behind; check its disk and its network, or write less"

      # An upgrade restarts a node once or twice.
      - alert: KahunaNodeRestarts
        expr: changes(process_start_time_seconds{job=~"kahuna.*"}[30m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has restarted {{ $value }} times in 30 minutes"
          description: "Find out why it ends: journalctl -u kahuna-node, and journalctl -k for a lack of memory"

      # A node usually replaces damaged data between two scrapes, so KahunaDataDamaged may never fire for it.
      - alert: KahunaDataReplaced
        expr: time() - (kahuna_data_replaced_timestamp_seconds > 0) < 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} has found damage and replaced its data"
          description: "Its disk may be failing. Check the disk, and look for the message rejoining in the node's log"

      - alert: KahunaDiskTight
        expr: kahuna_disk_room == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.instance }} gets tight, history may be given up"
          description: "Make room, or keep less history: --history-max-age"

      - alert: KahunaDiskHangs
        expr: kahuna_disk_hanging == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.instance }} does not answer"
          description: "The node leads nothing meanwhile. Look at the disk, and at what it is attached by"

      - alert: KahunaClockWrong
        expr: abs(kahuna_clock_ahead_seconds) > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: "Look at its time service"

      - alert: KahunaRequestsFail
        expr: |
          sum by (job) (rate(kahuna_operations_total{result=~"overloaded|timeout|unavailable"}[5m]))
            > 0.01 * sum by (job) (rate(kahuna_operations_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: more than one request in a hundred fails"
          description: "More is asked than the disks take or a user's limit allows, or partitions are without a leader: kahuna-cli top"

      # A part refuses a large request before it is completely full, and its use changes with each answer.
      - alert: KahunaRequestMemoryFull
        expr: avg_over_time(kahuna_request_memory_bytes[2m]) > 0.8 * kahuna_request_memory_max_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the memory for requests ({{ $labels.part }}) of {{ $labels.instance }} stays nearly full"
          description: "The node may refuse large requests. Find their sender with kahuna-cli top, or raise --memory"

      - alert: KahunaFewFilesLeft
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) kahuna_disk_hanging
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} may soon open no more files, and refuse connections"
          description: "Raise the limit: LimitNOFILE in its systemd unit"

      # Only the leader of partition 0 knows of backups. A standby has the backups of its first cluster.
      - alert: KahunaNoBackup
        expr: max by (job) (kahuna_backup_timestamp_seconds) == 0 unless on (job) max by (job) (kahuna_partition_mode) == 3
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the cluster has never been backed up"
          description: "Schedule backups, or find out why they fail: systemctl status kahuna-backup"

      # The schedule follows the distances between backups, but each backup can at most double or halve it. So neither an outage
      # nor a backup by hand is taken for a new schedule. It is at least 20 minutes. These four rules need their order: `distance`
      # sees the previous evaluation of `last`, and has a value only when there is a new backup.
      - record: job:kahuna_backup_timestamp_seconds:distance
        expr: max by (job) (kahuna_backup_timestamp_seconds) - last_over_time(job:kahuna_backup_timestamp_seconds:last[1d]) > 0
      - record: job:kahuna_backup_timestamp_seconds:last
        expr: max by (job) (kahuna_backup_timestamp_seconds) > 0
      - record: job:kahuna_backup_timestamp_seconds:schedule
        expr: |
          clamp_min(
            (last_over_time(job:kahuna_backup_timestamp_seconds:schedule[1d]) * 2 < job:kahuna_backup_timestamp_seconds:distance)
              or (last_over_time(job:kahuna_backup_timestamp_seconds:schedule[1d]) / 2 > job:kahuna_backup_timestamp_seconds:distance)
              or job:kahuna_backup_timestamp_seconds:distance
              or last_over_time(job:kahuna_backup_timestamp_seconds:schedule[1d]),
            1200)
      # Until Prometheus has seen a new backup, the schedule is taken to be a day.
      - alert: KahunaBackupOld
        expr: |
          time() - job:kahuna_backup_timestamp_seconds:last
            > 3 * (job:kahuna_backup_timestamp_seconds:schedule or job:kahuna_backup_timestamp_seconds:last * 0 + 86400)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the last backup is {{ $value | humanizeDuration }} old"
          description: "Look at what makes them: systemctl status kahuna-backup"

      # For backups at intervals of up to five minutes. A standby that has never finished a restore has the lag 0.
      - alert: KahunaStandbyBehind
        expr: |
          (max by (job) (kahuna_standby_lag_seconds) > 600 or max by (job) (kahuna_standby_lag_seconds) == 0)
            and on (job) max by (job) (kahuna_partition_mode) == 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the standby does not have the newest backups"
          description: "See whether backups arrive in the folder, and what kahuna-cli restore FOLDER follow reports"

      # --- Access and certificates.

      # Nodes with --insecure are meant to be open, and report that.
      - alert: KahunaOpen
        expr: kahuna_open{meant="no"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: whoever reaches {{ $labels.instance }} may read and change everything"
          description: "Leave out --also-plain once all clients have certificates"

      - alert: KahunaCertificateExpires
        expr: kahuna_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew it: kahuna-cli certs, then copy the files over the old ones. No restart is needed"

      - alert: KahunaCertificateNotTaken
        expr: kahuna_certificate_renewal_refused == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.instance }} does not take its renewed certificates"
          description: "The old ones hold, but a restart would fail. kahuna-cli status says what is wrong with the new ones"

      - alert: KahunaAuditIncomplete
        expr: increase(kahuna_audit_lines_lost_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the audit log of {{ $labels.instance }} lacks lines"
          description: "Its disk is full or too slow: make room where --audit-log is"
