import * as z from 'zod';
import { ignoreViolation } from '#core/errors.ts';
import { Instant, NetworkName, Sha256, toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { getManifestLog, readSealedManifest } from '../logs/manifest-log.ts';
import { appendRecord, readLog, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey, type SigningPorts, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import type { NodeLog } from './backups.ts';

/** A backup that a machine has made, and remembers outside the vault. */
export interface KnownBackup extends NodeLog {
  readonly seq: number;
  /** Of its manifest. */
  readonly sha256: Sha256;
}

/** A person's decision to do without backups that have left the vault. */
const VaultLossRecord = z.object({
  format: z.literal('ledgerhold/loss/1'),
  network: NetworkName,
  /** The digests of the remembered manifests. */
  manifests: z.array(Sha256),
  /** Deletions and overwrites up to this time, by the store's clock, are accepted. */
  hiddenUntil: Instant.optional(),
  at: Instant,
  by: z.string(),
  signer: Sha256,
});

const LOSSES = toLog('losses/');

async function readVaultLossRecords(vault: Vault, trust: Trust) {
  const records = await readLog(vault, LOSSES.prefix, VaultLossRecord);
  const signed = await filterConcurrent(records, (each) => isSignedByTrustedKey(vault, trust, each));
  return signed.map(({ value }) => value);
}

/** The store's time up to which deletions and overwrites are accepted, in milliseconds. */
export const readAcceptedUntil = async (vault: Vault, trust: Trust): Promise<number> =>
  Math.max(
    0,
    ...(await readVaultLossRecords(vault, trust)).map(({ hiddenUntil = '' }) => Date.parse(hiddenUntil) || 0),
  );

/** The remembered backups that have left the vault, and whose loss is not accepted. */
export async function findLostKnownBackups(
  vault: Vault,
  known: readonly KnownBackup[],
  readTrust: () => Promise<Trust>,
): Promise<KnownBackup[]> {
  const gone = await filterConcurrent(known, (each) => isGone(vault, each));
  const accepted = gone.length === 0 ? [] : await readVaultLossRecords(vault, await readTrust());
  return gone.filter(({ sha256 }) => !accepted.some(({ manifests }) => manifests.includes(sha256)));
}

/** A manifest that has changed is damage, which has its own alarm. */
async function isGone(vault: Vault, { name, kind, seq, sha256 }: KnownBackup): Promise<boolean> {
  const reading = readSealedManifest(vault, getManifestLog({ kind }), name, seq);
  return (await reading.then((found) => found?.sha256 !== sha256, ignoreViolation)) === true;
}

/** Stores the signed record that ends the alarm about these losses. */
export async function acceptLosses(
  { vault, signer, clock }: SigningPorts,
  { known, hiddenUntil }: { readonly known: readonly KnownBackup[]; readonly hiddenUntil?: number | undefined },
  about: Pick<z.infer<typeof VaultLossRecord>, 'network' | 'by'>,
): Promise<void> {
  const record = VaultLossRecord.parse({
    format: 'ledgerhold/loss/1',
    ...about,
    manifests: known.map(({ sha256 }) => sha256),
    ...(hiddenUntil !== undefined && { hiddenUntil: toInstant(new Date(hiddenUntil)) }),
    at: toInstant(clock.now()),
    signer: await storeSignerPublicKey(vault, signer),
  });
  await appendRecord(vault, LOSSES, () => record, signer);
}
