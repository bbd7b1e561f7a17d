import type { Sha256 } from '#core/names.ts';
import { PromotionOvertaken, parseSecretVersionToPromote, type StoredSecret } from '#core/sets/identities-secret.ts';
import { ChainDamaged, type Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { type Document, readDocument } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import type { promoteIdentities } from './contract.ts';

export interface PromoteIdentitiesPorts {
  readonly vault: Vault;
  /** Makes a secret version current. Idempotent. Rejects with an error from `src/core/sets/identities-secret.ts`. */
  readonly promote: (version: Version) => Promise<void>;
}

export async function run(
  { node, seq, manifest }: InputOf<typeof promoteIdentities>,
  ports: PromoteIdentitiesPorts,
): Promise<OutputOf<typeof promoteIdentities>> {
  const { vault } = ports;
  const sealed = requireMatchingDigest(await readManifest(vault, node, seq), getManifestKey(node, seq), manifest);
  const promoted: string[] = [];
  for (const version of await readVersions(vault, sealed))
    if (await promoteUnlessSuperseded(version, sealed, ports)) promoted.push(version.secretId);
  return { promoted };
}

type Version = Omit<StoredSecret, 'form'>;

/** More runs of one node than ever overlap. */
const MAX_OVERLAPPING_RUNS = 10;

/**
 * Runs of different slots can overlap, so another backup's version may have become current since the capture. The newest
 * backup wins. A version that belongs to no backup is never replaced.
 */
async function promoteUnlessSuperseded(
  version: Version,
  { node, seq }: Manifest,
  ports: PromoteIdentitiesPorts,
): Promise<boolean> {
  if (await tryPromote(version, ports)) return true;
  // Oldest first, because other runs only move the label to newer backups.
  for (let other = Math.max(1, seq - MAX_OVERLAPPING_RUNS); other <= seq + MAX_OVERLAPPING_RUNS; other += 1) {
    const manifest = other === seq ? undefined : await readManifest(ports.vault, node, other);
    const versions = manifest === undefined ? [] : await readVersions(ports.vault, manifest.value);
    const replaces = versions.find(({ secretId }) => secretId === version.secretId)?.versionId;
    if (replaces === undefined) continue;
    if (other > seq) return false;
    if (await tryPromote({ ...version, replaces }, ports)) return true;
  }
  throw new PromotionOvertaken(version.secretId, version.versionId);
}

async function tryPromote(version: Version, { promote }: PromoteIdentitiesPorts): Promise<boolean> {
  try {
    await promote(version);
    return true;
  } catch (error) {
    if (error instanceof PromotionOvertaken) return false;
    throw error;
  }
}

/** Reads all receipts first, so that nothing is promoted if one is damaged. */
async function readVersions(vault: Vault, { components }: Manifest): Promise<Version[]> {
  const receipts: EndReceipt[] = [];
  for (const { end } of components) {
    receipts.push(requireMatchingDigest(await readDocument(vault, end.key, EndReceipt), end.key, end.sha256));
  }
  return receipts.flatMap(({ notes }) => parseSecretVersionToPromote(notes) ?? []);
}

function requireMatchingDigest<T>(document: Document<T> | undefined, key: string, expectedSha256: Sha256): T {
  if (document?.sha256 === expectedSha256) return document.value;
  throw new ChainDamaged(
    `${key} is ${document === undefined ? 'missing' : 'changed since the backup'}, so no identities were promoted`,
    'Run `ledgerhold verify --all`: somebody else writes to this vault.',
  );
}
