import { describeCounterpartyCounts } from '#core/sets/commitments.ts';
import type { RenderAdvice } from '../../command.ts';
import { buildChainNoteRows } from '../chain/status.ts';
import { formatNodeNames } from '../problems.ts';
import { buildNodeNoteRows } from '../sets/status.ts';
import { isScheduleOff, type ShownNode } from './nodes.ts';

/** What neither the table nor a problem says about the nodes, such as a running backup. Equal notes are merged. */
export function formatNotes(
  nodes: readonly ShownNode[],
  all: readonly ShownNode[],
  now: Date,
  render: RenderAdvice,
): string[] {
  const notes = nodes.flatMap((node) => {
    const texts = new Set([...listRecoveryNotes(node), ...listActivityNotes(node, now, render)]);
    return [...texts].map((text) => ({ name: node.node, text }));
  });

  return [...Map.groupBy(notes, ({ text }) => text)].map(([text, same]) => {
    const names = same.map(({ name }) => name);
    return `note  ${formatNodeNames(
      names,
      all.map(({ node }) => node),
    )}: ${text}`;
  });
}

/** The checks whose findings give the reason why a node is not restored from its newest backup. */
const EXPLAINING_CHECKS: readonly string[] = ['newest-backup', 'damage', 'ledger-copy', 'key'];

/** These problems state that reason too. */
const EXPLAINING_PROBLEMS: readonly string[] = [
  'OTHER_SOURCE',
  'BACKUP_ARCHIVED',
  'BACKUP_DISCARDED',
  'BACKUP_CANNOT_START',
  'BACKUP_IN_DOUBT',
  'BACKUP_AHEAD_OF_SOURCE',
];

function isReasonReported({ findings, recovery }: ShownNode): boolean {
  const isLackReported = recovery.backup === undefined && findings.some(({ id }) => id === 'restorable');
  return (
    isLackReported ||
    findings.some(({ id, problem }) => EXPLAINING_CHECKS.includes(id) || EXPLAINING_PROBLEMS.includes(problem))
  );
}

function listRecoveryNotes(node: ShownNode): string[] {
  const { reason, backup, read, restoreTested, copied, lock, counterparties, dryRun } = node.recovery;
  const notes = [read, restoreTested, copied].flatMap((each) => (each?.isImpossible ? [each.text] : []));

  if (reason !== undefined && !isReasonReported(node)) notes.push(reason);
  if (reason !== undefined && backup !== undefined) notes.push(`a restore would use ${backup}`);

  if (isScheduleOff(node)) notes.push('scheduled backups are off');
  if (lock !== undefined && lock.until === undefined) notes.push('the backup’s files are not locked');
  if (dryRun !== undefined && !node.findings.some(({ id }) => id === 'dry-run')) notes.push(dryRun.text);
  if (counterparties !== undefined) notes.push(describeCounterpartyCounts(counterparties));
  return notes;
}

/** The rows of `status` that repeat a finding, by that finding's problem. */
const REPEATED_ROWS: Readonly<Record<string, readonly string[]>> = {
  BACKUP_FAILED: ['failed'],
  BACKUP_AGING: ['age'],
  SYNCHRONIZER_UPGRADED: ['upgraded'],
  RECORD_DAMAGED: ['DAMAGED', 'unreadable'],
  FINAL_BLOCKS_REPLACED: ['REPLACED'],
  RECOVERY_TIME_LONG: ['recovery time'],
};

function listActivityNotes({ status, reasons }: ShownNode, now: Date, render: RenderAdvice): string[] {
  if (status === undefined) return [];

  const repeated = reasons.flatMap((problem) => REPEATED_ROWS[problem] ?? []);
  const rows =
    'files' in status ? buildChainNoteRows(status, now, false, render) : buildNodeNoteRows(status, now, false, render);
  return rows.flatMap(([label = '', text]) =>
    text === undefined || repeated.includes(label) ? [] : [`${label}: ${text}`],
  );
}
