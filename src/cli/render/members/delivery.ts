import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { DeliverResult } from '../../../features/members/deliver.ts';
import { formatTable } from '../../../features/shared/format.ts';
import type { DeliveryResult } from '../../../vault/members/deliver.ts';
import { formatUnreadableMember } from './members.ts';

const OUTCOME_LABELS: Readonly<Record<DeliveryResult['outcome'], string>> = {
  whole: 'has all of its files',
  more: 'does not have all files yet: run again',
  failed: 'failed; it will be retried automatically',
  later: 'failed before; the next retry comes later',
  suspended: 'is suspended: an operator must investigate',
  off: 'is not a backup target',
};

export function formatDelivery(result: DeliverResult): string[] {
  const started = result.execution === undefined ? [] : [`Started ${result.execution}`];
  if (result.status === 'STARTED')
    return [...started, 'The deliveries have started: `ledgerhold members list` shows their progress.'];
  const { results, unreadable, damages } = result;
  return [
    ...formatTable(
      results.map(({ member, outcome, objects, totals }) => [
        member,
        OUTCOME_LABELS[outcome],
        `${formatCount(objects, 'object')} now, ${formatCount(totals.files, 'file')} and ${formatBytes(totals.bytes)} in all`,
      ]),
    ),
    ...results.flatMap(({ member, fault }) =>
      fault === undefined ? [] : [`${member}: ${fault.name}: ${fault.message}`, `  ${fault.remedy}`],
    ),
    ...unreadable.flatMap(formatUnreadableMember),
    ...damages.flatMap(({ name, message, remedy }) => [`${name}: ${message}`, `  ${remedy}`]),
    ...started,
  ];
}
