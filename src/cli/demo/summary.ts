import type { LedgerHistory } from '#core/history/json.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatMilliseconds } from '#features/shared/format.ts';
import type { CommandResult } from '../command.ts';
import type { PasteFormat } from './pasted-command.ts';
import type { DemoDamage } from './results.ts';
import { DEMO_FILES } from './setup.ts';

/** One row of the summary. It must fit into 80 columns. */
export const formatRow = (label: string, text: string): string => `  ${label.padEnd(15)}${text}`;

export const formatHistoryRow = (days: number): string =>
  formatRow('history', `simulated ${days} days of scheduled backups`);

export function formatBackupRow({ data }: CommandResult): string {
  const { set, bytes } = data as { set: string; bytes: number };
  return formatRow('backup', `today’s is ${set} (${formatBytes(bytes)}): in order, encrypted, signed`);
}

export const formatVerifyRow = (): string => formatRow('verify', 'every byte verified, with only the public key');

export function formatRangesRow({ data }: CommandResult): string {
  const { status } = data as LedgerHistory;
  const extent = status === 'connected' ? 'all of them' : 'only some';
  return formatRow('pruning', `the node has deleted old events; the backups hold ${extent}`);
}

export const formatDamageRow = (label: string, { repair }: DemoDamage): string =>
  formatRow(label, `found by verify; repaired with ${repair}`);

export function formatDrillRow({ data }: CommandResult): string {
  const { rtoMilliseconds } = data as { rtoMilliseconds: number };
  return formatRow('restore test', `passed in ${formatMilliseconds(rtoMilliseconds)}`);
}

export function formatChainRows({ data }: CommandResult, isTested: boolean, members: number): string[] {
  const { head, historyFiles } = data as { head: { number: number }; historyFiles: number };

  return [
    formatRow('chain', `blocks 0 to ${head.number} in ${historyFiles} files; a stopped validator was found`),
    formatRow(
      '',
      isTested
        ? 'geth imported them, and reached the same state'
        : 'no restore test: it needs geth, so the console shows a warning',
    ),
    formatRow('members', `${members} verified their own copies; one was away, one joined late`),
  ];
}

/** The nodes have stopped, so the console must not ask them. */
export const formatDemoEnd = (milliseconds: number, { program, formatPath }: PasteFormat): string[] => [
  '',
  `Done in ${formatMilliseconds(milliseconds)}. Nothing is left running. The vault is kept; open it with:`,
  '',
  `  ${program} console \\`,
  `    --config ${formatPath(DEMO_FILES.config)} --offline --allow-actions`,
];
