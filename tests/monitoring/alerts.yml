# Tests the alerts in docs/monitoring/alerts.yml with made-up series: promtool test rules tests/monitoring/alerts.yml
rule_files: [../../docs/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: every alert fires
    interval: 1m
    input_series:
      - { series: 'up{job="gongji",instance="a"}', values: '0x30' }
      - { series: 'up{job="gongji",instance="b"}', values: '1x30' }
      - { series: 'gongji_ready{instance="a"}', values: '0x30' }
      - { series: 'gongji_quorum_spare{instance="a"}', values: '0x30' }
      - { series: 'gongji_term{instance="a"}', values: '1+1x30' }
      - { series: 'gongji_commit_duration_seconds_bucket{instance="a",le="0.128"}', values: '0x30' }
      - { series: 'gongji_commit_duration_seconds_bucket{instance="a",le="0.512"}', values: '0+9x30' }
      - { series: 'gongji_commit_duration_seconds_bucket{instance="a",le="+Inf"}', values: '0+9x30' }
      - { series: 'gongji_read_duration_seconds_bucket{instance="a",le="0.016"}', values: '0+7x30' }
      - { series: 'gongji_read_duration_seconds_bucket{instance="a",le="0.032"}', values: '0+9x30' }
      - { series: 'gongji_read_duration_seconds_bucket{instance="a",le="+Inf"}', values: '0+9x30' }
      - { series: 'gongji_peer_lag_entries{instance="a",peer="32000001"}', values: '20000x30' }
      - { series: 'gongji_digest_index{instance="a"}', values: '1000x30' }
      - { series: 'gongji_digest_index{instance="b"}', values: '1000x30' }
      - { series: 'gongji_digest_value{instance="a"}', values: '7x30' }
      - { series: 'gongji_digest_value{instance="b"}', values: '8x30' }
      - { series: 'gongji_audit_findings{instance="a"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="disk"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="clock"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="certificate"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="slow_disk"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="checkpoint"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="backup"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="history"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="repair"}', values: '1x30' }
      - { series: 'gongji_warning{instance="a",about="damage"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiNodeDown"}', value: 1 }
          - { labels: '{alertname="GongjiPaymentsStopped"}', value: 1 }
          - { labels: '{alertname="GongjiNodeCutOff"}', value: 1 }
          - { labels: '{alertname="GongjiNoSpareVoter"}', value: 1 }
          - { labels: '{alertname="GongjiManyElections"}', value: 1 }
          - { labels: '{alertname="GongjiSlowCommits"}', value: 1 }
          - { labels: '{alertname="GongjiMemberBehind"}', value: 1 }
          - { labels: '{alertname="GongjiStatesDiffer"}', value: 1 }
          - { labels: '{alertname="GongjiAuditFailed"}', value: 1 }
          - { labels: '{alertname="GongjiDiskFull"}', value: 1 }
          - { labels: '{alertname="GongjiClockOff"}', value: 1 }
          - { labels: '{alertname="GongjiCertificateExpires"}', value: 1 }
          - { labels: '{alertname="GongjiDiskSlow"}', value: 1 }
          - { labels: '{alertname="GongjiReadsSlow"}', value: 1 }
          - { labels: '{alertname="GongjiCheckpointSlow"}', value: 1 }
          - { labels: '{alertname="GongjiBackupOld"}', value: 1 }
          - { labels: '{alertname="GongjiHistoryNotSigned"}', value: 1 }
          - { labels: '{alertname="GongjiFilesRepaired"}', value: 1 }
          - { labels: '{alertname="GongjiFilesDamaged"}', value: 1 }
  - name: no alert fires while all is well, and digests at other indexes are not compared
    interval: 1m
    input_series:
      - { series: 'up{job="gongji",instance="a"}', values: '1x30' }
      - { series: 'gongji_ready{instance="a"}', values: '1x30' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x30' }
      - { series: 'gongji_unfit{instance="a",why="installing"}', values: '0x30' }
      - { series: 'gongji_quorum_spare{instance="a"}', values: '1x30' }
      - { series: 'gongji_term{instance="a"}', values: '1x30' }
      - { series: 'gongji_commit_duration_seconds_bucket{instance="a",le="0.128"}', values: '0+9x30' }
      - { series: 'gongji_commit_duration_seconds_bucket{instance="a",le="0.512"}', values: '0+9x30' }
      - { series: 'gongji_commit_duration_seconds_bucket{instance="a",le="+Inf"}', values: '0+9x30' }
      - { series: 'gongji_peer_lag_entries{instance="a",peer="32000001"}', values: '20x30' }
      - { series: 'gongji_digest_index{instance="a"}', values: '1000x30' }
      - { series: 'gongji_digest_index{instance="b"}', values: '2000x30' }
      - { series: 'gongji_digest_value{instance="a"}', values: '7x30' }
      - { series: 'gongji_digest_value{instance="b"}', values: '8x30' }
      - { series: 'gongji_audit_findings{instance="a"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="disk"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="clock"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="certificate"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="slow_disk"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="checkpoint"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="backup"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="history"}', values: '0x30' }
      - { series: 'gongji_warning{instance="a",about="repair"}', values: '0x30' }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []
  - name: the leader hangs, and its followers take themselves for ready
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x9' }
      - { series: 'gongji_term{instance="a"}', values: '1x9' }
      - { series: 'gongji_unfit{instance="a",why="not_applying"}', values: '1x9' }
      - { series: 'gongji_ready{instance="b"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="b"}', values: '0x9' }
      - { series: 'gongji_term{instance="b"}', values: '1x9' }
      - { series: 'gongji_ready{instance="c"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="c"}', values: '0x9' }
      - { series: 'gongji_term{instance="c"}', values: '1x9' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="GongjiPaymentsStopped"}', value: 1 }
          - { labels: '{alertname="GongjiNodeUnfit"}', value: 1 }
  - name: the leader's disk hangs, and payments still go on
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x9' }
      - { series: 'gongji_term{instance="a"}', values: '1x9' }
      - { series: 'gongji_unfit{instance="a",why="disk_hangs"}', values: '1x9' }
      - { series: 'gongji_ready{instance="b"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="b"}', values: '0x9' }
      - { series: 'gongji_term{instance="b"}', values: '1x9' }
      - { series: 'gongji_ready{instance="c"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="c"}', values: '0x9' }
      - { series: 'gongji_term{instance="c"}', values: '1x9' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="GongjiNodeUnfit"}', value: 1 }
  - name: an old leader is ready, but no follower can call it
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x9' }
      - { series: 'gongji_term{instance="a"}', values: '1x9' }
      - { series: 'gongji_ready{instance="b"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="b"}', values: '0x9' }
      - { series: 'gongji_term{instance="b"}', values: '1x9' }
      - { series: 'gongji_ready{instance="c"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="c"}', values: '0x9' }
      - { series: 'gongji_term{instance="c"}', values: '1x9' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="GongjiPaymentsStopped"}', value: 1 }
          - { labels: '{alertname="GongjiNodeCutOff"}', value: 2 }
  - name: a leader that is cut off was replaced
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x9' }
      - { series: 'gongji_term{instance="a"}', values: '1x9' }
      - { series: 'gongji_unfit{instance="a",why="cut_off"}', values: '1x9' }
      - { series: 'gongji_ready{instance="b"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="b"}', values: '1x9' }
      - { series: 'gongji_term{instance="b"}', values: '2x9' }
      - { series: 'gongji_ready{instance="c"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="c"}', values: '0x9' }
      - { series: 'gongji_term{instance="c"}', values: '2x9' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="GongjiNodeCutOff"}', value: 1 }
  - name: it was replaced by a node that is not monitored
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x9' }
      - { series: 'gongji_term{instance="a"}', values: '1x9' }
      - { series: 'gongji_unfit{instance="a",why="cut_off"}', values: '1x9' }
      - { series: 'gongji_ready{instance="b"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="b"}', values: '0x9' }
      - { series: 'gongji_term{instance="b"}', values: '2x9' }
      - { series: 'gongji_ready{instance="c"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="c"}', values: '0x9' }
      - { series: 'gongji_term{instance="c"}', values: '2x9' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="GongjiNodeCutOff"}', value: 1 }
  - name: a follower installs a snapshot
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="a"}', values: '1x9' }
      - { series: 'gongji_term{instance="a"}', values: '1x9' }
      - { series: 'gongji_ready{instance="b"}', values: '1x9' }
      - { series: 'gongji_is_leader{instance="b"}', values: '0x9' }
      - { series: 'gongji_term{instance="b"}', values: '1x9' }
      - { series: 'gongji_ready{instance="c"}', values: '0x9' }
      - { series: 'gongji_is_leader{instance="c"}', values: '0x9' }
      - { series: 'gongji_term{instance="c"}', values: '1x9' }
      - { series: 'gongji_unfit{instance="c",why="installing"}', values: '1x9' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="GongjiNodeUnfit"}', value: 1 }
  - name: the actions of the autopilot fire for a while, and a missing candidate for as long as it lasts
    interval: 1m
    input_series:
      - { series: 'gongji_ready{instance="a"}', values: '1x90' }
      - { series: 'gongji_autopilot_actions_total{instance="a",action="replace"}', values: '0x4 1x85' }
      - { series: 'gongji_autopilot_actions_total{instance="a",action="hand_over"}', values: '0x4 1x85' }
      - { series: 'gongji_autopilot_actions_total{instance="b",action="finish"}', values: '0x4 1x85' }
      - { series: 'gongji_warning{instance="a",about="no_candidate"}', values: '0x4 1x85' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="GongjiVoterReplaced"}', value: 2 }
          - { labels: '{alertname="GongjiLeadMoved"}', value: 1 }
          - { labels: '{alertname="GongjiNoCandidate"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - { labels: '{alertname="GongjiNoCandidate"}', value: 1 }
  - name: the only node of a province is down for five minutes, and then starts for five
    interval: 1m
    input_series:
      - { series: 'up{job="gongji",instance="a"}', values: '1x4 0x4 1x9' }
      - { series: 'gongji_ready{instance="a"}', values: '1x4 stale _x4 0x4 1x4' }
    alert_rule_test:
      - { alertname: GongjiPaymentsStopped, eval_time: 8m, exp_alerts: [] }
      - { alertname: GongjiPaymentsStopped, eval_time: 13m, exp_alerts: [] }
  - name: a province hears only of its own late exports and its own catching up
    interval: 1m
    input_series:
      - { series: 'gongji_node_info{instance="a",province="32"}', values: '1x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",office="32",table="persons"}', values: '90000+60x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",office="320500",table="persons"}', values: '140000+60x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",office="41",table="persons"}', values: '140000+60x30' }
      - { series: 'gongji_catching_up{instance="a",province="32"}', values: '1x24 0x5' }
      - { series: 'gongji_catching_up{instance="a",province="41"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (alertname, office, province) (ALERTS{alertname=~"GongjiExportLate|GongjiCatchingUp",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiExportLate",office="320500"}', value: 1 }
          - { labels: '{alertname="GongjiCatchingUp",province="32"}', value: 1 }
      - { expr: 'ALERTS{alertname="GongjiCatchingUp"}', eval_time: 26m, exp_samples: [] }
  - name: the national agency hears of all provinces
    interval: 1m
    input_series:
      - { series: 'gongji_node_info{instance="a",scope="national",province="11"}', values: '1x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",scope="national",office="32",table="persons"}', values: '90000+60x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",scope="national",office="41",table="persons"}', values: '140000+60x30' }
      - { series: 'gongji_catching_up{instance="a",scope="national",province="32"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (alertname, office, province) (ALERTS{alertname=~"GongjiExportLate|GongjiCatchingUp",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiExportLate",office="41"}', value: 1 }
          - { labels: '{alertname="GongjiCatchingUp",province="32"}', value: 1 }
  - name: a fresh export hides no late table, and a failure fires until the next success
    interval: 1m
    input_series:
      - { series: 'gongji_node_info{instance="a",province="32"}', values: '1x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",office="32",table="persons"}', values: '0+60x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",office="32",table="institutions"}', values: '140000+60x30' }
      - { series: 'gongji_export_table_age_seconds{instance="a",office="32",table="book"}', values: '140000+60x30' }
      - { series: 'gongji_export_table_failed{instance="a",office="32",table="persons"}', values: '0x30' }
      - { series: 'gongji_export_table_failed{instance="a",office="32",table="book"}', values: '0x9 1x14 0x5' }
      - { series: 'gongji_export_table_failed{instance="a",office="41",table="book"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (alertname, office, table) (ALERTS{alertname=~"GongjiExport.*",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiExportLate",office="32",table="institutions"}', value: 1 }
          - { labels: '{alertname="GongjiExportLate",office="32",table="book"}', value: 1 }
          - { labels: '{alertname="GongjiExportFailed",office="32",table="book"}', value: 1 }
      - { expr: 'ALERTS{alertname="GongjiExportFailed"}', eval_time: 26m, exp_samples: [] }
  - name: the national agency hears of every failure
    interval: 1m
    input_series:
      - { series: 'gongji_node_info{instance="a",scope="national",province="11"}', values: '1x10' }
      - { series: 'gongji_export_table_failed{instance="a",scope="national",office="410100",table="persons"}', values: '1x10' }
    promql_expr_test:
      - expr: count by (office) (ALERTS{alertname="GongjiExportFailed",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{office="410100"}', value: 1 }]
  - name: a stalled archive
    interval: 1m
    input_series:
      - { series: 'gongji_warning{instance="a", about="archive"}', values: '0x9 1x10' }
    alert_rule_test:
      - alertname: GongjiArchiveStalled
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, about: archive }
            exp_annotations:
              summary: "A backup service has had no successful run for ten minutes, so a restore may lose payments"
              next: "gongji status says whose it is. On its host: journalctl -u gongji-backup"
  - name: an institution that the ledger lacks
    interval: 1m
    input_series:
      - { series: 'gongji_unknown_institutions_total{instance="a",province="41"}', values: '0x9 1x80' }
      - { series: 'gongji_unknown_institutions_total{instance="a",province="32"}', values: '0x90' }
    promql_expr_test:
      - expr: count by (province) (ALERTS{alertname="GongjiInstitutionUnknown",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: '{province="41"}', value: 1 }]
      - { expr: 'ALERTS{alertname="GongjiInstitutionUnknown"}', eval_time: 80m, exp_samples: [] }
  - name: a client with another key
    interval: 1m
    input_series:
      - { series: 'gongji_wrong_person_keys_total{instance="a"}', values: '0x9 1x30' }
      - { series: 'gongji_wrong_person_keys_total{instance="b"}', values: '0x40' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="GongjiWrongPersonKey",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]
      - { expr: 'ALERTS{alertname="GongjiWrongPersonKey"}', eval_time: 30m, exp_samples: [] }
  - name: a backup without a test restore
    interval: 1m
    input_series:
      - { series: 'gongji_warning{instance="a", about="untested_backup"}', values: '0x9 1x10' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GongjiBackupUntested",alertstate="firing"})
        eval_time: 16m
        exp_samples: [{ labels: '{}', value: 1 }]
