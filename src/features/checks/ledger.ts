declare module '../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly checks: ChecksLedger;
  }
}

/** What a ledger adds to the checks. */
export interface ChecksLedger {}
