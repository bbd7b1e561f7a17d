import type { LedgerHistory } from '../../core/history/json.ts';
import { formatBytes } from '../../core/text/format-bytes.ts';
import { formatCount } from '../../core/text/format-count.ts';
import { formatMilliseconds } from '../../features/shared/format.ts';
import type { CommandResult } from '../command.ts';
import type { PasteFormat } from './pasted-command.ts';
import type { DemoDamage } from './results.ts';
import { DEMO_FILES } from './setup.ts';

/** One row of the summary. It must fit into 80 columns. */
export const formatRow = (label: string, text: string): string => `  ${label.padEnd(15)}${text}`;

export const formatHistoryRow = (days: number, backups: number): string =>
  formatRow('history', `${formatCount(backups, 'backup')} of the last ${days} days, made with the clock set back`);

export function formatBackupRow({ data }: CommandResult): string {
  const { set, bytes } = data as { set: string; bytes: number };
  return formatRow('backup', `${set}, ${formatBytes(bytes)}: in order, encrypted, signed`);
}

export const formatVerifyRow = (): string => formatRow('verify', 'every byte verified, with only the public key');

export function formatRangesRow({ data }: CommandResult): string {
  const { status, components } = data as LedgerHistory;
  const { after, to } = components[0]?.stretches[0]?.backups.at(-1) ?? {};
  const held = status === 'connected' ? `backups have 1 to ${to}, no gap` : 'the backups have a gap';
  return formatRow('pruning', `offsets up to ${after} are pruned; ${held}`);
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
        : 'no restore test: it needs geth. Its config is chain.yaml',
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
