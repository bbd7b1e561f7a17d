import * as z from 'zod';
import { CounterpartyCounts, countCounterparties } from '#core/sets/commitments.ts';
import type { Context } from '#features/shared/context.ts';
import { DatabaseUnseen } from '#features/shared/logins/database-access.ts';
import { openLiveDatabase } from '../export/live-history.ts';
import { requireOwnParticipant, type SourceRequest } from '../export/source.ts';

export const CantonCommitmentsJson = CounterpartyCounts.extend({
  node: z.string(),
  /** The ids of the counterparties that are counted in `disagree` and in `unanswered`. */
  disagreeing: z.array(z.string()),
  silent: z.array(z.string()),
});
export type CommitmentsResult = z.infer<typeof CantonCommitmentsJson>;

export interface CommitmentsRequest extends Pick<SourceRequest, 'node' | 'component'> {
  readonly since: Date;
  /** Ids of participants that cannot answer, such as the old one while it still has parties. */
  readonly except?: readonly string[];
}

/** Counts the ACS commitments for periods that end after `since`. Earlier ones say nothing about an import. */
export async function checkCommitments(ctx: Context, request: CommitmentsRequest): Promise<CommitmentsResult> {
  const { since, except = [] } = request;
  const { node, component } = requireOwnParticipant(ctx, request);
  const database = await openLiveDatabase(ctx, node, component, 'participant');
  const { counterparties: all, unread } = await database.reader.readCommitments();
  if (unread !== undefined)
    throw new DatabaseUnseen(unread, 'Search the participant’s log for ACS_COMMITMENT_MISMATCH instead.');

  const ignored = new Set(except.map((id) => id.replace(/^PAR::/, '')));
  const counterparties = all.filter(({ id }) => !ignored.has(id));
  const byId = [...Map.groupBy(counterparties, ({ id }) => id)];
  const list = (answer: 'disagree' | 'unanswered'): string[] =>
    byId.flatMap(([id, rows]) => (countCounterparties(rows, since)[answer] > 0 ? id : []));
  const counts = countCounterparties(counterparties, since);
  return { ...counts, node: node.name, disagreeing: list('disagree'), silent: list('unanswered') };
}
