import { toCanonicalBytes } from '#core/canonical.ts';
import { NodeFileAccess } from '#core/chain/identity.ts';
import { readOrElse } from '#core/errors.ts';
import type { Sha256 } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listKeys } from '../access/listing.ts';
import { getLedgerRecordKey } from '../layout/layout.ts';
import { putSigned } from '../logs/documents.ts';
import { readIfTrusted, type SigningPorts, type Trust } from '../logs/trust.ts';

export const NODE_FILE_ACCESS_PREFIX = getLedgerRecordKey('ethereum', 'node-file-access/');

/** The digest lets a backup see whether the record exists, and keeps two vaults from differing under one name. */
export const getNodeFileAccessName = (record: NodeFileAccess, digest = sha256(toCanonicalBytes(record))): string =>
  `${record.node}/${digest}.json`;

interface AccessPorts extends Pick<SigningPorts, 'vault' | 'signer'> {
  readonly warn?: ((text: string) => void) | undefined;
}

/**
 * Records which keys open the stored files with this `mac`, unless the vault says so already. The `mac` covers these
 * keys, so this also holds for an unchanged file that was stored earlier. A failure only warns: the file is saved.
 */
export async function recordNodeFileAccess(
  { vault, signer, warn }: AccessPorts,
  fields: Omit<NodeFileAccess, 'format' | 'signer'>,
): Promise<void> {
  const store = async () => {
    const format = 'ledgerhold/chain-node-file-access/1';
    const keys = [...new Set(fields.keys)].sort();
    const record = NodeFileAccess.parse({ format, ...fields, keys, signer: await signer.fingerprint() });

    const key = NODE_FILE_ACCESS_PREFIX + getNodeFileAccessName(record);
    if ((await vault.stat(key)) === undefined) await putSigned(vault, signer, key, record);
  };

  await readOrElse(store, ({ message }) => warn?.(`the recipients of a stored file were not recorded: ${message}`));
}

/** A chain's records that a trusted key has signed. */
export async function readNodeFileAccess(vault: Vault, trust: Trust, node: string): Promise<NodeFileAccess[]> {
  const keys = (await listKeys(vault, `${NODE_FILE_ACCESS_PREFIX}${node}/`)).filter((key) => key.endsWith('.json'));

  const records = await mapConcurrent(keys, (key) => {
    const isInPlace = (value: NodeFileAccess, digest: Sha256) =>
      key === NODE_FILE_ACCESS_PREFIX + getNodeFileAccessName(value, digest);
    return readIfTrusted({ vault, trust }, key, NodeFileAccess, isInPlace);
  });
  return records.filter((record) => record !== undefined);
}
