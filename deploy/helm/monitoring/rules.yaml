# Generated from src/core/alarms/alarms.ts by `npm run generate`.
groups:
  - name: ledgerhold
    rules:
      - alert: LedgerholdRunFailed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="RUN_FAILED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: RUN_FAILED
        annotations:
          summary: RUN_FAILED for {{ $labels.subject }} ({{ $labels.network }})
          description: a run failed; the older the newest backup, the more urgent this is
          runbook: docs/runbooks/run-failed.md
      - alert: LedgerholdOrderViolated
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="ORDER_VIOLATED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: ORDER_VIOLATED
        annotations:
          summary: ORDER_VIOLATED for {{ $labels.subject }} ({{ $labels.network }})
          description: the components were not backed up in the order that the ledger needs; such a backup must not be restored
          runbook: docs/runbooks/order-violated.md
      - alert: LedgerholdSetUnproven
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="SET_UNPROVEN"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: SET_UNPROVEN
        annotations:
          summary: SET_UNPROVEN for {{ $labels.subject }} ({{ $labels.network }})
          description: "a backup was stored, but its positions could not be read: its order is unknown, or the database probe keeps failing"
          runbook: docs/runbooks/set-unproven.md
      - alert: LedgerholdIdentitiesMissing
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="IDENTITIES_MISSING"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: IDENTITIES_MISSING
        annotations:
          summary: IDENTITIES_MISSING for {{ $labels.subject }} ({{ $labels.network }})
          description: no backup has the node’s current identities, or the key and current files of a chain’s own node
          runbook: docs/runbooks/identities-missing.md
      - alert: LedgerholdSetDamaged
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="SET_DAMAGED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: SET_DAMAGED
        annotations:
          summary: SET_DAMAGED for {{ $labels.subject }} ({{ $labels.network }})
          description: a part of a backup is missing, incomplete or changed
          runbook: docs/runbooks/set-damaged.md
      - alert: LedgerholdRpoExceeded
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="RPO_EXCEEDED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: RPO_EXCEEDED
        annotations:
          summary: RPO_EXCEEDED for {{ $labels.subject }} ({{ $labels.network }})
          description: the newest restorable backup is older than the loss limit of its node, or its age is unknown
          runbook: docs/runbooks/rpo-exceeded.md
      - alert: LedgerholdReplicationUnsafe
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="REPLICATION_UNSAFE"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: REPLICATION_UNSAFE
        annotations:
          summary: REPLICATION_UNSAFE for {{ $labels.subject }} ({{ $labels.network }})
          description: a database does not replicate as it must; if its standby takes over, the network can fork
          runbook: docs/runbooks/replication-unsafe.md
      - alert: LedgerholdReplicaFailing
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="REPLICA_FAILING"}) == 1
        labels:
          severity: critical
          level: page
          alarm: REPLICA_FAILING
        annotations:
          summary: REPLICA_FAILING for {{ $labels.subject }} ({{ $labels.network }})
          description: "the replica of a Lightning node does not answer, lacks its newest changes, or could not be restored: the loss of the node’s machine could close its channels"
          runbook: docs/runbooks/replica-failing.md
      - alert: LedgerholdDiskTooFull
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="DISK_TOO_FULL"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: DISK_TOO_FULL
        annotations:
          summary: DISK_TOO_FULL for {{ $labels.subject }} ({{ $labels.network }})
          description: the vault’s disk has no room for the next three backups; if one does not fit, it is not started
          runbook: docs/runbooks/disk-too-full.md
      - alert: LedgerholdRetentionFailed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="RETENTION_FAILED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: RETENTION_FAILED
        annotations:
          summary: RETENTION_FAILED for {{ $labels.subject }} ({{ $labels.network }})
          description: old backups could not be removed; the vault grows until they are
          runbook: docs/runbooks/retention-failed.md
      - alert: LedgerholdHistoryGap
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="HISTORY_GAP"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: HISTORY_GAP
        annotations:
          summary: HISTORY_GAP for {{ $labels.subject }} ({{ $labels.network }})
          description: a node with `retention.history` has pruned transactions that no good backup has
          runbook: docs/runbooks/history-gap.md
      - alert: LedgerholdPolicyShortened
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="POLICY_SHORTENED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: POLICY_SHORTENED
        annotations:
          summary: POLICY_SHORTENED for {{ $labels.subject }} ({{ $labels.network }})
          description: a change of settings drops backups; they expire after a day, or after a week if kept for the long term
          runbook: docs/runbooks/policy-shortened.md
      - alert: LedgerholdReadBackOverdue
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="READ_BACK_OVERDUE"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: READ_BACK_OVERDUE
        annotations:
          summary: READ_BACK_OVERDUE for {{ $labels.subject }} ({{ $labels.network }})
          description: a backup cannot be read, a kept one has not been read back for 35 days, or retention has waited a week for a read
          runbook: docs/runbooks/read-back-overdue.md
      - alert: LedgerholdLocksNotRenewed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="LOCKS_NOT_RENEWED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: LOCKS_NOT_RENEWED
        annotations:
          summary: LOCKS_NOT_RENEWED for {{ $labels.subject }} ({{ $labels.network }})
          description: the locks of kept backups could not be extended; once they end, these backups can be deleted
          runbook: docs/runbooks/locks-not-renewed.md
      - alert: LedgerholdSnapshotsNotRetained
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="SNAPSHOTS_NOT_RETAINED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: SNAPSHOTS_NOT_RETAINED
        annotations:
          summary: SNAPSHOTS_NOT_RETAINED for {{ $labels.subject }} ({{ $labels.network }})
          description: volume snapshots could not be set to `Retain`, so deleting their namespace would delete these backups
          runbook: docs/runbooks/snapshots-not-retained.md
      - alert: LedgerholdSecondVaultBehind
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="SECOND_VAULT_BEHIND"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: SECOND_VAULT_BEHIND
        annotations:
          summary: SECOND_VAULT_BEHIND for {{ $labels.subject }} ({{ $labels.network }})
          description: the second vault lacks files of the first one
          runbook: docs/runbooks/second-vault-behind.md
      - alert: LedgerholdConsensusStalled
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="CONSENSUS_STALLED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: CONSENSUS_STALLED
        annotations:
          summary: CONSENSUS_STALLED for {{ $labels.subject }} ({{ $labels.network }})
          description: a node of a chain stands still or differs, so no new block is agreed on and none is exported
          runbook: docs/runbooks/consensus-stalled.md
      - alert: LedgerholdChainHalted
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="CHAIN_HALTED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: CHAIN_HALTED
        annotations:
          summary: CHAIN_HALTED for {{ $labels.subject }} ({{ $labels.network }})
          description: "a chain that also makes empty blocks has made none: it has halted, or the configured nodes are cut off"
          runbook: docs/runbooks/chain-halted.md
      - alert: LedgerholdArchiveStalled
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="ARCHIVE_STALLED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: ARCHIVE_STALLED
        annotations:
          summary: ARCHIVE_STALLED for {{ $labels.subject }} ({{ $labels.network }})
          description: a log file of PostgreSQL has waited 15 minutes for `archive_command`; a point-in-time recovery ends before it
          runbook: docs/runbooks/archive-stalled.md
      - alert: LedgerholdCounterpartyDisagrees
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="COUNTERPARTY_DISAGREES"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: COUNTERPARTY_DISAGREES
        annotations:
          summary: COUNTERPARTY_DISAGREES for {{ $labels.subject }} ({{ $labels.network }})
          description: "for two hours, a participant and a counterparty have disagreed on their shared contracts: one of them has forked"
          runbook: docs/runbooks/counterparty-disagrees.md
      - alert: LedgerholdBlocksReplaced
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="BLOCKS_REPLACED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: BLOCKS_REPLACED
        annotations:
          summary: BLOCKS_REPLACED for {{ $labels.subject }} ({{ $labels.network }})
          description: a chain has two final branches, or has replaced final blocks that were backed up; confirmed transactions may be gone
          runbook: docs/runbooks/blocks-replaced.md
      - alert: LedgerholdMemberSuspended
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="MEMBER_SUSPENDED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: MEMBER_SUSPENDED
        annotations:
          summary: MEMBER_SUSPENDED for {{ $labels.subject }} ({{ $labels.network }})
          description: a member’s store refuses us, or is not the registered one; nothing is delivered until a person corrects this
          runbook: docs/runbooks/member-suspended.md
      - alert: LedgerholdMemberLags
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="MEMBER_LAGS"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: MEMBER_LAGS
        annotations:
          summary: MEMBER_LAGS for {{ $labels.subject }} ({{ $labels.network }})
          description: a member lacks files that were stored more than six hours ago, or on AWS no delivery has run for three hours
          runbook: docs/runbooks/member-lags.md
      - alert: LedgerholdBackfillStalled
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="BACKFILL_STALLED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: BACKFILL_STALLED
        annotations:
          summary: BACKFILL_STALLED for {{ $labels.subject }} ({{ $labels.network }})
          description: a member still lacks older files and has got none for two hours, or its invitation has been open for a week
          runbook: docs/runbooks/backfill-stalled.md
      - alert: LedgerholdKeyEndangered
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="KEY_ENDANGERED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: KEY_ENDANGERED
        annotations:
          summary: KEY_ENDANGERED for {{ $labels.subject }} ({{ $labels.network }})
          description: a key that backups need is disabled or scheduled for deletion; without it every copy is lost
          runbook: docs/runbooks/key-endangered.md
      - alert: LedgerholdKeyUnconfirmed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="KEY_UNCONFIRMED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: KEY_UNCONFIRMED
        annotations:
          summary: KEY_UNCONFIRMED for {{ $labels.subject }} ({{ $labels.network }})
          description: no key has opened a backup since the recipients changed, the key that was tried does not open it, or the key has no known copy
          runbook: docs/runbooks/key-unconfirmed.md
      - alert: LedgerholdDrillFailed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="DRILL_FAILED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: DRILL_FAILED
        annotations:
          summary: DRILL_FAILED for {{ $labels.subject }} ({{ $labels.network }})
          description: "a restore test of a node has failed, and none has passed since: newer backups may have the same fault"
          runbook: docs/runbooks/drill-failed.md
      - alert: LedgerholdDrillOverdue
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="DRILL_OVERDUE"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: DRILL_OVERDUE
        annotations:
          summary: DRILL_OVERDUE for {{ $labels.subject }} ({{ $labels.network }})
          description: the last restore test of a node is more than a day late, or there is none
          runbook: docs/runbooks/drill-overdue.md
      - alert: LedgerholdOlderTestFailed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="OLDER_TEST_FAILED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: OLDER_TEST_FAILED
        annotations:
          summary: OLDER_TEST_FAILED for {{ $labels.subject }} ({{ $labels.network }})
          description: the restore test of an older backup has failed or could not finish; newer backups may not be affected
          runbook: docs/runbooks/older-test-failed.md
      - alert: LedgerholdDryRunFailed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="DRY_RUN_FAILED"}) == 1
        labels:
          severity: warning
          level: notify
          alarm: DRY_RUN_FAILED
        annotations:
          summary: DRY_RUN_FAILED for {{ $labels.subject }} ({{ $labels.network }})
          description: the weekly dry run has found that a recovery of the node would be refused
          runbook: docs/runbooks/dry-run-failed.md
      - alert: LedgerholdClockWrong
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="CLOCK_WRONG"}) == 1
        labels:
          severity: critical
          level: page
          alarm: CLOCK_WRONG
        annotations:
          summary: CLOCK_WRONG for {{ $labels.subject }} ({{ $labels.network }})
          description: "the newest backup is dated in the future, so its age is not known: a clock is or was wrong"
          runbook: docs/runbooks/clock-wrong.md
      - alert: LedgerholdNodeWentBack
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="NODE_WENT_BACK"}) == 1
        labels:
          severity: critical
          level: page
          alarm: NODE_WENT_BACK
        annotations:
          summary: NODE_WENT_BACK for {{ $labels.subject }} ({{ $labels.network }})
          description: "a node’s position has fallen, or its database was emptied or replaced, and no restore is recorded: the node has lost data that an older backup has"
          runbook: docs/runbooks/node-went-back.md
      - alert: LedgerholdVaultBehind
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="VAULT_BEHIND"}) == 1
        labels:
          severity: critical
          level: page
          alarm: VAULT_BEHIND
        annotations:
          summary: VAULT_BEHIND for {{ $labels.subject }} ({{ $labels.network }})
          description: "a vault has lost backups: it was emptied or overwritten, or has gone back to an older state"
          runbook: docs/runbooks/vault-behind.md
      - alert: LedgerholdCheckFailed
        expr: max by (namespace, network, subject) (ledgerhold_alarm_raised{network!="", alarm="CHECK_FAILED"}) == 1
        labels:
          severity: critical
          level: page
          alarm: CHECK_FAILED
        annotations:
          summary: CHECK_FAILED for {{ $labels.subject }} ({{ $labels.network }})
          description: a check without an alarm of its own has failed; `ledgerhold status` names it
          runbook: docs/runbooks/check-failed.md
      - alert: LedgerholdWatchdogSilent
        expr: min by (namespace, network) (ledgerhold_assessment_stale{network!=""}) == 1
        labels:
          severity: critical
          level: page
          alarm: WATCHDOG_SILENT
        annotations:
          summary: The checks of {{ $labels.network }} hang
          description: "serve has not finished its checks for 15 minutes: do not trust the other alerts until this one ends"
          runbook: docs/runbooks/watchdog-silent.md
      - alert: LedgerholdSilent
        expr: (group by (namespace, network) (last_over_time(ledgerhold_assessment_timestamp_seconds{network!=""}[1d])) unless on (namespace, network) ledgerhold_assessment_timestamp_seconds{network!=""}) or on () absent(ledgerhold_assessment_timestamp_seconds{network!=""})
        for: 15m
        labels:
          severity: critical
          level: page
          alarm: SILENT
        annotations:
          summary: No checks from serve{{ with $labels.network }} of {{ . }}{{ end }}
          description: "serve has stopped, restarts again and again, or cannot be scraped: there may be no backups, and no other alert"
          runbook: docs/runbooks/silent.md
