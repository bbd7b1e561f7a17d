import { toCanonicalBytes } from '#core/canonical.ts';
import { ignoreError, LedgerholdError } from '#core/errors.ts';
import { formatSetId, toInstant } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import {
  ABSENT_CONTENT,
  ABSENT_SUFFIX,
  type Absence,
  AbsentIdentities,
  buildAbsentIdentitiesNotes,
  findParticipantId,
  getIdentitiesState,
  toIdentitiesReading,
} from '#core/sets/absent-identities.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { Vault, VaultPorts } from '#core/vault.ts';
import { type Document, NotADocument, readDocument, UnknownFormat } from '../logs/documents.ts';
import { listManifestSeqsNewestFirst, readManifest } from '../logs/manifests.ts';

/** Why a capture has no node identities: an error, or the location where the operator keeps them instead. */
type AbsenceReason = LedgerholdError | { readonly keptElsewhere: string };

type Order = Pick<CaptureOrder, 'network' | 'node' | 'slot' | 'fence' | 'component' | 'prefix'>;

/**
 * Records that the node's identities are absent, and why, so that the databases can be sealed. Idempotent: the
 * first result counts. `participant`: their owner, if known.
 */
export async function storeAbsentIdentitiesMarker(
  order: Order,
  reason: AbsenceReason,
  participant: string | undefined,
  { vault, clock }: VaultPorts,
): Promise<Captured> {
  const startedAt = toInstant(clock.now());
  const { network, node, slot, fence, component, prefix } = order;
  const earlier = await findIdentitiesHistory(vault, node);
  const wanted = AbsentIdentities.parse({
    format: 'ledgerhold/identities-absent/1',
    network,
    node,
    slot,
    fence,
    component,
    identity: participant ?? earlier.participant ?? node,
    ...toAbsence(reason, earlier.lastIn),
  });
  const { key, bytes, sha256, value } = await getOrPut(vault, `${prefix}${component}${ABSENT_SUFFIX}`, wanted);
  const size = bytes.length;
  return {
    startedAt,
    endedAt: toInstant(clock.now()),
    artifacts: [{ key, size, sha256, content: ABSENT_CONTENT, encodings: [], plain: { size } }],
    reading: toIdentitiesReading(value.identity),
    versions: {},
    notes: buildAbsentIdentitiesNotes(value),
  };
}

function toAbsence(reason: AbsenceReason, lastSetWithIdentities: string | undefined): Absence {
  if (!(reason instanceof LedgerholdError)) return { absent: 'kept-elsewhere', why: reason.keptElsewhere };
  const { name, message, remedy } = reason;
  return {
    absent: 'missing',
    why: message,
    error: name,
    remedy,
    ...(lastSetWithIdentities !== undefined && { lastIn: lastSetWithIdentities }),
  };
}

async function getOrPut(vault: Vault, key: string, marker: AbsentIdentities): Promise<Document<AbsentIdentities>> {
  await vault.putOnce(key, toCanonicalBytes(marker));
  const stored = await readDocument(vault, key, AbsentIdentities);
  if (stored === undefined) throw new Error(`${key} was written, but is missing`);
  return stored;
}

/** How many older sets to search for the last one with identities. */
const MAX_SETS_SEARCHED = 50;

/** The node's participant and its last set with identities. Later sets without identities name this set. */
async function findIdentitiesHistory(
  vault: Vault,
  node: string,
): Promise<{ readonly participant: string | undefined; readonly lastIn?: string | undefined }> {
  let participant: string | undefined;
  let remaining = MAX_SETS_SEARCHED;
  for await (const seq of listManifestSeqsNewestFirst(vault, node)) {
    // `verify` reports a damaged manifest, and it must not prevent a backup.
    const value = (await readManifest(vault, node, seq).catch(ignoreError(NotADocument, UnknownFormat)))?.value;
    if (value === undefined) continue;
    participant ??= findParticipantId(value.facts);
    const identities = getIdentitiesState(value);
    const lastIn = identities?.state === 'held' ? formatSetId(node, value.seq) : identities?.lastIn;
    remaining -= 1;
    if (lastIn !== undefined || remaining === 0 || identities?.state === 'missing') return { participant, lastIn };
  }
  return { participant };
}
