import { type Comparison, formatMicrosAsSeconds } from '#core/sets/positions.ts';
import { formatCounter } from '#core/text/format-counter.ts';
import { formatTable } from '#features/shared/format.ts';
import type { DumpsResult } from '#features/verify/check-dumps.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatFinding } from '../verify.ts';

export function formatDumpsResult(
  { nodes, status, comparisons, findings }: DumpsResult,
  render: RenderAdvice,
): string[] {
  return [
    VERDICTS[status],
    ...formatTable(
      nodes.map(({ about, reading: { role, identity, counters, readsFrom } }) => [
        role,
        about,
        identity === null
          ? (readsFrom?.map((id) => `of ${shortenIdentity(id)}`).join(', ') ?? '-')
          : shortenIdentity(identity),
        counters.map(formatCounter).join(', '),
      ]),
    ),
    ...comparisons.filter(({ difference }) => BigInt(difference) <= 0n).map(formatInOrderLagLine),
    ...findings.flatMap((finding, at) => [
      formatFinding(finding, render),
      // Consecutive findings with the same remedy show it once.
      ...(findings[at + 1]?.remedy === finding.remedy ? [] : [`    ${render(finding.remedy)}`]),
    ]),
  ];
}

const VERDICTS = {
  proven: 'ORDERED: these dumps can be restored together',
  violated: 'VIOLATED: do not restore these dumps together',
  unknown: 'UNKNOWN: nothing shows that these dumps can be restored together',
} as const;

/** `PAR::name::1220abcd…`: enough to recognise a node. */
const shortenIdentity = (identity: string): string => identity.replace(/(::1220[0-9a-f]{8})[0-9a-f]+$/, '$1…');

function formatInOrderLagLine({ lower, upper, difference, unit }: Comparison): string {
  const behind = -BigInt(difference);
  const by = unit === 'microseconds' ? formatMicrosAsSeconds(behind) : `${behind} ${unit}s`;
  return `in order: ${lower.component} is ${by} behind ${upper.component}`;
}
