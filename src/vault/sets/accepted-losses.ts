import { toCanonicalBytes } from '../../core/canonical.ts';
import type { Defect } from '../../core/decision/condition.ts';
import { getReadAt, listDamage } from '../../core/evidence/queries.ts';
import type { Evidence } from '../../core/evidence/record.ts';
import { toInstant } from '../../core/names.ts';
import { ACCEPTED_LOSSES_PREFIX, AcceptedLoss, isLossAccepted } from '../../core/sets/accepted-loss.ts';
import type { Manifest, Tombstone } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { sha256 } from '../../io/digest.ts';
import { putSigned } from '../documents.ts';
import { listKeys } from '../listing.ts';
import { isKeyOfKind } from '../parse-key.ts';
import { readIfTrusted, type SigningPorts, storeSignerPublicKey, type Trust } from '../trust.ts';

/** Accepts the defects that a backup has now. */
export async function acceptLoss(
  { vault, signer, clock }: SigningPorts,
  { manifest, defects }: { readonly manifest: Manifest; readonly defects: readonly Pick<Defect, 'about'>[] },
  by?: string,
) {
  const { network, node, seq } = manifest;
  const statement = AcceptedLoss.parse({
    format: 'ledgerhold/accepted-loss/1',
    network,
    node,
    seq,
    lost: defects.map(({ about }) => about),
    ...(by !== undefined && { by }),
    at: toInstant(clock.now()),
    signer: await storeSignerPublicKey(vault, signer),
  });
  const id = sha256(toCanonicalBytes(statement)).slice(0, 16);
  await putSigned(vault, signer, `${ACCEPTED_LOSSES_PREFIX}${node}/${id}.json`, statement);
}

/** Leaves out a statement that is damaged, or not signed by a trusted key. */
export async function readAcceptedLosses(vault: Vault, node: string, trust: Trust): Promise<AcceptedLoss[]> {
  const keys = (await listKeys(vault, `${ACCEPTED_LOSSES_PREFIX}${node}/`)).filter((key) => key.endsWith('.json'));
  const read = (key: string) => readIfTrusted({ vault, trust }, key, AcceptedLoss, (value) => value.node === node);
  return (await mapConcurrent(keys, read)).filter((statement) => statement !== undefined);
}

/**
 * A repair ends the acceptance of a file's loss, so that a later loss is news. Since the statement, the first vault's
 * backup was then read whole, or the file's damage was recorded anew. Neither says anything about data outside the vault.
 */
export function omitRepaired(accepted: readonly AcceptedLoss[], evidence: Evidence): AcceptedLoss[] {
  return accepted.map((statement) => {
    const { seq, lost, at } = statement;
    const isLater = (time: Date | undefined): boolean => time !== undefined && time > new Date(at);

    const wasReadWhole = isLater(getReadAt(evidence, { seq }));
    const newDamage = listDamage(evidence, { seq }).filter((damage) => isLater(new Date(damage.at)));
    const wasRepaired = (about: string): boolean =>
      isKeyOfKind(about, 'artifact', 'chunk') && (wasReadWhole || newDamage.some(({ file }) => file === about));

    return { ...statement, lost: lost.filter((about) => !wasRepaired(about)) };
  });
}

/** A statement names no vault. One from before the backup's tombstone is about the first, and gives up no copy. */
export const selectAboutCopy = (accepted: readonly AcceptedLoss[], tombstone: Tombstone | undefined): AcceptedLoss[] =>
  tombstone === undefined ? [] : accepted.filter(({ at }) => Date.parse(at) >= Date.parse(tombstone.expiredAt));

/** Whether a person has accepted the loss of these files, of which there is at least one, in the second vault. */
export function isCopyGivenUp(
  accepted: readonly AcceptedLoss[],
  tombstone: Tombstone,
  files: readonly string[],
): boolean {
  const byPerson = selectAboutCopy(accepted, tombstone).filter(({ by }) => by !== undefined);
  return files.length > 0 && files.every((file) => isLossAccepted(byPerson, tombstone.seq, file));
}
