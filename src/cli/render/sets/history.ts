import { BOUNDARY_WORDS, describeHistoryStatus, formatHistoryPosition, formatRange } from '#core/history/describe.ts';
import type { ComponentHistory, LedgerHistory, StretchHistory } from '#core/history/json.ts';
import { formatPeriod } from '#core/sets/retention-policy.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';

export function formatLedgerHistory(history: LedgerHistory, render: RenderAdvice, offset?: string): string[] {
  const { notAssessed, isVerified, components, notChecked = [] } = history;
  return [
    describeHistoryStatus(history),
    ...components.flatMap((component) => [
      component.component,
      ...formatTable(component.stretches.flatMap((stretch) => listStretchRows(stretch, component))),
      ...(component.isFormer ? [] : [`  ${render(describePrunable(component, history))}`]),
    ]),
    ...formatNotChecked(notChecked),
    ...(notAssessed.length > 0 ? [`Not assessed: ${notAssessed.join(', ')}.`] : []),
    render(describeRetention(history)),
    ...suggestSecondVault(history, offset),
    ...(isVerified ? [] : ['No signature was verified: give a key with --public-key.']),
  ];
}

/** One cause is enough: a failed listing concerns every backup. */
const formatNotChecked = (reasons: readonly string[]): string[] =>
  reasons.slice(-1).map((why) => `Not checked: ${why}.`);

function describeRetention({ period, archive }: LedgerHistory): string {
  if (archive !== undefined)
    return `Snapshots expire. For the lasting history, run \`ledgerhold history --node ${archive}\`.`;
  if (period === null) return 'Pruned transactions stay in backups only if the config has `retention.history`.';
  return `Retention keeps the history ${period === 'forever' ? 'for ever' : `for ${formatPeriod(period)}`}.`;
}

/** The second vault has its own retention, so it can have what the first one lacks. */
function suggestSecondVault({ node, secondVault, components }: LedgerHistory, missingOffset?: string): string[] {
  const hasGap = components.some(({ stretches }) => stretches.some(({ gaps }) => gaps.length > 0));
  const lacksHistory = hasGap || missingOffset !== undefined;
  if (secondVault === undefined || !lacksHistory) return [];

  const search = missingOffset === undefined ? '' : ` --offset ${missingOffset}`;
  const command = `ledgerhold history --node ${node}${search} --vault ${quoteShellArg(secondVault)}`;
  return [`The second vault may have more: run \`${command}\`.`];
}

function listStretchRows({ boundary, ranges, gaps }: StretchHistory, component: ComponentHistory): string[][] {
  const rows = [
    ...ranges.map(({ first, last, ...range }) => ({
      after: range.after,
      cells: ['  kept', `${formatRange(range, component)}, in ${first === last ? first : `${first} to ${last}`}`],
    })),
    ...gaps.map(({ after, counts, text }) => ({ after, cells: [counts ? '  GAP' : '  gap', text] })),
  ];
  rows.sort((a, b) => Number(BigInt(a.after ?? 0) - BigInt(b.after ?? 0)));
  return [...(boundary === null ? [] : [['  then', BOUNDARY_WORDS[boundary]]]), ...rows.map(({ cells }) => cells)];
}

function describePrunable(
  { unit, prunable, prunableOnceRead: unread }: ComponentHistory,
  { archive, notChecked }: LedgerHistory,
): string {
  const format = (position: string) =>
    `up to ${unit === 'offset' ? 'offset ' : ''}${formatHistoryPosition(BigInt(position), unit)}`;
  const later = unread && `${format(unread.upTo)} once \`ledgerhold verify ${unread.backup}\` has read that backup`;
  const limits = [prunable && format(prunable.upTo), later].filter((each) => each !== null);
  if (limits.length > 0) return `It may be pruned ${limits.join(', and ')}.`;
  if (notChecked !== undefined && archive === undefined) return 'It is not known how far it may be pruned.';
  return `Take a backup${archive === undefined ? '' : ` of ${archive}`} before you prune it.`;
}

/** The range of each backup. */
export const formatBackupRanges = ({ components }: LedgerHistory): string[] =>
  formatTable(
    components.flatMap((component) =>
      component.stretches
        .flatMap(({ backups }) => backups)
        .map(({ id, sealedAt, state, ...range }) => [
          id,
          sealedAt,
          component.component,
          range.after === null ? 'range not known' : formatRange(range, component),
          state === 'good' ? '' : state,
        ]),
    ),
  );

export function formatFoundOffset(history: LedgerHistory, offset: string, render: RenderAdvice): string[] {
  const { node, components, found = [], notChecked = [] } = history;
  if (found.length === 0)
    return [
      `No good backup of ${node} is known to have offset ${offset}.`,
      ...formatLedgerHistory(history, render, offset),
    ];
  const lines = found.map(({ component, stretch, backup, data }) => {
    const cause = components.find((each) => each.component === component)?.stretches[stretch]?.boundary ?? null;
    return `Offset ${offset} of ${component} is in ${backup}${data === undefined ? '' : ` (${data})`}${cause === null ? '' : `, after ${BOUNDARY_WORDS[cause]}`}.`;
  });
  const isAmbiguous = new Set(found.map(({ component }) => component)).size < found.length;
  return [
    ...lines,
    ...formatNotChecked(notChecked),
    ...(isAmbiguous ? ['These backups may have different transactions at this offset.'] : []),
    render('To read it, load the backup into a scratch database: docs/ledger-history.md'),
  ];
}
