declare module '../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly backup: BackupLedger;
  }
}

/** What a ledger adds to a backup. */
export interface BackupLedger {}
