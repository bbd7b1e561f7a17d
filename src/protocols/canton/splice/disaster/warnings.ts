import type { Notice } from '#core/restore/notices.ts';

/**
 * What an operator must know before onboarding again from identities. Sources: "Validator Disaster Recovery" and
 * "Recovering Stuck Validators after the November 2026 LSU" in the Canton Network's documentation.
 */
export const ONBOARDING_WARNINGS: readonly string[] = [
  'Purchased traffic stays with the old participant’s id, and is lost. Buy traffic for the new id, and give that id to anyone who buys traffic for you.',
];

/** Splice unhosts every party if it moves the one with the participant's name. Source: `ParticipantPartyMigrator.scala`. */
export function describeExternalParties(isHintParticipantName: boolean): string {
  const effect = isHintParticipantName
    ? 'The party hint is the old participant’s name, so Splice unhosts all external parties and shared parties from it at the first start, and does not move them.'
    : 'Splice does not move external parties or shared parties: they stay with the old participant’s id.';
  return `${effect} To host an external party again, you need its owner’s signature and its contracts. Hosting it without them can break the validator permanently: docs/protocols/splice-disasters.md#external-parties`;
}

/** The new participant gets only the active contracts, so it has no command id, and its app no tracking id. */
export const buildDeduplicationNotice = (node: string): Notice => ({
  code: 'DUPLICATE_PAYMENTS',
  node,
  message:
    'A payment can be made twice. All deduplication is lost, so a client that retries a request from before the loss pays again, even with the same tracking id or deduplication id. Stop such clients before the new node starts, and settle their open requests against the history in Scan.',
});

export const buildOwnRecordsNotice = (node: string, component: string): Notice => ({
  code: 'APP_MUST_RECONCILE',
  node,
  component,
  message: `Keep the database of ${node}/${component}, and stop its ingestion. The new participant has no history, so its offset does not fit. Reconcile its records with the active contracts, and then let it read from their offset.`,
});
