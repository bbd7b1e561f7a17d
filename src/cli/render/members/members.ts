import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { ReadBackView } from '../../../core/members/api.ts';
import { wantsChainFiles } from '../../../core/members/delivery.ts';
import { MANUAL_SUSPENSION_FAULT, type Member } from '../../../core/members/members.ts';
import type { MemberChecks } from '../../../features/members/check.ts';
import type { MemberList } from '../../../features/members/list.ts';
import type { MemberResult } from '../../../features/members/member-result.ts';
import type { MemberReceipts } from '../../../features/members/receipts.ts';
import { formatSeconds, formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import type { UnreadableMember } from '../../../vault/members/members.ts';
import type { MemberStatus } from '../../../vault/members/status.ts';

export const formatDestination = ({ destination }: Pick<Member, 'destination'>): string => {
  if (destination === null) return 'no destination yet';
  if (destination.kind === 'store') return destination.address;
  return destination.kind === 'folder'
    ? destination.path
    : `s3://${destination.bucket}, ${destination.region}, account ${destination.account}`;
};

/** Whether a member receives deliveries, lacks nothing, and has no error. */
export function isUpToDate({ status, isDisabled }: MemberList['members'][number]): boolean {
  const { member, chains, readBack } = status;
  const isReceiving = member.state === 'active' && member.environmentBackupTarget && !isDisabled;
  const hasErrors = buildErrorAndRetryRows(member).length > 0 || (readBack?.fault ?? null) !== null;
  return isReceiving && !hasErrors && chains.every(({ manifests }) => manifests === 0);
}

/** Without `isVerbose`, a member that is up to date takes one line. */
export function formatMemberList(list: MemberList, now: Date, isVerbose: boolean): string[] {
  const isBrief = !isVerbose && list.warnings.length === 0;
  const brief = list.members.filter((each) => isBrief && isUpToDate(each) && each.status.totals.unproven === 0);
  return [
    formatMemberListVerdict(list),
    ...formatTable(
      brief.map(({ status }) => [
        status.member.member,
        buildDeliveredRow(status, now).join(' '),
        formatDestination(status.member),
      ]),
    ),
    ...list.members
      .filter((each) => !brief.includes(each))
      .flatMap(({ status, isDisabled }) => ['', ...formatMemberStatus(status, now, isDisabled)]),
    ...list.unreadable.flatMap((each) => ['', ...formatUnreadableMember(each)]),
    ...list.warnings,
    ...list.unregistered.map(
      (id) => `${id}  is in the config, but not registered: run \`ledgerhold members add ${id}\``,
    ),
  ];
}

function formatMemberListVerdict({ members, unreadable, warnings }: MemberList): string {
  const total = members.filter(({ status }) => status.member.state !== 'left').length + unreadable.length;
  if (total === 0) return 'There are no members: `ledgerhold members add` registers one.';
  if (warnings.length > 0) return 'UNKNOWN: a chain’s backup is damaged, so members may lack files.';
  return `${members.filter(isUpToDate).length} of ${formatCount(total, 'member has', 'members have')} an up-to-date copy.`;
}

export function formatMemberResult({ member, isDisabled, execution, remedy }: MemberResult, now: Date): string[] {
  if (execution === undefined) return formatMemberDestinationAndChecks(member, now, isDisabled);
  const started = `Its check was started (${execution}): \`ledgerhold members list\` shows the result.`;
  return [...formatMemberDestinationAndChecks(member, now), started, ...(remedy === undefined ? [] : [remedy])];
}

export const formatMemberChecks = ({ checked, unchecked, started }: MemberChecks, now: Date): string[] => [
  ...checked.flatMap((member) => formatMemberDestinationAndChecks(member, now)),
  ...unchecked.flatMap(({ id, fault }) => [`${id}: ${fault.message}`, `  ${fault.remedy}`]),
  ...started.map((id) => `${id}: its check was started; \`ledgerhold members list\` shows the result`),
];

export function formatReceiptCountSummary({ member, receipts, objects, proofs, folder }: MemberReceipts): string[] {
  const delivered = `${formatCount(receipts.length, 'signed delivery receipt')} for ${formatCount(objects, 'file')}`;
  const summary = `${member} has ${delivered}, and ${formatCount(proofs.length, 'record')} of later checks of its copy`;
  if (folder !== undefined) return [`${summary}, in ${folder}`];
  return receipts.length === 0 ? [summary] : [summary, 'Add --out FOLDER to save them, or --json to print them.'];
}

function formatMemberDestinationAndChecks(
  member: Member,
  now: Date,
  isDisabled = false,
  moreRows: string[][] = [],
): string[] {
  const { check, chains } = member;
  const checked =
    check === null ? 'never' : `${formatTimeAgo(check.at, now)}: ${check.faults.length === 0 ? 'passed' : 'failed'}`;
  const rows = [
    ['destination', formatDestination(member)],
    ...(chains === null ? [] : [['chains', chains.join(', ') || 'none']]),
    ['checked', checked],
    ...buildErrorAndRetryRows(member),
    ...moreRows,
  ];
  return [formatMemberStateHeading(member, isDisabled), ...formatIndentedLabelTable(rows)];
}

const STATE_LABELS: Readonly<Record<Member['state'], string>> = {
  invited: 'not ready: its destination must first pass a test upload',
  checked: 'ready',
  active: 'active',
  degraded: 'active, but deliveries fail',
  suspended: 'suspended',
  left: 'has left',
};

function formatMemberStateHeading(member: Member, isDisabled: boolean): string {
  const isPaused = !member.environmentBackupTarget && !['left', 'invited'].includes(member.state);
  const target = isDisabled
    ? ', disabled in the configuration'
    : isPaused
      ? ', paused (`resume` starts its deliveries)'
      : '';
  return `${member.member}  ${STATE_LABELS[member.state]}${wantsChainFiles(member) ? '' : ', takes no chain files'}${target}`;
}

export const formatIndentedLabelTable = (rows: readonly string[][]): string[] =>
  formatTable(rows.map(([a = '', b = '']) => [`  ${a}`, b]));

function buildErrorAndRetryRows({ member, state, check, fault, retry }: Member): string[][] {
  const faults = check?.faults.filter(({ name }) => name !== fault?.name) ?? [];
  return [
    ...[...(fault === null ? [] : [fault]), ...faults].flatMap(({ name, message, remedy }) => [
      [name, message],
      ['', remedy],
    ]),
    // Show how to resume only after an automatic suspension. An operator who suspended the member needs no hint.
    ...(state !== 'suspended' || fault?.name === MANUAL_SUSPENSION_FAULT
      ? []
      : [['', `After a check without errors: \`ledgerhold members resume ${member}\``]]),
    ...(retry === null
      ? []
      : [['next retry', `at ${retry.at}, after ${formatCount(retry.failures, 'failure')} in a row`]]),
  ];
}

/** Formats a member's delivery progress for the `status` command, which does not show the member's destination. */
export const formatMemberDeliverySummary = (status: MemberStatus, now: Date, isDisabled: boolean): string[] => [
  formatMemberStateHeading(status.member, isDisabled),
  ...formatIndentedLabelTable([
    ...buildErrorAndRetryRows(status.member),
    buildDeliveredRow(status, now),
    ...buildLagRows(status.member, status, now),
  ]),
];

function formatMemberStatus(status: MemberStatus, now: Date, isDisabled: boolean): string[] {
  const { member, totals } = status;
  const rows = [
    buildDeliveredRow(status, now),
    ...(totals.unproven === 0
      ? []
      : [['not verified', `${formatCount(totals.unproven, 'object')} already existed, not read`]]),
    ...buildReadBackRows(status, now),
    ...buildLagRows(status.member, status, now),
  ];
  return formatMemberDestinationAndChecks(member, now, isDisabled, rows);
}

export function buildDeliveredRow(
  { totals, lastReceiptAt }: Pick<MemberStatus, 'totals' | 'lastReceiptAt'>,
  now: Date,
): string[] {
  const delivered = `${formatCount(totals.files, 'chain file')}, ${formatBytes(totals.bytes)}`;
  return [
    'delivered',
    lastReceiptAt === null ? 'nothing yet' : `${delivered}, last ${formatTimeAgo(lastReceiptAt, now)}`,
  ];
}

export function buildLagRows(
  { state }: Pick<Member, 'state'>,
  { chains, progress, estimateSeconds }: Pick<MemberStatus, 'chains' | 'progress' | 'estimateSeconds'>,
  now: Date,
): string[][] {
  const behind = chains.filter(({ manifests }) => manifests > 0);
  if (behind.length === 0 || state === 'left') return [];
  const left = estimateSeconds === null ? '' : `, about ${formatSeconds(estimateSeconds)} left`;
  return [
    ...behind.map(({ node, blocks, behindSince }) => [
      `lag ${node}`,
      `${formatCount(blocks, 'block')}${behindSince === null ? '' : `, since ${formatTimeAgo(behindSince, now)}`}`,
    ]),
    ...(progress === null ? [] : [['progress', `${Math.floor(progress * 100)} %${left}`]]),
  ];
}

export function buildReadBackRows({ readBack }: { readonly readBack: ReadBackView | null }, now: Date): string[][] {
  if (readBack === null) return [];
  const { day, whole, at, fault, unread } = readBack;
  const date = new Date(day * 86_400_000).toISOString().slice(0, 10);
  const found = fault === null ? '' : `, ${fault.name}: ${fault.key}`;
  const left = unread === 0 ? '' : `, ${unread} too large to be read`;
  return [['read back', `${whole ? '' : 'part of '}the objects of ${date}, ${formatTimeAgo(at, now)}${found}${left}`]];
}

export const formatUnreadableMember = ({ id, fault }: UnreadableMember): string[] => [
  `${id}  unreadable`,
  ...formatTable([
    [`  ${fault.name}`, fault.message],
    ['  ', fault.remedy],
  ]),
];
