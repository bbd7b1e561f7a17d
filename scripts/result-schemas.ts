// The result types of `ledgerhold/results`, under their public names. Add the `schema` of each new `CommandResult`.
export { CompletionJson as CompletionResult } from '#cli/commands/completion.ts';
export { ConsoleStoppedJson as ConsoleStoppedResult } from '#cli/commands/console.ts';
export { RetainedPropJson as RetainedPropResult } from '#cli/commands/init-stack.ts';
export { AnnouncedMaintenanceJson as AnnouncedMaintenanceResult } from '#cli/commands/maintenance.ts';
export { DemoJson as DemoResult } from '#cli/demo/json.ts';
export { LedgerHistoryJson as LedgerHistoryResult } from '#core/history/json.ts';
export {
  ChainScheduleJson as ChainScheduleResult,
  ChainSchedulesJson as ChainSchedulesResult,
} from '#features/backup/chain/schedules-json.ts';
export { ImportedHistoryJson as ImportedHistoryResult } from '#features/backup/import/history-json.ts';
export { NodeBackupJson as NodeBackupResult } from '#features/backup/json.ts';
export { MaintenanceJson as MaintenanceResult } from '#features/backup/maintenance.ts';
export { SetBackupJson as SetBackupResult } from '#features/backup/sets/json.ts';
export { AssessedPlanJson as AssessedPlanResult } from '#features/checks/restore-plan.ts';
export { DoctorJson as DoctorResult } from '#features/doctor/json.ts';
export { SigningKeyJson as SigningKeyResult } from '#features/keys/rotate-signing-key.ts';
export { OwnFiles as OwnFilesResult, OwnStatus as OwnStatusResult } from '#features/members/client/member.ts';
export {
  DeliverJson as DeliverResult,
  MemberChecksJson as MemberChecksResult,
  MemberListJson as MemberListResult,
  MemberReceiptsJson as MemberReceiptsResult,
  MemberResultJson as MemberResultResult,
} from '#features/members/json.ts';
export {
  InvitationJson as InvitationResult,
  MemberPolicyJson as MemberPolicyResult,
} from '#features/members/policy/json.ts';
export { HoldJson as HoldResult, HoldReleaseJson as HoldReleaseResult } from '#features/prune/hold.ts';
export { PruneJson as PruneResult } from '#features/prune/prune.ts';
export { WrittenReport as WrittenReportResult } from '#features/reports/report.ts';
export { VerifiedReport as VerifiedReportResult } from '#features/reports/verify-report.ts';
export { AcceptedLossJson as AcceptedLossResult } from '#features/restore/apply/accept-loss.ts';
export { CatchUpJson as CatchUpResult } from '#features/restore/apply/catch-up.ts';
export { ApplyJson as ApplyResult } from '#features/restore/apply/json.ts';
export { RemoveJson as RemoveResult } from '#features/restore/apply/remove.ts';
export { ChainCheckJson as ChainCheckResult } from '#features/restore/contracts/chain.ts';
export { DrillJson as DrillResult } from '#features/restore/drill/json.ts';
export { FailoverJson as FailoverResult } from '#features/restore/failover/json.ts';
export { ExtractJson as ExtractResult } from '#features/restore/kinds/file/extract.ts';
export { RestoreCopyJson as RestoreCopyResult } from '#features/restore/kinds/rds/copy/copy.ts';
export { ApprovalJson as ApprovalResult } from '#features/restore/plan/approve.ts';
export { AcceptRollbackJson as AcceptRollbackResult } from '#features/restore/records/accept-rollback.ts';
export { RestoreCheckJson as RestoreCheckResult } from '#features/restore/run/check-json.ts';
export {
  AbandonedJson as AbandonedResult,
  RecoveryRunJson as RecoveryRunResult,
} from '#features/restore/run/json.ts';
export { ResumedBackupsJson as ResumedBackupsResult } from '#features/restore/run/resume.ts';
export {
  BlockManifestJson as BlockManifestResult,
  BlockReleaseJson as BlockReleaseResult,
} from '#features/restore/run/start-block.ts';
export { RecoveryWorkflowJson as RecoveryWorkflowResult } from '#features/restore/run/workflow/client.ts';
export { ServeJson as ServeResult } from '#features/serve/json.ts';
export { NotifyTestJson as NotifyTestResult } from '#features/serve/notifications/send-test.ts';
export { NewAwsConfigJson as NewAwsConfigResult } from '#features/setup/create-aws-config.ts';
export { WorkingConfigJson as WorkingConfigResult } from '#features/setup/create-working-config.ts';
export {
  AdoptedResourcesJson as AdoptedResourcesResult,
  NewConfigJson as NewConfigResult,
  PostgresInstallJson as PostgresInstallResult,
  RecoveredConfigJson as RecoveredConfigResult,
  RecoveryPageJson as RecoveryPageResult,
  StackOutputsJson as StackOutputsResult,
  TakeOverJson as TakeOverResult,
} from '#features/setup/json.ts';
export { RunbookJson as RunbookResult } from '#features/shared/advice/runbook.ts';
export { HistoryJson as HistoryResult } from '#features/status/history/json.ts';
export { KaleidoHistoryJson as KaleidoHistoryResult } from '#features/status/history/kaleido-json.ts';
export {
  StatusJson as StatusResult,
  VaultStatusJson as VaultStatusResult,
} from '#features/status/network/json.ts';
export { StacksStatusJson as StacksStatusResult } from '#features/status/network/stacks-json.ts';
export { BackupPlanJson as BackupPlanResult } from '#features/status/plan/json.ts';
export {
  ChainBackupDetailsJson as ChainBackupDetailsResult,
  SetDetailsJson as SetDetailsResult,
  SetListJson as SetListResult,
} from '#features/status/sets/json.ts';
export { VerifyJson as VerifyResult } from '#features/verify/backups-json.ts';
export { ChainFilesJson as ChainFilesResult } from '#features/verify/chain-files-json.ts';
export { DumpsJson as DumpsResult } from '#features/verify/dumps-json.ts';
export { CantonExportJson as CantonExportResult } from '#ledgers/canton/export/json.ts';
export { CantonCommitmentsJson as CantonCommitmentsResult } from '#ledgers/canton/import/commitments.ts';
export { CantonImportJson as CantonImportResult } from '#ledgers/canton/import/json.ts';
export { AcceptNoPruningJson as AcceptNoPruningResult } from '#ledgers/canton/restore/accept-no-pruning.ts';
export { DeduplicationJson as DeduplicationResult } from '#ledgers/canton/restore/await-dedup.ts';
export { RestoredUsersJson as RestoredUsersResult } from '#ledgers/canton/restore/users.ts';
export {
  RotationBeginJson as RotationBeginResult,
  RotationStatusJson as RotationStatusResult,
} from '#ledgers/canton/rotation/json.ts';
export { ChartProjectJson as ChartProjectResult } from '#ledgers/canton/setup/create-chart-project.ts';
export { RestoredKeyJson as RestoredKeyResult } from '#ledgers/ethereum/restore/restore-key.ts';
export {
  DataSnapshotJson as DataSnapshotResult,
  DeriveIdentitiesJson as DeriveIdentitiesResult,
  PlaceSnapshotJson as PlaceSnapshotResult,
  RecoverJson as RecoverResult,
  RemoveSnapshotJson as RemoveSnapshotResult,
  RollForwardJson as RollForwardResult,
} from '#protocols/canton/splice/disaster/json.ts';
export * from './ledger-results.ts';
