import type { StatusView } from '#core/members/api.ts';
import { hasReadBackFault } from '#core/members/phase.ts';
import type { Standing } from '#core/members/standing.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { OwnFiles, OwnStatus } from '#features/members/client/member.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import {
  buildCheckRow,
  buildDeliveredRow,
  buildFaultRows,
  buildLagRows,
  buildNextDeliveryRows,
  buildReadBackRows,
  buildSeenRows,
  formatDestination,
  formatIndentedLabelTable,
} from './members.ts';

/** The verdict, what is wrong or missing, and the next step. */
export function formatOwnStatus(
  { member, api, status, standing, next }: OwnStatus,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
): string[] {
  const address = ['--api', api, '--member', member];
  const command = next?.argv && `  ledgerhold ${[...next.argv, ...address].map(quoteShellArg).join(' ')}`;
  const rows = status === null || standing === null ? [] : buildStatusRows(status, standing, now, isVerbose, render);
  return [
    `${member} ${standing?.summary ?? 'is not registered yet'}.`,
    ...formatIndentedLabelTable(rows),
    next?.text ?? 'To check the files themselves, run `ledgerhold member verify --public-key OPERATOR.pem`.',
    ...(command ? [command] : []),
  ];
}

function buildStatusRows(
  status: StatusView,
  standing: Standing,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
): string[][] {
  const { behind, environmentBackupTarget: isOn } = status;
  const lag = isVerbose || isOn ? buildLagRows(status, { ...status, chains: behind }, now) : [];
  return [
    ['destination', formatDestination(status)],
    ...(isVerbose ? [buildCheckRow(status, now)] : []),
    ...buildFaultRows(standing.faults, render),
    ...buildNextDeliveryRows(standing),
    ...(isVerbose || (isOn && lag.length === 0) ? [buildDeliveredRow(status, now)] : []),
    ...buildSeenRows(standing, now),
    ...(isVerbose || hasReadBackFault(status) ? buildReadBackRows(status, now) : []),
    ...lag,
  ];
}

export function formatOwnFiles({ chains, hasLeft }: OwnFiles): string[] {
  if (hasLeft) return ['You have left the network, so no files are listed. You keep those that you have.'];
  if (chains.length === 0) return ['None of your chains has a backup yet.'];
  return chains.flatMap(({ node, files }) => [
    `${node}: ${formatCount(files.length, 'file')}, ${files.filter(({ delivered }) => delivered).length} delivered`,
    ...formatTable(
      files.map(({ key, firstBlock, lastBlock, size, delivered }) => [
        `  blocks ${firstBlock}-${lastBlock}`,
        formatBytes(size),
        delivered ? 'delivered' : 'not delivered',
        key,
      ]),
    ),
  ]);
}
