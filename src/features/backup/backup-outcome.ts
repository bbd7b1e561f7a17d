/** The exit codes for sets that are sealed, but do not count as good backups. The most serious is first. */
export const SHORTCOMINGS = { SEALED_UNPROVEN: 3, SEALED_WITHOUT_IDENTITIES: 4 } as const;
export type Shortcoming = keyof typeof SHORTCOMINGS;
