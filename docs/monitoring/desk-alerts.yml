# Alerts for gongji desk. README.md beside this file shows how to scrape it.
groups:
  - name: gongji-desk
    rules:
      - alert: GongjiDeskDown
        expr: up{job="gongji-desk"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The desk {{ $labels.instance }} does not answer"
          next: "systemctl status gongji-desk. Clerks cannot work. Payments go on."
      - alert: GongjiDeskLedgerDown
        expr: gongji_desk_ledger_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not reach the ledger, so clerks cannot work"
          next: "The desk's log has the cause: the network, the nodes, or its certificate. Keep the desk running."
      - alert: GongjiDeskOutcomeUnknown
        expr: gongji_desk_oldest_unknown_item_age_seconds > 300
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not learnt the outcome of an item for {{ $value | humanizeDuration }}"
          next: "Let the desk reach the ledger: it goes on by itself. Nobody may repeat that work in another way."
      - alert: GongjiDeskOutcomeLost
        expr: increase(gongji_desk_items_total{outcome="unknown"}[1h]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has given up on the outcome of an item"
          next: "The desk's log names the item. Its maker looks at the record before she repeats the work."
      - alert: GongjiDeskItemWaits
        expr: gongji_desk_oldest_waiting_item_age_seconds > 3 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An item at {{ $labels.instance }} has waited for an approver for {{ $value | humanizeDuration }}"
          next: "Ask the approvers to look at their inbox. After seven days, the item must be made again."
      - alert: GongjiDeskStoreFails
        expr: increase(gongji_desk_store_errors_total[10m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot read or write its items"
          next: "See the desk's log, and the disk of data_dir."
      - alert: GongjiDeskReloadFailed
        expr: gongji_desk_last_reload_successful == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused its new settings"
          next: "See the desk's log. The former staff and roles are in force, and a restart may fail."
      - alert: GongjiDeskFull
        expr: gongji_desk_connections > 0.9 * gongji_desk_max_connections
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has almost no connections left for browsers"
          next: "Raise max_connections, then systemctl restart gongji-desk"
      - alert: GongjiDeskCertificateExpires
        expr: gongji_desk_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate that {{ $labels.instance }} shows to browsers ends within 30 days"
          next: "Replace tls_cert_file and tls_key_file, then systemctl reload gongji-desk"
      - alert: GongjiDeskLedgerCertificateExpires
        expr: gongji_desk_ledger_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate with which {{ $labels.instance }} calls the ledger expires within 30 days"
          next: "Renew it, or its intermediate authority: docs/operator/certificates.md"
