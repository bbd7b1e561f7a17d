/** A backup's verdict for people. It is never "verified", which says that the backup was read back. */
export const ORDER_WORDS = { proven: 'in order', unknown: 'order unknown', violated: 'out of order' } as const;
