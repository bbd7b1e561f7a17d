import { FILES_PER_RUN } from '#core/chain/chain.ts';
import { describeBacklog, describeReplacedFinalBlocks } from '#core/chain/observations.ts';
import { describeRecoveryTime } from '#core/chain/recovery-time.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds, formatTimeAgo } from '#features/shared/format.ts';
import type { ChainStatus } from '#features/status/network/chain-status.ts';
import type { RenderAdvice } from '../../command.ts';
import {
  buildDrillRows,
  buildReadBackRow,
  buildRecoveryRows,
  formatActiveRun,
  formatFailedRun,
  formatOverdueSuffix,
  formatRowsThatHaveText,
  formatSchedule,
  formatSummary,
  type StatusRow,
} from '../sets/status-rows.ts';

const UNFINISHED = `more to come: the last run reached its limit of ${FILES_PER_RUN} files, and the next one continues`;

export function formatChainStatus(chain: ChainStatus, now: Date, isVerbose: boolean, render: RenderAdvice): string[] {
  const { last, files, bytes, orphaned } = chain;
  const head = last?.value.head ?? undefined;
  const details = [
    ...buildRecoveryRows(chain, now),
    [
      'last run',
      `${last === undefined ? 'none yet' : formatTimeAgo(last.value.sealedAt, now)}${formatOverdueSuffix(chain, now)}`,
    ],
    ['history', head && `blocks 0 to ${head.number}, ${formatCount(files, 'file')}, ${formatBytes(bytes)}`],
    [
      'replaced',
      orphaned === 0 ? undefined : `${formatCount(orphaned, 'file is', 'files are')} no longer part of the chain`,
    ],
  ];
  return [
    isVerbose ? `${chain.node}  chain, ${formatSchedule(chain)}` : formatSummary(chain, now),
    ...formatRowsThatHaveText([
      ...(isVerbose ? details : []),
      buildReadBackRow(chain, isVerbose),
      ...buildChainNoteRows(chain, now, isVerbose, render),
    ]),
  ];
}

export const buildChainNoteRows = (
  chain: ChainStatus,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
): StatusRow[] => [
  ['unfinished', chain.unfinished ? UNFINISHED : undefined],
  ['would lose', formatChainRpo(chain)],
  ...chain.replaced.map((each) => [
    'REPLACED',
    `${formatTimeAgo(each.at, now)}: ${render(describeReplacedFinalBlocks(each))}`,
  ]),
  ['recovery time', formatRecoveryTime(chain)],
  ...buildDrillRows(chain, now, isVerbose, render),
  ...chain.damaged.map(({ text }) => ['DAMAGED', text]),
  ...chain.running.map((lease) => ['running', formatActiveRun(lease, now)]),
  ['failed', chain.failed && formatFailedRun(chain.failed, now, isVerbose)],
];

function formatRecoveryTime({ recoveryTime, storesState }: ChainStatus): string | undefined {
  const advice = storesState ? '' : '; `restore.storeState: true` keeps it short';
  return recoveryTime && `${describeRecoveryTime(recoveryTime)}${advice}`;
}

function formatChainRpo({ backlog, rpoSeconds, last }: ChainStatus): string | undefined {
  if (backlog === undefined || rpoSeconds === undefined) return undefined;
  return `${formatSeconds(rpoSeconds)}: ${describeBacklog(backlog, last?.value.head?.number ?? -1)}`;
}
