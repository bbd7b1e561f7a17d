import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { PrunedNode, PruneResult } from '../../../features/serve/prune.ts';
import { formatTable } from '../../../features/shared/format.ts';

const SKIPPED = { chain: 'all files of a chain are always kept', aws: 'its retention runs on AWS, not here' } as const;

/** A line for each node. The backups are listed in a dry run, and with `isVerbose`. */
export function formatPruneResult({ dryRun, nodes }: PruneResult, isVerbose = false): string[] {
  const count = nodes.reduce((sum, { expired }) => sum + expired.length, 0);
  const bytes = nodes.reduce((sum, node) => sum + node.bytes, 0);
  const removed = count === 0 ? 'no backup' : `${formatCount(count, 'backup')} (${formatBytes(bytes)})`;
  const verdict = dryRun ? `Dry run: would remove ${removed}. Nothing was changed.` : `Removed ${removed}.`;
  return [
    `${nodes.some(({ error }) => error !== undefined) ? 'INCOMPLETE: ' : ''}${verdict}`,
    ...nodes.flatMap((node) => formatPrunedNode(node, dryRun, dryRun || isVerbose)),
  ];
}

function formatPrunedNode(pruned: PrunedNode, dryRun: boolean, listsBackups: boolean): string[] {
  const { node, skipped, expired, kept, snapshots = [], busySnapshots = [], error } = pruned;
  if (skipped !== undefined) return [`${node}: ${SKIPPED[skipped]}`];
  const failure = error === undefined ? [] : [`${node}: ${error.name}: ${error.message}`, `  ${error.remedy}`];
  if (error !== undefined && expired.length + kept.length === 0) return failure;
  const verb = dryRun ? 'to remove' : 'removed';
  const backups = [
    ...expired.map((id) => [`  ${id}`, verb]),
    ...kept.map(({ id, reasons }) => [`  ${id}`, `kept: ${reasons.join('; ')}`]),
    ...snapshots.map((id) => [`  ${id}`, 'snapshot deleted']),
  ];
  return [
    `${node}: ${formatCount(expired.length, 'backup')} ${verb}, ${kept.length} kept`,
    ...formatTable([
      ...(listsBackups ? backups : []),
      ...busySnapshots.map((id) => [`  ${id}`, 'snapshot still in use: run again later']),
    ]),
    ...failure,
  ];
}
