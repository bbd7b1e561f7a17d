import type { ReadBackView } from '../../../core/members/api.ts';
import { wantsChainFiles } from '../../../core/members/delivery.ts';
import { isAwaited, MANUAL_SUSPENSION_FAULT, type Member } from '../../../core/members/members.ts';
import { isReadBackBehind } from '../../../core/members/read-back.ts';
import { formatBytes } from '../../../core/text/format-bytes.ts';
import { formatCount } from '../../../core/text/format-count.ts';
import type { MemberChecks } from '../../../features/members/check.ts';
import type { MemberList } from '../../../features/members/list.ts';
import { hasPassedCheck, type MemberResult } from '../../../features/members/member-result.ts';
import type { MemberReceipts } from '../../../features/members/receipts.ts';
import { formatSeconds, formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import type { UnreadableMember } from '../../../vault/members/members.ts';
import type { MemberStatus } from '../../../vault/members/status.ts';
import type { RenderAdvice } from '../../command.ts';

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
  const hasErrors = buildProblemRows(member, (advice) => advice).length > 0 || (readBack?.fault ?? null) !== null;
  return isReceiving && !hasErrors && chains.every(({ manifests }) => manifests === 0);
}

function hasUnreadFiles({ status: { totals, readBack } }: MemberList['members'][number]): boolean {
  const isReadBackIncomplete = readBack !== null && (readBack.unread > 0 || isReadBackBehind(readBack));
  return totals.unproven > 0 || isReadBackIncomplete;
}

/** Without `isVerbose`, a member that is up to date takes one line. */
export function formatMemberList(list: MemberList, now: Date, isVerbose: boolean, render: RenderAdvice): string[] {
  const isBrief = !isVerbose && list.warnings.length === 0;
  const brief = list.members.filter((each) => isBrief && isUpToDate(each) && !hasUnreadFiles(each));
  return [
    render(formatMemberListVerdict(list)),
    ...formatTable(
      brief.map(({ status }) => [
        status.member.member,
        buildDeliveredRow(status, now).join(' '),
        formatDestination(status.member),
      ]),
    ),
    ...list.members
      .filter((each) => !brief.includes(each))
      .flatMap(({ status, isDisabled }) => ['', ...formatMemberStatus(status, now, isDisabled, render)]),
    ...list.unreadable.flatMap((each) => ['', ...formatUnreadableMember(each, render)]),
    ...list.warnings,
    ...list.unregistered.map((id) =>
      render(`${id} is only in the config: register it with \`ledgerhold members add ${id}\``),
    ),
  ];
}

export const ADD_MEMBER =
  'To send a member a copy of the chain: `ledgerhold members add NAME --folder PATH --deliver`.';
const NO_MEMBERS = `There are no members. ${ADD_MEMBER}`;

function formatMemberListVerdict({ members, unreadable, warnings }: MemberList): string {
  const total = members.filter(({ status }) => status.member.state !== 'left').length + unreadable.length;
  if (total === 0) return NO_MEMBERS;
  if (warnings.length > 0) return 'UNKNOWN: a chain’s backup is damaged, so members may lack files.';
  return `${members.filter(isUpToDate).length} of ${formatCount(total, 'member has', 'members have')} an up-to-date copy.`;
}

export const formatMemberResult = (
  { member, isDisabled, execution, remedy }: MemberResult,
  now: Date,
  render: RenderAdvice,
): string[] => [
  ...formatMemberDetails(member, now, render, isDisabled),
  ...(execution === undefined ? [] : [render(remedy ?? formatCheckStarted(member.member))]),
];

const formatCheckStarted = (id: string): string =>
  `The check of ${id} has started on AWS: \`ledgerhold members list\` shows the result.`;

