import { isFileFault } from '#core/members/check-reports.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { DeliverResult } from '#features/members/deliver.ts';
import type { DeliveryResult } from '#vault/members/deliver.ts';
import type { RenderAdvice } from '../../command.ts';
import { ADD_MEMBER, buildFaultRows, formatIndentedLabelTable, formatUnreadableMember } from './members.ts';

const OUTCOME_LABELS: Readonly<Record<DeliveryResult['outcome'], string>> = {
  whole: 'has received all backups',
  more: 'does not have all files yet: run `ledgerhold deliver` again',
  failed: 'did not get its files; a scheduler retries the delivery, and `deliver --member ID` does so now',
  later: 'waits for a retry after a failed delivery; `deliver --member ID` retries now',
  suspended: 'is suspended; when the cause is fixed, run `ledgerhold members resume ID`',
  off: 'was skipped: its deliveries are off',
};

const LOST_FILES =
  'is suspended; move changed files away, then deliver all files again with `ledgerhold members add ID --again`';

const STARTED = 'Deliveries have started on AWS: `ledgerhold members list` shows their progress.';

const SEE_MEMBERS = '`ledgerhold members list` shows each member, and the command that starts its deliveries.';

const VERDICTS: Partial<Record<DeliverResult['status'], string>> = {
  NOBODY_TO_DELIVER_TO: 'Nothing was delivered: no member has deliveries turned on.',
  DAMAGED: 'FAILED: the vault is damaged.',
  VAULT_BEHIND: 'FAILED: a member has newer backups than the vault.',
};

/** Without `isVerbose`, members that have received everything or were skipped are only counted. */
export function formatDelivery(result: DeliverResult, isVerbose: boolean, render: RenderAdvice): string[] {
  const started = result.execution === undefined ? [] : [render(STARTED), ...(isVerbose ? [result.execution] : [])];
  if (result.status === 'STARTED') return started;
  const { status, results, unreadable, damages } = result;
  const count = (wanted: string) => results.filter(({ outcome }) => outcome === wanted).length;
  const members = formatCount(results.length - count('off') + unreadable.length, 'member has', 'members have');
  const sent = results.reduce((sum, { objects }) => sum + objects, 0);
  const skipped = count('off') === 0 ? '' : ` Skipped ${count('off')} whose deliveries are off.`;
  const summary = `${count('whole')} of ${members} received all backups: ${formatCount(sent, 'file')} delivered.${skipped}`;
  const shown = results.filter(({ outcome }) => isVerbose || (outcome !== 'whole' && outcome !== 'off'));
  return [
    VERDICTS[status] ?? `${status === 'DELIVERED' ? '' : 'FAILED: '}${summary}`,
    ...(status === 'NOBODY_TO_DELIVER_TO' ? [render(results.length === 0 ? ADD_MEMBER : SEE_MEMBERS)] : []),
    ...shown.flatMap(({ member, outcome, fault }) => [
      `${member} ${render((fault !== undefined && isFileFault(fault) ? LOST_FILES : OUTCOME_LABELS[outcome]).replace('ID', member))}`,
      ...formatIndentedLabelTable(buildFaultRows(fault === undefined ? [] : [fault], render)),
    ]),
    ...unreadable.flatMap((each) => formatUnreadableMember(each, render)),
    ...damages.flatMap(({ name, message, remedy }) => [`${name}: ${message}`, `  ${render(remedy)}`]),
    ...started,
  ];
}
