# Tests the alerts in docs/monitoring/gateway-alerts.yml with made-up series.
rule_files: [../../docs/monitoring/gateway-alerts.yml]
evaluation_interval: 1m
tests:
  - name: every alert fires
    interval: 1m
    input_series:
      - { series: 'up{job="gongji-gateway"}', values: '0x30' }
      - { series: 'gongji_gateway_platform_up', values: '0x30' }
      - { series: 'gongji_gateway_ledger_up', values: '0x30' }
      - { series: 'gongji_gateway_person_key_foreign', values: '1x30' }
      - { series: 'gongji_gateway_person_key_unchecked', values: '1x30' }
      - { series: 'gongji_gateway_accounts_kept_twice', values: '1x30' }
      - { series: 'gongji_gateway_platform_errors_total{cause="no_answer"}', values: '0+9x30' }
      - { series: 'gongji_gateway_incidents_total{incident="aid_lost"}', values: '0+9x30' }
      - { series: 'gongji_gateway_incidents_total{incident="aid_astray"}', values: '0x9 1x20' }
      - { series: 'gongji_gateway_refusals_total{reason="signature"}', values: '0+9x30' }
      - { series: 'gongji_gateway_refusals_total{reason="busy"}', values: '0+1x30' }
      - { series: 'gongji_gateway_request_duration_seconds_bucket{le="4.096"}', values: '0+90x30' }
      - { series: 'gongji_gateway_request_duration_seconds_bucket{le="8.192"}', values: '0+100x30' }
      - { series: 'gongji_gateway_request_duration_seconds_bucket{le="+Inf"}', values: '0+100x30' }
      - { series: 'gongji_gateway_last_reload_successful', values: '0x30' }
      - { series: 'gongji_gateway_certificate_expiry_timestamp_seconds', values: '864000x30' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GongjiGatewayDown"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayPlatformDown"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayPlatformErrors"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayLedgerDown"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayKeyForeign"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayKeyUnchecked"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayAccountsKeptTwice"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayAidLost"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayBooksDiffer"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayRefuses"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayFull"}', value: 1 }
          - { labels: '{alertname="GongjiGatewaySlow"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayReloadFailed"}', value: 1 }
          - { labels: '{alertname="GongjiGatewayCertificateExpires"}', value: 1 }
  - name: no alert fires for a few cases
    interval: 1m
    input_series:
      - { series: 'up{job="gongji-gateway"}', values: '1x30' }
      - { series: 'gongji_gateway_platform_up', values: '1x30' }
      - { series: 'gongji_gateway_ledger_up', values: '1x30' }
      - { series: 'gongji_gateway_person_key_foreign', values: '0x30' }
      - { series: 'gongji_gateway_person_key_unchecked', values: '0x30' }
      - { series: 'gongji_gateway_accounts_kept_twice', values: '0x30' }
      - { series: 'gongji_gateway_platform_errors_total{cause="no_answer"}', values: '0+1x30' }
      - { series: 'gongji_gateway_incidents_total{incident="aid_lost"}', values: '0+1x30' }
      - { series: 'gongji_gateway_incidents_total{incident="aid_astray"}', values: '1x30' }
      - { series: 'gongji_gateway_refusals_total{reason="signature"}', values: '0+1x30' }
      - { series: 'gongji_gateway_refusals_total{reason="busy"}', values: '4x30' }
      - { series: 'gongji_gateway_request_duration_seconds_bucket{le="4.096"}', values: '0+100x30' }
      - { series: 'gongji_gateway_request_duration_seconds_bucket{le="8.192"}', values: '0+100x30' }
      - { series: 'gongji_gateway_request_duration_seconds_bucket{le="+Inf"}', values: '0+100x30' }
      - { series: 'gongji_gateway_last_reload_successful', values: '1x30' }
      - { series: 'gongji_gateway_certificate_expiry_timestamp_seconds', values: '8640000x30' }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []
  - name: the certificate for the ledger is announced 30 days before its end
    interval: 1m
    input_series:
      - { series: 'gongji_gateway_ledger_certificate_expiry_timestamp_seconds{instance="soon"}', values: '2500000x30' }
      - { series: 'gongji_gateway_ledger_certificate_expiry_timestamp_seconds{instance="later"}', values: '2700000x30' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname="GongjiGatewayLedgerCertificateExpires"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="soon"}', value: 1 }
