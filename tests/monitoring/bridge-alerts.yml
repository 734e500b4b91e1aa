# Tests the alerts in docs/monitoring/bridge-alerts.yml with made-up series.
rule_files: [../../docs/monitoring/bridge-alerts.yml]
evaluation_interval: 1m
tests:
  - name: every alert fires
    interval: 1m
    input_series:
      - { series: 'up{job="gongji-bridge",instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_book_up{instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_ledger_up{instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_ledger_keeps_accounts{instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_lag_seconds{instance="a"}', values: '200x30' }
      - { series: 'gongji_bridge_refused_accounts{instance="a"}', values: '2x30' }
      - { series: 'gongji_bridge_waiting_accounts{instance="a"}', values: '3x30' }
      - { series: 'gongji_bridge_uncovered_accounts{instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_freed_ids{instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_errors_total{instance="a",source="outbox"}', values: '0+5x30' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiBridgeDown"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeDatabaseDown"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeLedgerDown"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeLedgerKeepsAccounts"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeBehind"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeCallsRefused"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeQuotasUncovered"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeIdsFreed"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeAccountsWait"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeRequestsFail"}', value: 1 }
  - name: no alert fires while all is well
    interval: 1m
    input_series:
      - { series: 'up{job="gongji-bridge",instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_book_up{instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_ledger_up{instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_ledger_keeps_accounts{instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_lag_seconds{instance="a"}', values: '1x30' }
      - { series: 'gongji_bridge_refused_accounts{instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_waiting_accounts{instance="a"}', values: '0 1 0x28' }
      - { series: 'gongji_bridge_uncovered_accounts{instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_freed_ids{instance="a"}', values: '0x30' }
      - { series: 'gongji_bridge_errors_total{instance="a",source="outbox"}', values: '3x30' }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []
  - name: the certificate for the ledger is announced 30 days before its end
    interval: 1m
    input_series:
      - { series: 'gongji_bridge_ledger_certificate_expiry_timestamp_seconds{instance="soon"}', values: '2500000x30' }
      - { series: 'gongji_bridge_ledger_certificate_expiry_timestamp_seconds{instance="later"}', values: '2700000x30' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname="GongjiBridgeLedgerCertificateExpires"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="soon"}', value: 1 }
  - name: one donor who is stuck is enough, but not one who lacks money
    interval: 1m
    input_series:
      - { series: 'gongji_bridge_declines_total{instance="a",reason="ACCOUNT_UNKNOWN"}', values: '0 1x29' }
      - { series: 'gongji_bridge_declines_total{instance="a",reason="OTHER"}', values: '0 1x29' }
      - { series: 'gongji_bridge_declines_total{instance="a",reason="BELOW_FLOOR"}', values: '0+1x30' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiBridgeDonorsUnknown"}', value: 1 }
          - { labels: '{alertname="GongjiBridgeAreasDiffer"}', value: 1 }
