import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { PrunedNode, PruneResult } from '#features/prune/prune.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';

const SKIPPED = { chain: 'kept in full: a restore needs every block', aws: 'its retention runs on AWS, not here' };

/** The verdict, and what was skipped or failed. Nodes and backups are listed in a dry run, and with `isVerbose`. */
export function formatPruneResult({ dryRun, nodes }: PruneResult, isVerbose: boolean, render: RenderAdvice): string[] {
  const count = nodes.reduce((sum, { expired }) => sum + expired.length, 0);
  const bytes = nodes.reduce((sum, node) => sum + node.bytes, 0);
  const gone = count === 0 ? 'no backup' : `${formatCount(count, 'backup')} (${formatBytes(bytes)})`;
  const kept = nodes.reduce((sum, node) => sum + node.kept.length, 0);
  const removed = kept === 0 ? gone : `${gone}, and ${dryRun ? 'keep' : 'kept'} ${kept}`;
  const verdict = dryRun ? `Dry run: would remove ${removed}. Nothing was changed.` : `Removed ${removed}.`;
  return [
    `${nodes.some(({ error }) => error !== undefined) ? 'INCOMPLETE: ' : ''}${verdict}`,
    ...nodes.flatMap((node) => formatPrunedNode(node, dryRun, dryRun || isVerbose, render)),
  ];
}

function formatPrunedNode(pruned: PrunedNode, dryRun: boolean, listsBackups: boolean, render: RenderAdvice): string[] {
  const { node, skipped, expired, kept, snapshots = [], busySnapshots = [], notes = [], error } = pruned;
  const failure = error === undefined ? [] : [`${node}: ${error.message}`, `  ${render(error.remedy)}`];
  const ending = [
    ...formatChanges(node, pruned.changes, render),
    ...notes.map((note) => `${node}: ${render(note)}.`),
    ...formatSecondVault(pruned, render),
    ...failure,
  ];
  const opening = skipped === undefined ? [] : [`${node}: ${SKIPPED[skipped]}`];
  if ((skipped ?? error) !== undefined && expired.length + kept.length === 0) return [...opening, ...ending];
  const verb = dryRun ? 'to remove' : 'removed';
  const summary = `${node}: ${formatCount(expired.length, 'backup')} ${verb}, ${kept.length} kept`;
  const backups = [
    ...expired.map((id) => [`  ${id}`, verb]),
    ...kept.map(({ id, reasons }) => [`  ${id}`, `kept: ${render(reasons.join('; '))}`]),
    ...snapshots.map((id) => [`  ${id}`, 'snapshot deleted']),
  ];
  return [
    ...opening,
    ...(listsBackups || busySnapshots.length > 0 ? [summary] : []),
    ...formatTable([
      ...(listsBackups ? backups : []),
      ...busySnapshots.map((id) => [`  ${id}`, 'snapshot still in use: run again later']),
    ]),
    ...ending,
  ];
}

const formatChanges = (subject: string, changes: PrunedNode['changes'], render: RenderAdvice): string[] =>
  (changes ?? []).map(
    ({ change, backups }) =>
      `${subject}: the settings have changed: ${render(change)}. Scheduled retention removes ${backups.join(', ')} a week after it has notified.`,
  );

function formatSecondVault({ node, secondVault }: PrunedNode, render: RenderAdvice): string[] {
  if (secondVault === undefined) return [];

  const subject = `${node} in the second vault`;
  const { notShown, expired, kept, changes } = secondVault;
  if (notShown !== undefined) return [`${subject}: ${render(notShown)}.`];

  return [
    `${subject}: ${formatCount(expired.length, 'backup')} to remove after the next copy, ${kept.length} kept`,
    ...formatTable([
      ...expired.map((id) => [`  ${id}`, 'to remove']),
      ...kept.map(({ id, reasons }) => [`  ${id}`, `kept: ${render(reasons.join('; '))}`]),
    ]),
    ...formatChanges(subject, changes, render),
  ];
}
