# Alerts for gongji gateway. README.md beside this file shows how to scrape it.
groups:
  - name: gongji-gateway
    rules:
      - alert: GongjiGatewayDown
        expr: up{job="gongji-gateway"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The gateway {{ $labels.instance }} does not answer"
          next: "systemctl status gongji-gateway. Its hospitals cannot settle until they use another gateway."
      - alert: GongjiGatewayPlatformDown
        expr: gongji_gateway_platform_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not reach the platform, so nobody can settle"
          next: "The gateway's log has the cause: the network, the platform, or its certificate."
      - alert: GongjiGatewayPlatformErrors
        expr: sum without (cause) (increase(gongji_gateway_platform_errors_total[5m])) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Requests of {{ $labels.instance }} to the platform fail"
          next: "See the gateway's log, and ask the platform's operators."
      - alert: GongjiGatewayLedgerDown
        expr: gongji_gateway_ledger_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not reach the ledger, so patients pay in cash"
          next: "gongji status, with the gateway's certificate. Keep the gateway running."
      - alert: GongjiGatewayKeyForeign
        expr: gongji_gateway_person_key_foreign == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has another pseudonymisation key than the ledger, so patients pay in cash"
          next: "Put the key that is in force into person_key_file, then systemctl restart gongji-gateway"
      - alert: GongjiGatewayKeyUnchecked
        expr: gongji_gateway_person_key_unchecked == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot check its pseudonymisation key"
          next: "If the ledger answers, ask the national agency to record the key: gongji scheme key FILE"
      - alert: GongjiGatewayAccountsKeptTwice
        expr: gongji_gateway_accounts_kept_twice == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The ledger keeps accounts from which the platform behind {{ $labels.instance }} pays, so money can be spent twice"
          next: "Let the province's book hold its accounts: docs/province/go-live.md"
      - alert: GongjiGatewayAidLost
        expr: increase(gongji_gateway_incidents_total{incident=~"aid_lost|cancellation_waits|claim_waits|outcome_unknown|stale_donor_check"}[5m]) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has many cases of {{ $labels.incident }}"
          next: "The gateway's log names each message and its cause."
      - alert: GongjiGatewayBooksDiffer
        expr: increase(gongji_gateway_incidents_total{incident=~"aid_astray|amount_unreadable|books_uncertain"}[1h]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has had a case of {{ $labels.incident }}"
          next: "Find the msgid in the gateway's log, and compare the platform with the ledger."
      - alert: GongjiGatewayRefuses
        expr: increase(gongji_gateway_refusals_total{reason!~"busy|connections"}[5m]) > 10
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} turns requests away: {{ $labels.reason }}"
          next: "The gateway's log names the institution and its address."
      - alert: GongjiGatewayFull
        expr: increase(gongji_gateway_refusals_total{reason=~"busy|connections"}[5m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is at a limit: {{ $labels.reason }}"
          next: "If the platform is not slow, raise max_requests or max_connections, or add a gateway."
      - alert: GongjiGatewaySlow
        expr: histogram_quantile(0.99, rate(gongji_gateway_request_duration_seconds_bucket[5m])) > 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Answers of {{ $labels.instance }} take {{ $value }} s"
          next: "Compare with the platform's own time. The rest is that of the ledger."
      - alert: GongjiGatewayReloadFailed
        expr: gongji_gateway_last_reload_successful == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused its new settings"
          next: "See the gateway's log. The former settings are in force, and a restart may fail."
      - alert: GongjiGatewayCertificateExpires
        expr: gongji_gateway_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate that {{ $labels.instance }} shows to hospitals ends within 30 days"
          next: "Replace tls_cert_file and tls_key_file, then systemctl reload gongji-gateway"
      - alert: GongjiGatewayLedgerCertificateExpires
        expr: gongji_gateway_ledger_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate with which {{ $labels.instance }} calls the ledger expires within 30 days"
          next: "Renew it, or its intermediate authority: docs/operator/certificates.md"
