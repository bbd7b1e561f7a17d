import type { Member } from '#core/members/members.ts';
import { READ_BACK_DAYS, type ReadBack } from '#core/members/read-back.ts';
import type { Vault } from '#core/vault.ts';
import type { Document } from '../logs/documents.ts';
import { appendToLog } from '../logs/numbered.ts';
import type { SigningPorts } from '../logs/trust.ts';
import { findNewestDocumentSeq, PROOFS, putNextDocument, requireSignedDocument } from './documents.ts';

export interface NewestReadBacks {
  /** The newest read-back record for any destination. The next record cites it. */
  readonly head: Pick<Document<ReadBack>, 'value' | 'sha256'> | undefined;
  /** The newest read-back record for the current destination. */
  readonly newest: ReadBack | undefined;
}

/** Loads a member's newest read-back result. Rejects with `NotADocument`. */
export async function loadNewestReadBack(vault: Vault, { member, since }: Member): Promise<NewestReadBacks> {
  const seq = await findNewestDocumentSeq(vault, PROOFS, member);
  if (seq === 0) return { head: undefined, newest: undefined };
  const head = await requireSignedDocument(vault, PROOFS, member, seq);
  return { head, newest: head.value.since === since ? head.value : undefined };
}

/** The result of one read-back. */
export type ReadBackResult = Pick<
  ReadBack,
  'destination' | 'at' | 'day' | 'receipts' | 'whole' | 'after' | 'objects' | 'bytes' | 'unread' | 'fault'
> & {
  /** Objects that existed before delivery (outcome `there`) and were verified for the first time. */
  readonly newlyProven: number;
};

/** Writes a read-back record. Resolves to undefined if another read-back wrote the same number first. */
export async function appendReadBack(
  ports: SigningPorts,
  member: Member,
  { head, newest }: NewestReadBacks,
  { newlyProven, ...read }: ReadBackResult,
): Promise<NewestReadBacks | undefined> {
  const upTo = [...(newest?.upTo ?? Array.from({ length: READ_BACK_DAYS }, () => 0))];
  if (read.whole) upTo[read.day % READ_BACK_DAYS] = read.receipts;
  const fields = { format: 'ledgerhold/read-back/1', ...read, upTo, proven: (newest?.proven ?? 0) + newlyProven };
  const written = await appendToLog(ports.vault, async (put, conflicts) =>
    conflicts > 0 ? undefined : putNextDocument(put, ports, PROOFS, member, head, fields),
  );
  return written && { head: written, newest: written.value };
}
