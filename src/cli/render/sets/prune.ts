import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { PrunedNode, PruneResult } from '../../../features/serve/prune.ts';
import { formatTable } from '../../../features/shared/format.ts';

const SKIPPED = { chain: 'a chain is always kept completely', aws: 'its retention runs on AWS, not here' } as const;

export const formatPruneResult = ({ dryRun, nodes }: PruneResult): string[] => [
  ...nodes.flatMap((node) => formatPrunedNode(node, dryRun)),
  ...(dryRun ? ['This was a dry run: nothing was removed.'] : []),
];

function formatPrunedNode(pruned: PrunedNode, dryRun: boolean): string[] {
  const { node, skipped, expired, kept, bytes, snapshots = [], busySnapshots = [], error } = pruned;
  if (skipped !== undefined) return [`${node}: ${SKIPPED[skipped]}`];
  const failure = error === undefined ? [] : [`${node}: ${error.name}: ${error.message}`, `  ${error.remedy}`];
  if (error !== undefined && expired.length + kept.length === 0) return failure;
  const verb = dryRun ? 'would expire' : 'expired';
  return [
    `${node}: ${formatCount(expired.length, 'backup')} ${verb} (${formatBytes(bytes)}), ${kept.length} kept`,
    ...formatTable([
      ...expired.map((id) => [`  ${id}`, verb]),
      ...(dryRun ? kept.map(({ id, reasons }) => [`  ${id}`, `kept: ${reasons.join('; ')}`]) : []),
      ...snapshots.map((id) => [`  ${id}`, 'snapshot deleted']),
      ...busySnapshots.map((id) => [`  ${id}`, 'snapshot still in use: run again later']),
    ]),
    ...failure,
  ];
}
