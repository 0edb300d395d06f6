# The cases of config/monitoring/kahuna.test.yml that go on for days. promtool has one pace for a whole file, and that file's is too fine.
rule_files: [../../config/monitoring/kahuna.rules.yml]
evaluation_interval: 1m

tests:
  - name: "the warning about replaced data ends after a day"
    interval: 1m
    input_series:
      - { series: 'kahuna_data_damaged{job="kahuna", instance="n1"}', values: '0x4 1x4 0x1500' }
      - { series: 'kahuna_data_replaced_timestamp_seconds{job="kahuna", instance="n1"}', values: '0x9 600x1500' }
    promql_expr_test:
      - { eval_time: 1455m, expr: &firing 'count by (alertname, severity) (ALERTS{alertstate="firing"})', exp_samples: [] }

  - name: "a backup a day and one a minute stop"
    interval: 1m
    input_series:
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-day", instance="n1"}', values: '1x6000' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-day", instance="n2"}', values: '0x6000' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna-minute", instance="n1"}', values: '1 60x6000' }
    promql_expr_test:
      - { eval_time: 4325m, expr: *firing, exp_samples: [{ labels: '{alertname="KahunaBackupOld", severity="warning"}', value: 2 }] }

  - name: "hourly backups fail for ten hours, one is made by hand, and they go on failing"
    interval: 1m
    input_series:
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna", instance="n1"}', values: '1x59 3600x59 7200x599 43200x400' }
      - { series: 'kahuna_backup_interval_seconds{job="kahuna", instance="n1"}', values: '3600x719 36000x400' }
    promql_expr_test:
      - { eval_time: 299m, expr: *firing, exp_samples: [] }
      - { eval_time: 303m, expr: *firing, exp_samples: &old [{ labels: '{alertname="KahunaBackupOld", severity="warning"}', value: 1 }] }
      - { eval_time: 721m, expr: *firing, exp_samples: [] }
      - { eval_time: 1083m, expr: *firing, exp_samples: *old }

  - name: "a backup by hand follows one of those that are made every six hours, and then the leader changes"
    interval: 1m
    input_series:
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna", instance="n1"}', values: '1x359 21600x4 21900x9 0x600' }
      - { series: 'kahuna_backup_timestamp_seconds{job="kahuna", instance="n2"}', values: '0x384 21900x590' }
      - { series: 'kahuna_backup_interval_seconds{job="kahuna", instance="n2"}', values: '0x384 300x590' }
    promql_expr_test:
      - { eval_time: 720m, expr: *firing, exp_samples: [] }
      - { eval_time: 908m, expr: *firing, exp_samples: *old }