/** The verdict, and the members that have a problem. */
export function formatMemberChecks(
  { checked, unchecked, started }: MemberChecks,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
) {
  const total = checked.length + unchecked.length;
  if (total + started.length === 0) return [render(NO_MEMBERS)];
  const shown = checked.filter((member) => isVerbose || !['active', 'checked'].includes(member.state));
  const verdict = `${checked.filter(hasPassedCheck).length} of ${formatCount(total, 'destination')} passed the check.`;
  return [
    ...(total === 0 ? [] : [verdict]),
    ...shown.flatMap((member) => formatMemberDetails(member, now, render)),
    ...unchecked.flatMap(({ id, fault }) => [`${id} was not checked: ${fault.message}`, `  ${render(fault.remedy)}`]),
    ...started.map(formatCheckStarted).map(render),
  ];
}

export function formatReceiptCountSummary({ member, receipts, objects, proofs, folder }: MemberReceipts): string[] {
  if (receipts.length + proofs.length === 0) return [`${member} has no receipts: nothing was delivered to it yet.`];
  const later = proofs.length === 0 ? '' : `, and ${formatCount(proofs.length, 'record')} of later checks of its copy`;
  return [
    `${member} has ${formatCount(receipts.length, 'signed delivery receipt')} for ${formatCount(objects, 'file')}${later}.`,
    folder === undefined ? 'Add --out FOLDER to save them, or --json to print them.' : `They were saved in ${folder}`,
  ];
}

const formatMemberDetails = (
  member: Member,
  now: Date,
  render: RenderAdvice,
  isDisabled = false,
  more: string[][] = [],
): string[] => [
  formatMemberStateHeading(member, isDisabled, render),
  ...formatIndentedLabelTable([
    ['destination', formatDestination(member)],
    ...(member.chains === null ? [] : [['chains', member.chains.join(', ') || 'none']]),
    ...(isAwaited(member) ? [] : [buildCheckRow(member, now)]),
    ...buildProblemRows(member, render),
    ...more,
  ]),
];

export const buildCheckRow = ({ check }: Pick<Member, 'check'>, now: Date): string[] => [
  'last check',
  check === null ? 'none yet' : `${check.faults.length === 0 ? 'passed' : 'failed'} ${formatTimeAgo(check.at, now)}`,
];

const STATE_LABELS: Readonly<Record<Member['state'], string>> = {
  invited: 'gets no files until its destination passes a check (a test upload)',
  checked: 'is ready',
  active: 'receives the backups',
  degraded: 'gets no files at the moment: the last delivery failed',
  suspended: 'is suspended, and gets no files',
  left: 'is removed: it gets no more files, and keeps those it has',
};

function formatMemberStateHeading(member: Member, isDisabled: boolean, render: RenderAdvice): string {
  const { member: id, state } = member;
  const label = `${id} ${STATE_LABELS[state]}${wantsChainFiles(member) ? '' : ' (manifests only: no blocks to restore from)'}`;
  if (state === 'left') return `${id} ${STATE_LABELS[state]}`;
  if (isDisabled) return `${id} gets no files: it is disabled in the config`;
  if (state === 'invited' && isAwaited(member)) return `${id} is invited: deliveries begin when its bucket exists`;
  return state === 'checked'
    ? render(`${label}, but gets no files until you run \`ledgerhold members resume ${id}\``)
    : label;
}

export const formatIndentedLabelTable = (rows: readonly string[][]): string[] =>
  formatTable(rows.map(([a = '', b = '']) => [`  ${a}`, b]));

export const buildFaultRows = ({ check, fault }: Pick<Member, 'check' | 'fault'>, render: RenderAdvice): string[][] =>
  [...(fault === null ? [] : [fault]), ...(check?.faults ?? []).filter(({ name }) => name !== fault?.name)].flatMap(
    ({ name, message, remedy }) => [
      [name, message],
      ['', render(remedy)],
    ],
  );

