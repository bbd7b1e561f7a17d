export const TOLERANCE_OPTION = [
  '--tolerance <duration>',
  'the synchronizer’s ledger-time tolerance; default: 60 seconds',
] as const;
