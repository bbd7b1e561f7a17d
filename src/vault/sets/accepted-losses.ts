import { toCanonicalBytes } from '../../core/canonical.ts';
import type { BackupAnswers } from '../../core/inventory.ts';
import { toInstant } from '../../core/names.ts';
import { ACCEPTED_LOSSES_PREFIX, AcceptedLoss } from '../../core/sets/accepted-loss.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { sha256 } from '../../io/digest.ts';
import { putSigned } from '../documents.ts';
import { listKeys } from '../listing.ts';
import { readIfTrusted, type SigningPorts, storeSignerPublicKey, type Trust } from '../trust.ts';

/** Accepts the defects that a backup has now. */
export async function acceptLoss(
  { vault, signer, clock }: SigningPorts,
  { manifest, defects }: BackupAnswers & { readonly manifest: Manifest },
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