function buildProblemRows(member: Member, render: RenderAdvice): string[][] {
  const { state, fault, retry } = member;
  // Until the member has deployed its invitation, this is the expected answer.
  if (isAwaited(member) && fault?.name === 'NO_SUCH_BUCKET') return [];
  const faults = buildFaultRows(member, render);
  // The remedy of a suspension by an operator names the command already.
  const isStopped = (state === 'suspended' || state === 'invited') && fault?.name !== MANUAL_SUSPENSION_FAULT;
  const command = `ledgerhold members ${state === 'invited' ? 'check' : 'resume'} ${member.member}`;
  return [
    ...faults,
    ...(retry ? [['next retry', `at ${retry.at}, after ${formatCount(retry.failures, 'failure')} in a row`]] : []),
    ...(isStopped && faults.length > 0 ? [['next step', render(`when that is fixed, run \`${command}\``)]] : []),
  ];
}

/** Formats a member's delivery progress for the `status` command, which does not show the member's destination. */
export const formatMemberDeliverySummary = (
  status: MemberStatus,
  now: Date,
  isDisabled: boolean,
  render: RenderAdvice,
): string[] => [
  formatMemberStateHeading(status.member, isDisabled, render),
  ...formatIndentedLabelTable([
    ...buildProblemRows(status.member, render),
    buildDeliveredRow(status, now),
    ...buildLagRows(status.member, status, now),
  ]),
];

function formatMemberStatus(status: MemberStatus, now: Date, isDisabled: boolean, render: RenderAdvice): string[] {
  const { member, totals } = status;
  const unverified = `${formatCount(totals.unproven, 'file')} found there before delivery, and not compared`;
  return formatMemberDetails(member, now, render, isDisabled, [
    buildDeliveredRow(status, now),
    ...(totals.unproven === 0 ? [] : [['not verified', unverified]]),
    ...buildReadBackRows(status, now),
    ...buildLagRows(member, status, now),
  ]);
}

export function buildDeliveredRow(status: Pick<MemberStatus, 'totals' | 'lastReceiptAt'>, now: Date): string[] {
  const { totals, lastReceiptAt: at } = status;
  const delivered = `${formatCount(totals.files, 'chain file')}, ${formatBytes(totals.bytes)}`;
  return ['delivered', at === null ? 'nothing yet' : `${delivered}, last ${formatTimeAgo(at, now)}`];
}

export function buildLagRows(
  { state }: Pick<Member, 'state'>,
  { chains, progress, estimateSeconds }: Pick<MemberStatus, 'chains' | 'progress' | 'estimateSeconds'>,
  now: Date,
): string[][] {
  const behind = chains.filter(({ manifests }) => manifests > 0);
  if (behind.length === 0 || state === 'left') return [];
  const left = estimateSeconds === null ? '' : `, about ${formatSeconds(estimateSeconds)} left`;
  const isPartway = progress !== null && progress > 0 && progress < 1;
  return [
    ...behind.map(({ node, blocks, manifests, behindSince }) => {
      const what = blocks === 0 ? formatCount(manifests, 'manifest') : formatCount(blocks, 'block');
      const age = behindSince === null ? '' : `, the oldest backed up ${formatTimeAgo(behindSince, now)}`;
      return ['not delivered', `${what} of ${node}${age}`];
    }),
    ...(isPartway ? [['progress', `${Math.floor(progress * 100)} % delivered${left}`]] : []),
  ];
}

export function buildReadBackRows({ readBack }: { readonly readBack: ReadBackView | null }, now: Date): string[][] {
  if (readBack === null) return [];
  const { whole, at, fault, unread } = readBack;
  const unchanged = `the files read${whole ? '' : ' so far'} are unchanged`;
  const found = fault === null ? unchanged : `${fault.name}: ${fault.key}`;
  const left = unread === 0 ? '' : `; ${unread} skipped as too large`;
  const lag = isReadBackBehind(readBack) ? '; over a week behind, so rely on the member’s own daily check' : '';
  return [['read back', `${formatTimeAgo(at, now)}: ${found}${left}${lag}`]];
}

export const formatUnreadableMember = ({ id, fault }: UnreadableMember, render: RenderAdvice): string[] => [
  `${id}: its records in the vault cannot be read`,
  ...formatIndentedLabelTable(buildFaultRows({ fault, check: null }, render)),
];
