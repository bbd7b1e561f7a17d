import type { Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { getNumberedKey, parseKeyNumber } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import type { EvidenceReader } from '../logs/trust.ts';
import { readLogEntry, verifyDocumentSignature } from '../logs/verify-log.ts';
import type { DocumentKind, MemberDocument } from './documents.ts';

/** A year has thousands of small documents. This hides the latency of a bucket, and needs little memory. */
const READ_CONCURRENCY = 16;

export interface MemberVerifyContext extends EvidenceReader {
  readonly signal?: AbortSignal;
}

interface VerifiedDocument<T> {
  /** Undefined if it cannot be read, or belongs to another member. */
  readonly document: Document<T> | undefined;
  readonly before: Document<T> | undefined;
  readonly findings: readonly Finding[];
}

/** A member's receipts or proofs, oldest first. Checks each one's signature, number and citation. */
export async function* verifyMemberDocuments<T extends MemberDocument>(
  context: MemberVerifyContext,
  kind: DocumentKind<T>,
  member: string,
  lastSeq: number,
): AsyncGenerator<VerifiedDocument<T>> {
  const prefix = kind.getPrefix(member);
  const inspectDocument = async (seq: number) => {
    const key = getNumberedKey(prefix, seq);
    const { document, findings } = await readLogEntry(context.vault, key, kind.schema, 'LINK_MISSING', 'ones');
    if (document !== undefined)
      findings.push(...(await verifyDocumentSignature(context, document, document.value.signer)));
    return { document, findings };
  };
  let before: Document<T> | undefined;
  for (let seq = 1, next = 1; seq <= lastSeq; seq = next) {
    context.signal?.throwIfAborted();
    next = seq + READ_CONCURRENCY;
    const count = Math.min(READ_CONCURRENCY, lastSeq - seq + 1);
    const page = await Promise.all(Array.from({ length: count }, (_, n) => inspectDocument(seq + n)));
    for (const [n, { document, findings }] of page.entries()) {
      const cited = seq + n === 1 ? null : before?.sha256;
      if (document !== undefined && cited !== undefined && document.value.previous !== cited)
        findings.push(
          createViolation('LINK_BROKEN', document.key, `${document.key} does not refer to the document before it`),
        );
      const foreign = document === undefined ? undefined : checkDocumentPlace(context, member, seq + n, document);
      if (foreign !== undefined) findings.push(foreign);
      const ownedDocument = foreign === undefined ? document : undefined;
      yield { document: ownedDocument, before, findings };
      before = ownedDocument;
    }
    // A single stray document with a high number would cost many reads, so skip the gap before it.
    if (page.every(({ document }) => document === undefined))
      next = await findNextExistingSeq(context.vault, prefix, next);
  }
}

/** The next existing number from `seq` on; `seq` if there is none. */
async function findNextExistingSeq(vault: Vault, prefix: string, seq: number): Promise<number> {
  for await (const { key } of vault.list(prefix, getNumberedKey(prefix, seq - 1))) {
    const found = parseKeyNumber(key);
    // Keys sort as text, so a listed key may have a lower number than `seq` if it has a different number of digits.
    if (found !== undefined && found >= seq) return found;
  }
  return seq;
}

function checkDocumentPlace<T extends MemberDocument>(
  { network }: MemberVerifyContext,
  member: string,
  seq: number,
  { key, value }: Document<T>,
): Finding | undefined {
  if (value.member === member && value.seq === seq && value.network === (network ?? value.network)) return undefined;
  const text = `${key} holds number ${value.seq} of ${value.member} in ${value.network}: it was moved or copied there`;
  return createViolation('LINK_FOREIGN', key, text);
}
