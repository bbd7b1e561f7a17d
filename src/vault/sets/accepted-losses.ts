import { toCanonicalBytes } from '#core/canonical.ts';
import type { Defect } from '#core/decision/condition.ts';
import { getReadAt, listDamage } from '#core/evidence/queries.ts';
import type { Evidence, VaultRole } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import { ACCEPTED_LOSSES_PREFIX, AcceptedLoss, isLossAccepted } from '#core/sets/accepted-loss.ts';
import { type Manifest, Tombstone } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listKeys } from '../access/listing.ts';
import { getTombstoneKey } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { putSigned, readIfIntact } from '../logs/documents.ts';
import { readIfTrusted, type SigningPorts, storeSignerPublicKey, type Trust } from '../logs/trust.ts';

/** Release 0.9.0 rejects a statement with another field, so the key names the vault. Its own statements name none. */
export interface StoredAcceptance extends AcceptedLoss {
  readonly vault?: VaultRole | undefined;
}

const ROLES: readonly VaultRole[] = ['first', 'second'];

/** Accepts the defects that a backup has now in one vault. */
export async function acceptLoss(
  { vault, signer, clock }: SigningPorts,
  { manifest, defects }: { readonly manifest: Manifest; readonly defects: readonly Pick<Defect, 'about'>[] },
  role: VaultRole,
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
  await putSigned(vault, signer, `${ACCEPTED_LOSSES_PREFIX}${node}/${id}.${role}.json`, statement);
}

/** Leaves out a statement that is damaged, or not signed by a trusted key. */
export async function readAcceptedLosses(vault: Vault, node: string, trust: Trust): Promise<StoredAcceptance[]> {
  const keys = (await listKeys(vault, `${ACCEPTED_LOSSES_PREFIX}${node}/`)).filter((key) => key.endsWith('.json'));
  const read = async (key: string): Promise<StoredAcceptance | undefined> => {
    const statement = await readIfTrusted({ vault, trust }, key, AcceptedLoss, (value) => value.node === node);
    return statement && { ...statement, vault: ROLES.find((role) => key.endsWith(`.${role}.json`)) };
  };

  return (await mapConcurrent(keys, read)).filter((statement) => statement !== undefined);
}

/**
 * A repair ends the acceptance of a file's loss, so that a later loss is news. Since the statement, this vault's
 * backup was then read whole, or the file's damage was recorded anew. Neither says anything about data outside the vault.
 */
export function omitRepaired(
  accepted: readonly StoredAcceptance[],
  evidence: Evidence,
  role: VaultRole = 'first',
): StoredAcceptance[] {
  return accepted.map((statement) => {
    const { seq, lost, at } = statement;
    const isLater = (time: Date | undefined): boolean => time !== undefined && time > new Date(at);

    const wasReadWhole = isLater(getReadAt(evidence, { seq }, role));
    const newDamage = listDamage(evidence, { seq }, role).filter((damage) => isLater(new Date(damage.at)));
    const wasRepaired = (about: string): boolean =>
      isKeyOfKind(about, 'artifact', 'chunk') && (wasReadWhole || newDamage.some(({ file }) => file === about));

    return { ...statement, lost: lost.filter((about) => !wasRepaired(about)) };
  });
}

/** A statement that names no vault is about the first if it is from before the backup's tombstone. */
function isAboutCopy({ at, vault }: StoredAcceptance, tombstone: Tombstone | undefined): boolean {
  if (vault !== undefined) return vault === 'second';
  return tombstone !== undefined && Date.parse(at) >= Date.parse(tombstone.expiredAt);
}

/** The statements about a backup's copy, without the files that were repaired since. */
export function selectAboutCopy(
  accepted: readonly StoredAcceptance[],
  tombstone: Tombstone | undefined,
  evidence: Evidence,
): StoredAcceptance[] {
  const own = accepted.filter((statement) => statement.seq === tombstone?.seq && isAboutCopy(statement, tombstone));
  return omitRepaired(own, evidence, 'second');
}

/** Applies `omitRepaired` for the vault that each statement is about. Reads a tombstone only for a damaged copy. */
export async function selectInForce(
  vault: Vault,
  accepted: readonly StoredAcceptance[],
  evidence: Evidence,
): Promise<AcceptedLoss[]> {
  const inForce = await mapConcurrent(accepted, async (statement) => {
    const { node, seq } = statement;
    const hasDamagedCopy = listDamage(evidence, { seq }, 'second').length > 0;
    const tombstone = hasDamagedCopy ? await readIfIntact(vault, getTombstoneKey(node, seq), Tombstone) : undefined;

    return omitRepaired([statement], evidence, isAboutCopy(statement, tombstone?.value) ? 'second' : 'first');
  });

  return inForce.flat();
}

/** Whether a person has accepted all of a copy's recorded damage, of which there is some. */
export function isCopyGivenUp(
  accepted: readonly StoredAcceptance[],
  tombstone: Tombstone,
  evidence: Evidence,
): boolean {
  const files = listDamage(evidence, tombstone, 'second').map(({ file }) => file);
  const byPerson = selectAboutCopy(accepted, tombstone, evidence).filter(({ by }) => by !== undefined);
  return files.length > 0 && files.every((file) => isLossAccepted(byPerson, tombstone.seq, file));
}
