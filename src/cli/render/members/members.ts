import type { ReadBackView } from '#core/members/api.ts';
import { isAwaited, MANUAL_SUSPENSION_FAULT, type Member, type MemberFault } from '#core/members/members.ts';
import { isReadBackBehind } from '#core/members/read-back.ts';
import { judgeMember, type Standing } from '#core/members/standing.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { MemberChecks } from '#features/members/check.ts';
import type { MemberList } from '#features/members/list.ts';
import { hasPassedCheck, type MemberResult } from '#features/members/member-result.ts';
import type { MemberReceipts } from '#features/members/receipts.ts';
import { createPlainViewpoint, type JudgedMember, toMemberFacts } from '#features/members/standing.ts';
import { formatSeconds, formatTable, formatTimeAgo } from '#features/shared/format.ts';
import type { UnreadableMember } from '#vault/members/members.ts';
import type { MemberStatus } from '#vault/members/status.ts';
import type { RenderAdvice } from '../../command.ts';

export const formatDestination = ({ destination }: Pick<Member, 'destination'>): string => {
  if (destination === null) return 'no destination yet';
  if (destination.kind === 'store') return destination.address;
  return destination.kind === 'folder'
    ? destination.path
    : `s3://${destination.bucket}, ${destination.region}, account ${destination.account}`;
};

/** Whether a member receives deliveries, and all were made without a known fault. */
export const isUpToDate = ({ standing: { phase, copy } }: JudgedMember): boolean =>
  phase === 'active' && (copy === 'complete' || copy === 'nothing-due');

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
      brief.map(({ status, standing }) => [
        status.member.member,
        buildDeliveredRow(status, now).join(' '),
        buildSeenRows(standing, now).flat().join(' '),
        formatDestination(status.member),
      ]),
    ),
    ...list.members
      .filter((each) => !brief.includes(each))
      .flatMap(({ status, standing }) => ['', ...formatMemberStatus(status, standing, now, render)]),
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
  return `${members.filter(isUpToDate).length} of ${formatCount(total, 'member has', 'members have')} received all backups.`;
}

export const formatMemberResult = (
  { member, isDisabled, execution, remedy }: MemberResult,
  now: Date,
  render: RenderAdvice,
): string[] => [
  ...formatMemberDetails(member, judgeRecord(member, isDisabled, now), now, render),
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
    ...shown.flatMap((member) => formatMemberDetails(member, judgeRecord(member, false, now), now, render)),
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

/** For a command that reads neither the member's receipts nor the scheduler's heartbeat. */
const judgeRecord = (member: Member, isDisabled: boolean, now: Date): Standing =>
  judgeMember(toMemberFacts(member, isDisabled), createPlainViewpoint(now));

const formatMemberDetails = (
  member: Member,
  standing: Standing,
  now: Date,
  render: RenderAdvice,
  more: string[][] = [],
): string[] => [
  `${member.member} ${standing.summary}`,
  ...formatIndentedLabelTable([
    ['destination', formatDestination(member)],
    ...(member.chains === null ? [] : [['chains', member.chains.join(', ') || 'none']]),
    ...(isAwaited(member) ? [] : [buildCheckRow(member, now)]),
    ...buildProblemRows(standing, render),
    ...more,
  ]),
];

export const buildCheckRow = ({ check }: Pick<Member, 'check'>, now: Date): string[] => [
  'last check',
  check === null ? 'none yet' : `${check.faults.length === 0 ? 'passed' : 'failed'} ${formatTimeAgo(check.at, now)}`,
];

export const formatIndentedLabelTable = (rows: readonly string[][]): string[] =>
  formatTable(rows.map(([a = '', b = '']) => [`  ${a}`, b]));

export const buildFaultRows = (faults: readonly MemberFault[], render: RenderAdvice): string[][] =>
  faults.flatMap(({ name, message, remedy }) => [
    [name, message],
    ['', render(remedy)],
  ]);

export const buildNextDeliveryRows = ({ phase, nextDeliveryAt }: Standing): string[][] =>
  nextDeliveryAt === null ? [] : [[phase === 'failing' ? 'next retry' : 'next delivery', `by ${nextDeliveryAt}`]];

function buildProblemRows(standing: Standing, render: RenderAdvice): string[][] {
  const { faults, next } = standing;
  const rows = [...buildFaultRows(faults, render), ...buildNextDeliveryRows(standing)];
  // The remedy of a suspension by an operator names the command already.
  const isSuspendedByOperator = faults.some(({ name }) => name === MANUAL_SUSPENSION_FAULT);
  if (next === null || (isSuspendedByOperator && !standing.needsAttention)) return rows;

  const command = next.argv === null ? '' : ` Run \`ledgerhold ${next.argv.join(' ')}\`.`;
  return [...rows, ['next step', render(next.text + command)]];
}

/** Formats a member's delivery progress for the `status` command, which does not show the member's destination. */
export function formatMemberDeliverySummary(
  { status, standing }: JudgedMember,
  now: Date,
  render: RenderAdvice,
): string[] {
  return [
    `${status.member.member} ${standing.summary}`,
    ...formatIndentedLabelTable([
      ...buildProblemRows(standing, render),
      buildDeliveredRow(status, now),
      ...buildSeenRows(standing, now),
      ...buildLagRows(status.member, status, now),
    ]),
  ];
}

function formatMemberStatus(status: MemberStatus, standing: Standing, now: Date, render: RenderAdvice): string[] {
  const { member, totals } = status;
  const unverified = `${formatCount(totals.unproven, 'file')} found there before delivery, and not compared`;
  return formatMemberDetails(member, standing, now, render, [
    buildDeliveredRow(status, now),
    ...buildSeenRows(standing, now),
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

export const buildSeenRows = ({ seenCompleteAt }: Standing, now: Date): string[][] =>
  seenCompleteAt === null ? [] : [['seen complete', formatTimeAgo(seenCompleteAt, now)]];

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
  ...formatIndentedLabelTable(buildFaultRows([fault], render)),
];
