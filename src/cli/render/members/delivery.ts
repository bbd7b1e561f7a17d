import { formatBytes, formatTable } from '../../../features/shared/format.ts';
import type { DeliveryEnd } from '../../../vault/members/deliver.ts';
import type { UnreadableMember } from '../../../vault/members/members.ts';
import { unreadableNouns, unreadableText } from './members.ts';

const MEANING: Readonly<Record<DeliveryEnd['outcome'], string>> = {
  whole: 'has all of its files',
  more: 'does not have all files yet: run again',
  failed: 'failed; there is an automatic retry',
  later: 'failed before; the next retry comes later',
  suspended: 'is suspended: a person must look at it',
  off: 'is not a backup target',
};

export const deliveryNouns = (
  ends: readonly DeliveryEnd[],
  unreadable: readonly UnreadableMember[],
): Record<string, unknown> => ({ members: [...ends, ...unreadable.map(unreadableNouns)] });

export function deliveryText(ends: readonly DeliveryEnd[], unreadable: readonly UnreadableMember[]): string[] {
  return [
    ...formatTable(
      ends.map(({ member, outcome, objects, totals }) => [
        member,
        MEANING[outcome],
        `${objects} objects now, ${totals.files} files and ${formatBytes(totals.bytes)} in all`,
      ]),
    ),
    ...ends.flatMap(({ member, fault }) =>
      fault === undefined ? [] : [`${member}: ${fault.name}: ${fault.message}`, `  ${fault.remedy}`],
    ),
    ...unreadable.flatMap(unreadableText),
  ];
}
