# Alerts for Prometheus. README.md beside this file shows how to scrape the nodes.
groups:
  - name: gongji
    rules:
      - alert: GongjiNodeDown
        expr: up{job="gongji"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          next: "See the log of this node. Payments go on at the others."
      # No node is ready, or most are not, or no leader is. Followers may stay ready while their leader hangs.
      # A single node may only be restarting. If it runs and sees no quorum, GongjiNoSpareVoter fires.
      # A leader whose disk hangs still decides by the disks of the others, until its reason becomes not_applying.
      - alert: GongjiPaymentsStopped
        expr: >-
          ((absent(gongji_ready == 1) or avg(gongji_ready) < 0.5) unless on () count(up{job="gongji"}) == 1)
          or (max(gongji_ready and on (instance) gongji_is_leader == 1
          unless on (instance) gongji_unfit{why="disk_hangs"} > 0) == 0
          and max(gongji_term and on (instance) gongji_is_leader == 1) == max(gongji_term))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Payments stand still, at all nodes or at most of them"
          next: "gongji status names the nodes and their reasons"
      - alert: GongjiNodeCutOff
        expr: gongji_ready == 0 unless on (instance) gongji_unfit{why!="cut_off"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach the leader, so it decides no payments, and backups from it stand still"
          next: "gongji status, then check the network of this node. Give the backups the addresses of other nodes, too."
      - alert: GongjiNodeUnfit
        expr: max without (why) (gongji_unfit{why!="cut_off"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but cannot vote or makes no progress"
          next: "gongji status names the reason"
      - alert: GongjiNoSpareVoter
        expr: gongji_quorum_spare <= 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No further voter may fail"
          next: "gongji status names the voters that do not answer or are unfit"
      - alert: GongjiVoterReplaced
        expr: sum without (action) (increase(gongji_autopilot_actions_total{action=~"replace|finish"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The autopilot of {{ $labels.instance }} has changed the voters"
          next: "gongji status shows who votes now, and the trail of this node who was replaced. Repair that node."
      - alert: GongjiLeadMoved
        expr: increase(gongji_autopilot_actions_total{action="hand_over"}[15m]) > 0
        labels: { severity: info }
        annotations:
          summary: "The autopilot of {{ $labels.instance }} has handed the lead to another node"
          next: "Nothing, unless it comes again. Then see the log of the preferred node."
      - alert: GongjiNoCandidate
        expr: gongji_warning{about="no_candidate"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A voter is absent, and no learner can replace it"
          next: "gongji status names the voter. Start it, or name a sound learner with gongji cluster autopilot."
      - alert: GongjiManyElections
        expr: changes(gongji_term[1h]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value }} elections in an hour"
          next: "Check the network between the voters, and their disks."
      - alert: GongjiSlowCommits
        expr: histogram_quantile(0.99, rate(gongji_commit_duration_seconds_bucket[5m])) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred entries takes {{ $value }} s"
          next: "Check the disks of the voters, and the network between them."
      - alert: GongjiMemberBehind
        expr: gongji_peer_lag_entries > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} misses {{ $value }} entries"
          next: "gongji status"
      # Only digests at the same index can be compared.
      - alert: GongjiStatesDiffer
        expr: >-
          (max(gongji_digest_value) != min(gongji_digest_value))
          and (max(gongji_digest_index) == min(gongji_digest_index))
        labels: { severity: critical }
        annotations:
          summary: "The nodes do not hold the same state"
          next: "gongji status, and keep the files of all nodes"
      - alert: GongjiAuditFailed
        expr: gongji_audit_findings > 0
        labels: { severity: critical }
        annotations:
          summary: "The audit of {{ $labels.instance }} found {{ $value }} violations"
          next: "gongji audit, and keep the files of all nodes"
      # The nodes know the limits. gongji status has the details.
      - alert: GongjiDiskFull
        expr: gongji_warning{about="disk"} > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          next: "Enlarge it, or set state.journal_keep. The node stops when it is full."
      - alert: GongjiClockOff
        expr: gongji_warning{about="clock"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off"
          next: "Set the clock, and check NTP. The node does not lead until then."
      - alert: GongjiCertificateExpires
        expr: gongji_warning{about="certificate"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon, or is refused"
          next: "gongji status, then renew the certificate"
      - alert: GongjiDiskSlow
        expr: gongji_warning{about="slow_disk"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} needs 0.25 s or more for a sync"
          next: "Check its disk (iostat -x 5). If all voters report this, check the storage that they share."
      - alert: GongjiReadsSlow
        expr: histogram_quantile(0.9, rate(gongji_read_duration_seconds_bucket[5m])) > 0.016
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A tenth of the reads from the disk of {{ $labels.instance }} take over 16 ms"
          next: "Check its disk (iostat -x 5), or raise state.memory."
      - alert: GongjiCheckpointSlow
        expr: gongji_warning{about="checkpoint"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} writes checkpoints too slowly"
          next: "Check its disk. Its next start takes long."
      - alert: GongjiBackupOld
        expr: gongji_warning{about="backup"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "No backup was stored and verified for 26 hours"
          next: "gongji backup save, then check the job that runs it"
      - alert: GongjiBackupUntested
        expr: gongji_warning{about="untested_backup"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last full backup has failed its test restore, or has had none for three days"
          next: "On the host of the national backup service: journalctl -u gongji-backup-test"
      - alert: GongjiArchiveStalled
        expr: gongji_warning{about="archive"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "A backup service has had no successful run for ten minutes, so a restore may lose payments"
          next: "gongji status says whose it is. On its host: journalctl -u gongji-backup"
      - alert: GongjiHistoryNotSigned
        expr: gongji_warning{about="history"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not sign the history of the ledger, or the histories of nodes differ"
          next: "gongji status names the first log entry. Keep the files of all nodes."
      - alert: GongjiDiskCopied
        expr: gongji_warning{about="copy"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} came back from a copy, and the node does not vote yet"
          next: "gongji status says what it waits for"
      - alert: GongjiFilesRepaired
        expr: gongji_warning{about="repair"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has mended damaged files"
          next: "gongji status, then check its disk"
      - alert: GongjiFilesDamaged
        expr: gongji_warning{about="damage"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has damaged files, and cannot mend them"
          next: "gongji status names the file. See that the other nodes run, and check the disk."
      # Every node reports all offices and provinces. A Prometheus gets the following alerts for the provinces of its own nodes,
      # or for all provinces if its nodes have the label scope="national".
      - alert: GongjiExportLate
        expr: >-
          min by (office, table) (
          gongji_export_table_age_seconds{scope="national"}
          or (label_replace(gongji_export_table_age_seconds, "province", "$1", "office", "(..).*") and on (province) gongji_node_info)
          ) > 36 * 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The last export of the {{ $labels.table }} of {{ $labels.office }} that was loaded or compared is more than 36 hours old"
          next: "See that the office exports the table, and that its daily job runs: docs/province/load.md"
      - alert: GongjiExportFailed
        expr: >-
          max by (office, table) (
          gongji_export_table_failed{scope="national"}
          or (label_replace(gongji_export_table_failed, "province", "$1", "office", "(..).*") and on (province) gongji_node_info)
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The load or the comparison of the {{ $labels.table }} of {{ $labels.office }} has failed"
          next: "The log of the office's daily job says why: docs/province/load.md"
      - alert: GongjiInstitutionUnknown
        expr: sum by (province) (increase(gongji_unknown_institutions_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Patients with donors pay cash at an institution of province {{ $labels.province }} that the ledger lacks"
          next: "The node's log names the code. Load the province's institutions: docs/province/institutions.md"
      - alert: GongjiWrongPersonKey
        expr: increase(gongji_wrong_person_keys_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A client of {{ $labels.instance }} has another pseudonymisation key than the ledger, so its patients get no aid"
          next: "The node's log names its certificate. Give it the key that is in use: docs/province/persons.md"
      - alert: GongjiCatchingUp
        expr: >-
          max by (province) (gongji_catching_up{scope="national"} or (gongji_catching_up and on (province) gongji_node_info)) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Province {{ $labels.province }} has not caught up after a restore, so its gateways hold cancellations"
          next: "gongji catch-up shows what is left: docs/province/catch-up.md"
