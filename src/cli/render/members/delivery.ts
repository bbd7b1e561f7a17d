import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { DeliverResult } from '../../../features/members/deliver.ts';
import type { DeliveryResult } from '../../../vault/members/deliver.ts';
import { formatUnreadableMember } from './members.ts';

const OUTCOME_LABELS: Readonly<Record<DeliveryResult['outcome'], string>> = {
  whole: 'is up to date',
  more: 'does not have all files yet: run again',
  failed: 'failed; it will be retried automatically',
  later: 'failed before; the next retry comes later',
  suspended: 'is suspended: an operator must investigate',
  off: 'receives no deliveries',
};

export function formatDelivery(result: DeliverResult): string[] {
  const started = result.execution === undefined ? [] : [`Started ${result.execution}`];
  if (result.status === 'STARTED')
    return [...started, 'The deliveries have started: `ledgerhold members list` shows their progress.'];
  const { results, unreadable, damages } = result;
  if (results.length + unreadable.length + damages.length + started.length === 0)
    return ['No member receives deliveries. See `ledgerhold members list`.'];
  const sent = results.reduce((sum, { objects }) => sum + objects, 0);
  return [
    `Delivered ${formatCount(sent, 'file')}, counting manifests and signatures.`,
    ...results.map(({ member, outcome, totals }) => {
      const copy = `${formatCount(totals.files, 'chain file')}, ${formatBytes(totals.bytes)}`;
      return `${member} ${OUTCOME_LABELS[outcome]}${totals.bytes === 0 ? '' : ` (its copy: ${copy})`}`;
    }),
    ...results.flatMap(({ member, fault }) =>
      fault === undefined ? [] : [`${member}: ${fault.name}: ${fault.message}`, `  ${fault.remedy}`],
    ),
    ...unreadable.flatMap(formatUnreadableMember),
    ...damages.flatMap(({ name, message, remedy }) => [`${name}: ${message}`, `  ${remedy}`]),
    ...started,
  ];
}
