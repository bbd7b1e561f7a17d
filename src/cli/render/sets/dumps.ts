import { type Comparison, formatMicrosAsSeconds } from '../../../core/sets/positions.ts';
import { formatTable } from '../../../features/shared/format.ts';
import type { DumpedNode, DumpsVerdict } from '../../../features/verify/check-dumps.ts';

export const dumpsNouns = (nodes: readonly DumpedNode[], verdict: DumpsVerdict): Record<string, unknown> => ({
  dumps: nodes.map(({ about, reading: { status: _, ...reading } }) => ({ dump: about, ...reading })),
  comparisons: verdict.comparisons,
  findings: verdict.findings,
});

export function dumpsText(nodes: readonly DumpedNode[], { status, comparisons, findings }: DumpsVerdict): string[] {
  return [
    ...formatTable(
      nodes.map(({ about, reading: { role, identity, counters, readsFrom } }) => [
        role,
        about,
        identity === null ? (readsFrom?.map((id) => `of ${shortened(id)}`).join(', ') ?? '-') : shortened(identity),
        counters.map(({ name, value }) => `${name} ${value}`).join(', '),
      ]),
    ),
    ...comparisons.filter(({ difference }) => BigInt(difference) <= 0n).map(orderedText),
    ...findings.flatMap(({ level, code, text, remedy }, at) => [
      `${level} ${code}: ${text}`,
      // Once for several findings of one kind.
      ...(findings[at + 1]?.remedy === remedy ? [] : [`  ${remedy}`]),
    ]),
    WORDS[status],
  ];
}

const WORDS = {
  proven: 'ORDERED: these dumps can be restored together',
  violated: 'VIOLATED: do not restore these dumps together',
  unknown: 'UNKNOWN: nothing shows that these dumps can be restored together',
} as const;

/** `PAR::name::1220abcd…`: enough to recognise a node. */
const shortened = (identity: string): string => identity.replace(/(::1220[0-9a-f]{8})[0-9a-f]+$/, '$1…');

function orderedText({ lower, upper, difference, unit }: Comparison): string {
  const behind = -BigInt(difference);
  const by = unit === 'microseconds' ? formatMicrosAsSeconds(behind) : `${behind} ${unit}s`;
  return `in order: ${lower.component} is ${by} behind ${upper.component}`;
}
