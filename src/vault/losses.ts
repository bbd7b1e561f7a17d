import * as z from 'zod';
import { ignoreViolation } from '../core/errors.ts';
import { Instant, NetworkName, Sha256, toInstant } from '../core/names.ts';
import type { Vault } from '../core/vault.ts';
import { mapConcurrent } from '../io/async/map-concurrent.ts';
import { memoizeFirstCall } from '../io/async/memoize.ts';
import { HISTORY } from './chain/history.ts';
import { findHiddenBackups, type HiddenBackups, type NodeLog } from './hidden-backups.ts';
import { readSealedManifest, SETS } from './manifest-log.ts';
import { appendRecord, readLog, toLog } from './numbered.ts';
import { isSignedByTrustedKey, type SigningPorts, storeSignerPublicKey, type Trust } from './trust.ts';

/** A backup that a machine has made, and remembers outside the vault. */
export interface KnownBackup extends NodeLog {
  readonly seq: number;
  /** Of its manifest. */
  readonly sha256: Sha256;
}

/** A person's decision to do without backups that have left the vault. */
const AcceptedLoss = z.object({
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

/** What has left a vault, and is not accepted. */
export interface Losses {
  readonly known: readonly KnownBackup[];
  readonly hidden: HiddenBackups | undefined;
  readonly hiddenInSecond: HiddenBackups | undefined;
}

export interface LossSearch {
  readonly vault: Vault;
  readonly readTrust: () => Promise<Trust>;
  /** Whose versions are searched. Default: all that the bucket has, or had. */
  readonly nodes?: readonly NodeLog[] | undefined;
  readonly known?: readonly KnownBackup[];
  /** Runs a search in the second vault, if there is one. */
  readonly searchSecond?: (search: (second: Vault) => Promise<HiddenBackups | undefined>) => Promise<Losses['hidden']>;
  readonly includesFiles?: boolean;
}

/** Compares a vault with what its bucket's versions and the caller remember. */
export async function findLosses(search: LossSearch): Promise<Losses> {
  const { vault, known = [] } = search;
  const readAccepted = memoizeFirstCall(async () => {
    const records = await readLog(vault, LOSSES.prefix, AcceptedLoss);
    const isSigned = await mapConcurrent(records, async (each) =>
      isSignedByTrustedKey(vault, await search.readTrust(), each),
    );
    return records.filter((_, index) => isSigned[index]).map(({ value }) => value);
  });
  const readAcceptedUntil = async () =>
    Math.max(0, ...(await readAccepted()).flatMap(({ hiddenUntil }) => (hiddenUntil ? Date.parse(hiddenUntil) : [])));
  const findHidden = (where: Vault) => findHiddenBackups(where, { ...search, readAcceptedUntil });
  const lost = await mapConcurrent(known, async (backup) => {
    if (!(await isGone(vault, backup))) return [];
    return (await readAccepted()).some(({ manifests }) => manifests.includes(backup.sha256)) ? [] : [backup];
  });
  return {
    known: lost.flat(),
    hidden: await findHidden(vault),
    hiddenInSecond: await search.searchSecond?.(findHidden),
  };
}

/** A manifest that has changed is damage, which has its own alarm. */
async function isGone(vault: Vault, { name, kind, seq, sha256 }: KnownBackup): Promise<boolean> {
  const reading: Promise<{ readonly sha256: string } | undefined> =
    kind === 'chain' ? readSealedManifest(vault, HISTORY, name, seq) : readSealedManifest(vault, SETS, name, seq);
  return (await reading.then((found) => found?.sha256 !== sha256, ignoreViolation)) === true;
}

/** Stores the signed record that ends the alarm about these losses. */
export async function acceptLosses(
  { vault, signer, clock }: SigningPorts,
  { known, hidden, hiddenInSecond }: Losses,
  about: Pick<z.infer<typeof AcceptedLoss>, 'network' | 'by'>,
): Promise<void> {
  const times = [hidden, hiddenInSecond].flatMap((each) => each?.until.getTime() ?? []);
  const record = AcceptedLoss.parse({
    format: 'ledgerhold/loss/1',
    ...about,
    manifests: known.map(({ sha256 }) => sha256),
    ...(times.length > 0 && { hiddenUntil: toInstant(new Date(Math.max(...times))) }),
    at: toInstant(clock.now()),
    signer: await storeSignerPublicKey(vault, signer),
  });
  await appendRecord(vault, LOSSES, () => record, signer);
}
