declare module '../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly setup: SetupLedger;
  }
}

/** What a ledger adds to `init`. */
export interface SetupLedger {}
