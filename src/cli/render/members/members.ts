import { getErrorMessage } from '../../../core/errors.ts';
import { wantsChainFiles } from '../../../core/members/delivery.ts';
import { type Member, SUSPENDED_BY_HAND } from '../../../core/members/members.ts';
import { formatAge, formatBytes, formatSeconds, formatTable } from '../../../features/shared/format.ts';
import type { SignedDocument } from '../../../vault/members/documents.ts';
import type { UnreadableMember } from '../../../vault/members/members.ts';
import type { MemberStatus } from '../../../vault/members/status.ts';

const placeOf = ({ destination }: Member): string => {
  if (destination === null) return 'no destination yet';
  return destination.kind === 'folder'
    ? destination.path
    : `s3://${destination.bucket}, ${destination.region}, account ${destination.account}`;
};

/** `signature`: DER in base64, over the canonical form of `document`, whose SHA-256 is `sha256`. */
export const signedNouns = ({ key, sha256, value, signature }: SignedDocument<unknown>): object => ({
  key,
  sha256,
  document: value,
  signature: Buffer.from(signature).toString('base64'),
});

/** A member for programs. */
export const memberNouns = (member: Member): object => {
  const { member: id, n, at, by, state, destination, environmentBackupTarget, chains, check, fault, retry } = member;
  const standing = { member: id, version: n, at, by, state, destination, environmentBackupTarget, chains };
  return { ...standing, chainFiles: wantsChainFiles(member), check, fault, retry };
};

export const memberStatusNouns = ({ member, ...status }: MemberStatus): object => ({
  ...memberNouns(member),
  ...status,
});

/** The line for a chain that cannot be read. */
export const lostChainText = (node: string, error: unknown): string =>
  `the progress of members with ${node} is unknown: ${getErrorMessage(error)}`;

export const unreadableNouns = ({ id, fault }: UnreadableMember): object => ({
  member: id,
  state: 'unreadable',
  fault: { name: fault.name, message: fault.message, remedy: fault.remedy },
});

/** `isOff`: the config has disabled the member. */
export function memberText(member: Member, now: Date, isOff = false): string[] {
  const { check, chains } = member;
  const checked =
    check === null ? 'never' : `${formatAge(check.at, now)}${check.faults.length === 0 ? ', as it must be' : ''}`;
  const rows = [
    ['destination', placeOf(member)],
    ...(chains === null ? [] : [['chains', chains.join(', ') || 'none']]),
    ['checked', checked],
    ...faultRows(member),
  ];
  return [headOf(member, isOff), ...indented(rows)];
}

function headOf(member: Member, isOff: boolean): string {
  const why = isOff ? 'disabled in the configuration' : 'environmentBackupTarget is false';
  const target = member.environmentBackupTarget && !isOff ? '' : `, gets nothing now (${why})`;
  return `${member.member}  ${member.state}${wantsChainFiles(member) ? '' : ', takes no chain files'}${target}`;
}

const indented = (rows: readonly string[][]): string[] => formatTable(rows.map(([a = '', b = '']) => [`  ${a}`, b]));

function faultRows({ member, state, check, fault, retry }: Member): string[][] {
  const faults = check?.faults.filter(({ name }) => name !== fault?.name) ?? [];
  return [
    ...[...(fault === null ? [] : [fault]), ...faults].flatMap(({ name, message, remedy }) => [
      [name, message],
      ['', remedy],
    ]),
    // A reason from the operator needs no hint.
    ...(state !== 'suspended' || fault?.name === SUSPENDED_BY_HAND
      ? []
      : [['', `After a check without errors: \`ledgerhold members resume ${member}\``]]),
    ...(retry === null ? [] : [['tried again', `at ${retry.at}, after ${retry.failures} failures in a row`]]),
  ];
}

/** A member for `status`, without its destination. */
export const memberBrief = (status: MemberStatus, now: Date, isOff: boolean): string[] => [
  headOf(status.member, isOff),
  ...indented([...faultRows(status.member), deliveredRow(status, now), ...lagRows(status, now)]),
];

export function memberStatusText(status: MemberStatus, now: Date, isOff: boolean): string[] {
  const { member, totals } = status;
  const rows = [
    deliveredRow(status, now),
    ...(totals.unproven === 0 ? [] : [['unproven', `${totals.unproven} objects were there before, and were not read`]]),
    ...readBackRows(status, now),
    ...lagRows(status, now),
  ];
  return [...memberText(member, now, isOff), ...indented(rows)];
}

function deliveredRow({ totals, lastReceiptAt }: MemberStatus, now: Date): string[] {
  const delivered = `${totals.files} files, ${totals.objects} objects, ${formatBytes(totals.bytes)}`;
  return ['delivered', lastReceiptAt === null ? 'nothing yet' : `${delivered}, last ${formatAge(lastReceiptAt, now)}`];
}

function lagRows({ chains, progress, estimateSeconds }: MemberStatus, now: Date): string[][] {
  const behind = chains.filter(({ manifests }) => manifests > 0);
  if (behind.length === 0) return [];
  const left = estimateSeconds === null ? '' : `, about ${formatSeconds(estimateSeconds)} left`;
  return [
    ...behind.map(({ node, blocks, behindSince }) => [
      `lag ${node}`,
      `${blocks} blocks${behindSince === null ? '' : `, since ${formatAge(behindSince, now)}`}`,
    ]),
    ...(progress === null ? [] : [['progress', `${Math.floor(progress * 100)} %${left}`]]),
  ];
}

function readBackRows({ readBack }: MemberStatus, now: Date): string[][] {
  if (readBack === null) return [];
  const { day, whole, at, fault, unread } = readBack;
  const date = new Date(day * 86_400_000).toISOString().slice(0, 10);
  const found = fault === null ? '' : `, ${fault.name}: ${fault.key}`;
  const left = unread === 0 ? '' : `, ${unread} too large to be read`;
  return [['read back', `${whole ? '' : 'part of '}the objects of ${date}, ${formatAge(at, now)}${found}${left}`]];
}

export const unreadableText = ({ id, fault }: UnreadableMember): string[] => [
  `${id}  unreadable`,
  ...formatTable([
    [`  ${fault.name}`, fault.message],
    ['  ', fault.remedy],
  ]),
];
