# Alerts for gongji-bridge. README.md beside this file shows how to scrape it.
groups:
  - name: gongji-bridge
    rules:
      - alert: GongjiBridgeDown
        expr: up{job="gongji-bridge"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The bridge {{ $labels.instance }} does not answer"
          next: "systemctl status gongji-bridge. Applications wait, and payments from quotas go on."
      - alert: GongjiBridgeDatabaseDown
        expr: gongji_bridge_book_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The book of {{ $labels.instance }} does not answer"
          next: "See the bridge's log, which names the error"
      - alert: GongjiBridgeLedgerDown
        expr: gongji_bridge_ledger_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not reach the ledger"
          next: "See the bridge's log, then gongji status"
      - alert: GongjiBridgeLedgerKeepsAccounts
        expr: gongji_bridge_ledger_keeps_accounts == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The ledger keeps the accounts of {{ $labels.instance }}, so the bridge books nothing and donors get no new quota"
          next: "If that is a mistake: gongji send set-account-keeping --province NN --outside --effective now. Otherwise: gongji-bridge hand-back"
      - alert: GongjiBridgeBehind
        expr: gongji_bridge_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} s behind the ledger"
          next: "Look for slow calls and long locks in the book. Applications lapse if they wait too long."
      - alert: GongjiBridgeCallsRefused
        expr: gongji_bridge_refused_accounts > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The book has refused calls for {{ $value }} accounts, so their quotas may not be covered"
          next: "gongji-bridge compare names them. With procedures: SELECT * FROM gongji_waiting"
      - alert: GongjiBridgeQuotasUncovered
        expr: gongji_bridge_uncovered_accounts > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The book does not cover the quotas of {{ $value }} accounts, so they do not pay"
          next: "See Uncovered quotas in docs/province/bridge-repair.md"
      - alert: GongjiBridgeIdsFreed
        expr: gongji_bridge_freed_ids > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} ids have changed hands, and the book is not called with them"
          next: "See A wrong number in docs/alternatives/bridge-procedures.md, then gongji-bridge confirm-id"
      - alert: GongjiBridgeAccountsWait
        expr: gongji_bridge_waiting_accounts - gongji_bridge_refused_accounts > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The calls for {{ $value }} accounts keep failing"
          next: "Look for locked accounts and for errors in the book's log"
      - alert: GongjiBridgeRequestsFail
        expr: increase(gongji_bridge_errors_total{source="outbox"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The ledger does not take fundings, declines or debits of {{ $labels.instance }}"
          next: "See the bridge's log, and check its clock. Money stays frozen meanwhile."
      - alert: GongjiBridgeLedgerCertificateExpires
        expr: gongji_bridge_ledger_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate with which {{ $labels.instance }} calls the ledger expires within 30 days"
          next: "Renew it, or its intermediate authority: docs/operator/certificates.md"
      - alert: GongjiBridgeDonorsUnknown
        expr: increase(gongji_bridge_declines_total{reason="ACCOUNT_UNKNOWN"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The book of {{ $labels.instance }} does not find donors who apply"
          next: "The bridge's log names each application. Add the donor's id to her account."
      - alert: GongjiBridgeAreasDiffer
        expr: increase(gongji_bridge_declines_total{reason="OTHER"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} declines applications, most likely because the book has the donors in other areas"
          next: "The bridge's log names each application. Compare the donor's area in book and ledger, and load the export."
