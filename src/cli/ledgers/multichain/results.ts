// The result types of this ledger's commands in `ledgerhold/results`, under their public names.
export { SyncStandbyJson as SyncStandbyResult } from '#protocols/multichain/fence/json.ts';
