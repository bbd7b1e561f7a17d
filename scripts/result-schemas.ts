// The result types of `ledgerhold/results`, under their public names. Add the `schema` of each new `CommandResult`.
export { CompletionJson as CompletionResult } from '../src/cli/commands/completion.ts';
export { ConsoleStoppedJson as ConsoleStoppedResult } from '../src/cli/commands/console.ts';
export { RetainedPropJson as RetainedPropResult } from '../src/cli/commands/init-stack.ts';
export { AnnouncedMaintenanceJson as AnnouncedMaintenanceResult } from '../src/cli/commands/maintenance.ts';
export { DemoJson as DemoResult } from '../src/cli/demo/json.ts';
export { LedgerHistoryJson as LedgerHistoryResult } from '../src/core/history/json.ts';
export {
  ChainScheduleJson as ChainScheduleResult,
  ChainSchedulesJson as ChainSchedulesResult,
} from '../src/features/backup/chain/schedules-json.ts';
export { ImportedHistoryJson as ImportedHistoryResult } from '../src/features/backup/import/history-json.ts';
export { NodeBackupJson as NodeBackupResult } from '../src/features/backup/json.ts';
export { MaintenanceJson as MaintenanceResult } from '../src/features/backup/maintenance.ts';
export { SetBackupJson as SetBackupResult } from '../src/features/backup/sets/json.ts';
export { AssessedPlanJson as AssessedPlanResult } from '../src/features/checks/restore-plan.ts';
export { DoctorJson as DoctorResult } from '../src/features/doctor/json.ts';
export {
  RotationBeginJson as RotationBeginResult,
  RotationStatusJson as RotationStatusResult,
} from '../src/features/keys/json.ts';
export { SigningKeyJson as SigningKeyResult } from '../src/features/keys/rotate-signing-key.ts';
export {
  DatabaseRestoreJson as DatabaseRestoreResult,
  PluginSetupJson as PluginSetupResult,
  ReplicaHealthJson as ReplicaHealthResult,
  ShipJson as ShipResult,
  SnapshotJson as SnapshotResult,
  StartCheckJson as StartCheckResult,
} from '../src/features/lightning/use-cases/json.ts';
export { RecordsJson as RecordsResult } from '../src/features/lightning/use-cases/records.ts';
export { OwnFiles as OwnFilesResult, OwnStatus as OwnStatusResult } from '../src/features/members/client/member.ts';
export {
  DeliverJson as DeliverResult,
  MemberChecksJson as MemberChecksResult,
  MemberListJson as MemberListResult,
  MemberReceiptsJson as MemberReceiptsResult,
  MemberResultJson as MemberResultResult,
} from '../src/features/members/json.ts';
export {
  InvitationJson as InvitationResult,
  MemberPolicyJson as MemberPolicyResult,
} from '../src/features/members/policy/json.ts';
export { HoldJson as HoldResult, HoldReleaseJson as HoldReleaseResult } from '../src/features/prune/hold.ts';
export { PruneJson as PruneResult } from '../src/features/prune/prune.ts';
export { WrittenReport as WrittenReportResult } from '../src/features/reports/report.ts';
export { VerifiedReport as VerifiedReportResult } from '../src/features/reports/verify-report.ts';
export { AcceptedLossJson as AcceptedLossResult } from '../src/features/restore/apply/accept-loss.ts';
export { CatchUpJson as CatchUpResult } from '../src/features/restore/apply/catch-up.ts';
export { ApplyJson as ApplyResult } from '../src/features/restore/apply/json.ts';
export { RemoveJson as RemoveResult } from '../src/features/restore/apply/remove.ts';
export { DrillJson as DrillResult } from '../src/features/restore/drill/json.ts';
export { FailoverJson as FailoverResult } from '../src/features/restore/failover/json.ts';
export { ExtractJson as ExtractResult } from '../src/features/restore/kinds/file/extract.ts';
export { RestoreCopyJson as RestoreCopyResult } from '../src/features/restore/kinds/rds/copy/copy.ts';
export { DeduplicationJson as DeduplicationResult } from '../src/features/restore/ledgers/canton/await-dedup.ts';
export { RestoredUsersJson as RestoredUsersResult } from '../src/features/restore/ledgers/canton/users.ts';
export { ChainCheckJson as ChainCheckResult } from '../src/features/restore/ledgers/chain/check.ts';
export { RestoredKeyJson as RestoredKeyResult } from '../src/features/restore/ledgers/chain/restore-key.ts';
export { ApprovalJson as ApprovalResult } from '../src/features/restore/plan/approve.ts';
export { AcceptNoPruningJson as AcceptNoPruningResult } from '../src/features/restore/records/accept-no-pruning.ts';
export { AcceptRollbackJson as AcceptRollbackResult } from '../src/features/restore/records/accept-rollback.ts';
export { RestoreCheckJson as RestoreCheckResult } from '../src/features/restore/run/check-json.ts';
export {
  AbandonedJson as AbandonedResult,
  RecoveryRunJson as RecoveryRunResult,
} from '../src/features/restore/run/json.ts';
export { ResumedBackupsJson as ResumedBackupsResult } from '../src/features/restore/run/resume.ts';
export {
  BlockManifestJson as BlockManifestResult,
  BlockReleaseJson as BlockReleaseResult,
} from '../src/features/restore/run/start-block.ts';
export { RecoveryWorkflowJson as RecoveryWorkflowResult } from '../src/features/restore/run/workflow/client.ts';
export { ServeJson as ServeResult } from '../src/features/serve/json.ts';
export { NotifyTestJson as NotifyTestResult } from '../src/features/serve/notifications/send-test.ts';
export { NewAwsConfigJson as NewAwsConfigResult } from '../src/features/setup/create-aws-config.ts';
export { ChartProjectJson as ChartProjectResult } from '../src/features/setup/create-chart-project.ts';
export { WorkingConfigJson as WorkingConfigResult } from '../src/features/setup/create-working-config.ts';
export {
  AdoptedResourcesJson as AdoptedResourcesResult,
  NewConfigJson as NewConfigResult,
  PostgresInstallJson as PostgresInstallResult,
  RecoveredConfigJson as RecoveredConfigResult,
  RecoveryPageJson as RecoveryPageResult,
  StackOutputsJson as StackOutputsResult,
  TakeOverJson as TakeOverResult,
} from '../src/features/setup/json.ts';
export { RunbookJson as RunbookResult } from '../src/features/shared/advice/runbook.ts';
export { HistoryJson as HistoryResult } from '../src/features/status/history/json.ts';
export { KaleidoHistoryJson as KaleidoHistoryResult } from '../src/features/status/history/kaleido-json.ts';
export {
  StatusJson as StatusResult,
  VaultStatusJson as VaultStatusResult,
} from '../src/features/status/network/json.ts';
export { StacksStatusJson as StacksStatusResult } from '../src/features/status/network/stacks-json.ts';
export { BackupPlanJson as BackupPlanResult } from '../src/features/status/plan/json.ts';
export {
  ChainBackupDetailsJson as ChainBackupDetailsResult,
  SetDetailsJson as SetDetailsResult,
  SetListJson as SetListResult,
} from '../src/features/status/sets/json.ts';
export { VerifyJson as VerifyResult } from '../src/features/verify/backups-json.ts';
export { ChainFilesJson as ChainFilesResult } from '../src/features/verify/chain-files-json.ts';
export { DumpsJson as DumpsResult } from '../src/features/verify/dumps-json.ts';
export { SyncStandbyJson as SyncStandbyResult } from '../src/protocols/multichain/fence/json.ts';
export {
  DataSnapshotJson as DataSnapshotResult,
  DeriveIdentitiesJson as DeriveIdentitiesResult,
  PlaceSnapshotJson as PlaceSnapshotResult,
  RecoverJson as RecoverResult,
  RemoveSnapshotJson as RemoveSnapshotResult,
  RollForwardJson as RollForwardResult,
} from '../src/protocols/splice/disaster/json.ts';
