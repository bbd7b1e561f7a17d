import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { StatusView } from '../../../core/members/api.ts';
import { quoteShellArg } from '../../../core/shell-quote.ts';
import type { OwnFiles, OwnStatus } from '../../../features/members/client/member.ts';
import { formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import {
  buildDeliveredRow,
  buildLagRows,
  buildReadBackRows,
  formatDestination,
  formatIndentedLabelTable,
} from './members.ts';

export function formatOwnStatus({ member, api, status, next }: OwnStatus, now: Date): string[] {
  const address = ['--api', api, '--member', member];
  const command = next?.argv && `  ledgerhold ${[...next.argv, ...address].map(quoteShellArg).join(' ')}`;
  return [
    `${member}  ${status === null ? 'not registered' : describeState(status)}`,
    ...(status === null ? [] : formatIndentedLabelTable(buildStatusRows(status, now))),
    '',
    next?.text ?? 'This is the operator’s record. `ledgerhold member verify` reads your bucket.',
    ...(command ? [command] : []),
  ];
}

function describeState({ state, environmentBackupTarget }: StatusView): string {
  if (state === 'invited') return 'registered, no check passed yet';
  return environmentBackupTarget || state === 'left' ? state : `${state}, paused`;
}

function buildStatusRows(status: StatusView, now: Date): string[][] {
  const { check, checkWanted, fault, chains, chainFiles, retry, behind } = status;
  const faults = [
    ...(fault === null ? [] : [fault]),
    ...(check?.faults ?? []).filter(({ name }) => name !== fault?.name),
  ];
  const outcome = check?.faults.length === 0 ? 'passed' : 'failed';
  const checked = check === null ? 'never' : `${formatTimeAgo(check.at, now)}: ${outcome}`;
  return [
    ['destination', formatDestination(status)],
    ['chains', `${chains === null ? 'all' : chains.join(', ') || 'none'}${chainFiles ? '' : ', without chain files'}`],
    ['checked', checkWanted ? `${checked}; a check is pending` : checked],
    ...faults.flatMap(({ name, message, remedy }) => [
      [name, message],
      ['', remedy],
    ]),
    ...(retry === null ? [] : [['next retry', `at ${retry.at}`]]),
    buildDeliveredRow(status, now),
    ...buildReadBackRows(status, now),
    ...buildLagRows(status, { ...status, chains: behind }, now),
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
