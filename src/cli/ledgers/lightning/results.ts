// The result types of this ledger's commands in `ledgerhold/results`, under their public names.
export {
  DatabaseRestoreJson as DatabaseRestoreResult,
  PluginSetupJson as PluginSetupResult,
  ReplicaHealthJson as ReplicaHealthResult,
  ShipJson as ShipResult,
  SnapshotJson as SnapshotResult,
  StartCheckJson as StartCheckResult,
} from '#ledgers/lightning/replication/use-cases/json.ts';
export { RecordsJson as RecordsResult } from '#ledgers/lightning/replication/use-cases/records.ts';
