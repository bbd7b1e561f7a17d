// Apart from the schemas, so that the console's page does not load them.

export const WORST_FIRST = ['not-met', 'unknown', 'met', 'not-applicable'] as const;

type ControlResult = (typeof WORST_FIRST)[number];

export const needsAttention = ({ result }: { readonly result: ControlResult }): boolean =>
  result === 'not-met' || result === 'unknown';

/** Parts with the same result keep their order. */
export const sortWorstFirst = <T extends { readonly result: ControlResult }>(parts: readonly T[]): T[] =>
  parts.toSorted((a, b) => WORST_FIRST.indexOf(a.result) - WORST_FIRST.indexOf(b.result));
