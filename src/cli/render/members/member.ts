import type { StatusView } from '../../../core/members/api.ts';
import { formatBytes } from '../../../core/text/format-bytes.ts';
import { formatCount } from '../../../core/text/format-count.ts';
import { quoteShellArg } from '../../../core/text/shell-quote.ts';
import type { OwnFiles, OwnStatus } from '../../../features/members/client/member.ts';
import { formatTable } from '../../../features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import {
  buildCheckRow,
  buildDeliveredRow,
  buildFaultRows,
  buildLagRows,
  buildReadBackRows,
  formatDestination,
  formatIndentedLabelTable,
} from './members.ts';

/** The verdict, what is wrong or missing, and the next step. */
export function formatOwnStatus(
  { member, api, status, next }: OwnStatus,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
): string[] {
  const address = ['--api', api, '--member', member];
  const command = next?.argv && `  ledgerhold ${[...next.argv, ...address].map(quoteShellArg).join(' ')}`;
  return [
    `${member} ${status === null ? 'is not registered yet' : describeState(status)}.`,
    ...(status === null ? [] : formatIndentedLabelTable(buildStatusRows(status, now, isVerbose, render))),
    next?.text ?? 'To check the files themselves, run `ledgerhold member verify --public-key OPERATOR.pem`.',
    ...(command ? [command] : []),
  ];
}

function describeState(status: StatusView): string {
  const { state, environmentBackupTarget, checkWanted, check, behind, chains, chainFiles } = status;
  if (state === 'left') return 'has left the network';
  if (state === 'suspended') return 'is suspended, and gets no files';
  if (state === 'degraded') return 'gets no files at the moment: the last delivery failed';
  if (state === 'invited')
    return `is registered, but ${checkWanted || !check ? 'not checked yet' : 'failed the check'}`;
  const which = chains === null ? 'all chains' : chains.join(', ') || 'no chain';
  const backups = `the backups of ${which}${chainFiles ? '' : ' (without chain files)'}`;
  if (!environmentBackupTarget) return `is ready to receive ${backups}, but deliveries are off`;
  return `receives ${backups}${behind.some(({ manifests }) => manifests > 0) ? '' : ', and is up to date'}`;
}

function buildStatusRows(status: StatusView, now: Date, isVerbose: boolean, render: RenderAdvice): string[][] {
  const { retry, behind, readBack, environmentBackupTarget: isOn } = status;
  const lag = isVerbose || isOn ? buildLagRows(status, { ...status, chains: behind }, now) : [];
  return [
    ['destination', formatDestination(status)],
    ...(isVerbose ? [buildCheckRow(status, now)] : []),
    ...buildFaultRows(status, render),
    ...(retry === null ? [] : [['next retry', `at ${retry.at}`]]),
    ...(isVerbose || (isOn && lag.length === 0) ? [buildDeliveredRow(status, now)] : []),
    ...(isVerbose || readBack?.fault ? buildReadBackRows(status, now) : []),
    ...lag,
  ];
}

export function formatOwnFiles({ chains }: OwnFiles): string[] {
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
