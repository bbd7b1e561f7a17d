import type { Sha256 } from '../../src/core/names.ts';
import { parseSecretVersionToPromote, type StoredSecret } from '../../src/core/sets/identities-secret.ts';
import { ChainDamaged, type Manifest } from '../../src/core/sets/manifest.ts';
import { EndReceipt } from '../../src/core/sets/receipts.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { type Document, readDocument } from '../../src/vault/documents.ts';
import { getManifestKey } from '../../src/vault/layout.ts';
import { readManifest } from '../../src/vault/manifests.ts';
import type { promoteIdentities } from './contract.ts';

export interface PromoteIdentitiesPorts {
  readonly vault: Vault;
  /** Makes a secret version current. Idempotent. Rejects with an error from `src/core/sets/identities-secret.ts`. */
  readonly promote: (version: Omit<StoredSecret, 'form'>) => Promise<void>;
}

export async function run(
  { node, seq, manifest }: InputOf<typeof promoteIdentities>,
  { vault, promote }: PromoteIdentitiesPorts,
): Promise<OutputOf<typeof promoteIdentities>> {
  const sealed = requireMatchingDigest(await readManifest(vault, node, seq), getManifestKey(node, seq), manifest);
  const promoted: string[] = [];
  for (const { notes } of await readEndReceipts(vault, sealed.components)) {
    const version = parseSecretVersionToPromote(notes);
    if (version === undefined) continue;
    await promote(version);
    promoted.push(version.secretId);
  }
  return { promoted };
}

/** Reads all receipts first, so that nothing is promoted if one is damaged. */
async function readEndReceipts(vault: Vault, components: Manifest['components']): Promise<EndReceipt[]> {
  const receipts: EndReceipt[] = [];
  for (const { end } of components) {
    receipts.push(requireMatchingDigest(await readDocument(vault, end.key, EndReceipt), end.key, end.sha256));
  }
  return receipts;
}

function requireMatchingDigest<T>(document: Document<T> | undefined, key: string, expectedSha256: Sha256): T {
  if (document?.sha256 === expectedSha256) return document.value;
  throw new ChainDamaged(
    `${key} is ${document === undefined ? 'missing' : 'changed since the backup'}, so no identities were promoted`,
    'Run `ledgerhold verify --all`: somebody else writes to this vault.',
  );
}
