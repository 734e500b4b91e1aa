# Tests the alerts in docs/monitoring/desk-alerts.yml with made-up series.
rule_files: [../../docs/monitoring/desk-alerts.yml]
evaluation_interval: 1m
tests:
  - name: every alert fires
    interval: 1m
    input_series:
      - { series: 'up{job="gongji-desk"}', values: '0x30' }
      - { series: 'gongji_desk_ledger_up', values: '0x30' }
      - { series: 'gongji_desk_oldest_unknown_item_age_seconds', values: '0+60x30' }
      - { series: 'gongji_desk_oldest_waiting_item_age_seconds', values: '259000+60x30' }
      - { series: 'gongji_desk_items_total{outcome="unknown"}', values: '0x15 1x15' }
      - { series: 'gongji_desk_store_errors_total', values: '0x15 1x15' }
      - { series: 'gongji_desk_last_reload_successful', values: '0x30' }
      - { series: 'gongji_desk_certificate_expiry_timestamp_seconds', values: '864000x30' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiDeskDown"}', value: 1 }
          - { labels: '{alertname="GongjiDeskLedgerDown"}', value: 1 }
          - { labels: '{alertname="GongjiDeskOutcomeUnknown"}', value: 1 }
          - { labels: '{alertname="GongjiDeskOutcomeLost"}', value: 1 }
          - { labels: '{alertname="GongjiDeskItemWaits"}', value: 1 }
          - { labels: '{alertname="GongjiDeskStoreFails"}', value: 1 }
          - { labels: '{alertname="GongjiDeskReloadFailed"}', value: 1 }
          - { labels: '{alertname="GongjiDeskCertificateExpires"}', value: 1 }
  - name: no alert fires for a restart, an election, or an item that waits over a weekend
    interval: 1m
    input_series:
      - { series: 'up{job="gongji-desk"}', values: '1x18 0 1x10' }
      - { series: 'gongji_desk_ledger_up', values: '1x18 0 1x10' }
      - { series: 'gongji_desk_oldest_unknown_item_age_seconds', values: '0x18 20 80 0x10' }
      - { series: 'gongji_desk_oldest_waiting_item_age_seconds', values: '230000+60x30' }
      - { series: 'gongji_desk_items_total{outcome="unknown"}', values: '1x30' }
      - { series: 'gongji_desk_items_total{outcome="refused"}', values: '0+1x30' }
      - { series: 'gongji_desk_store_errors_total', values: '1x30' }
      - { series: 'gongji_desk_last_reload_successful', values: '1x30' }
      - { series: 'gongji_desk_certificate_expiry_timestamp_seconds', values: '8640000x30' }
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing"}[30m])
        eval_time: 30m
        exp_samples: []
  - name: the certificate for the ledger is announced 30 days before its end
    interval: 1m
    input_series:
      - { series: 'gongji_desk_ledger_certificate_expiry_timestamp_seconds{instance="soon"}', values: '2500000x30' }
      - { series: 'gongji_desk_ledger_certificate_expiry_timestamp_seconds{instance="later"}', values: '2700000x30' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname="GongjiDeskLedgerCertificateExpires"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="soon"}', value: 1 }
  - name: a desk that is almost full is announced
    interval: 1m
    input_series:
      - { series: 'gongji_desk_connections{instance="full"}', values: '1900x30' }
      - { series: 'gongji_desk_max_connections{instance="full"}', values: '2000x30' }
      - { series: 'gongji_desk_connections{instance="busy"}', values: '1500x30' }
      - { series: 'gongji_desk_max_connections{instance="busy"}', values: '2000x30' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname="GongjiDeskFull"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="full"}', value: 1 }
