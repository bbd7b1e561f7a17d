import type * as z from 'zod';
import { toCanonicalBytes } from '../../core/canonical.ts';
import type { ChainAgreement } from '../../core/chain/chain.ts';
import { chooseNodeId, formatNodeId, NodeIds, StoredNodeFile } from '../../core/chain/identity.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { type Sha256, toInstant } from '../../core/names.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { sha256 } from '../../io/crypto/digest.ts';
import type { ChainSource } from '../../protocols/ethereum/nodes/chain-source.ts';
import { fetchNodeIds, fetchValidatorTest } from '../../protocols/ethereum/nodes/node-id.ts';
import { listKeys } from '../access/listing.ts';
import { getLedgerRecordKey } from '../layout/layout.ts';
import { putSigned } from '../logs/documents.ts';
import { readIfTrusted, resolveTrustedKeys, type SigningPorts } from '../logs/trust.ts';
import type { SealEvidencePorts } from './seal-evidence.ts';

type IdentityRecord = NodeIds | StoredNodeFile;

/** These folders are outside of `chain/`, and only that is delivered to members. */
interface RecordKind<T> {
  readonly folder: string;
  readonly schema: z.ZodType<T>;
}

export const NODE_IDS: RecordKind<NodeIds> = { folder: getLedgerRecordKey('ethereum', 'node-ids/'), schema: NodeIds };
export const NODE_FILES: RecordKind<StoredNodeFile> = {
  folder: getLedgerRecordKey('ethereum', 'node-files/'),
  schema: StoredNodeFile,
};

/** With the digest, so that two vaults never have different records under one name. */
export const getIdentityRecordName = (record: IdentityRecord, digest = sha256(toCanonicalBytes(record))): string =>
  `${record.node}/${String(record.version).padStart(8, '0')}_${digest}.json`;

const listRecordKeys = async (vault: Vault, folder: string, node: string): Promise<string[]> =>
  (await listKeys(vault, `${folder}${node}/`)).filter((key) => /\/\d{8}_\w+\.json$/.test(key));

/** The records that are whole and signed by a trusted key, oldest first. `verify` reports the others. */
export async function readIdentityRecords<T extends IdentityRecord>(
  vault: Vault,
  { folder, schema }: RecordKind<T>,
  node: string,
  publicKeys: readonly string[],
): Promise<T[]> {
  const keys = await listRecordKeys(vault, folder, node);
  if (keys.length === 0) return [];
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const records = await mapConcurrent(keys, (key) => {
    const isInPlace = (value: T, digest: Sha256) => key === folder + getIdentityRecordName(value, digest);
    return readIfTrusted({ vault, trust }, key, schema, isInPlace);
  });
  return records.filter((record) => record !== undefined);
}

export async function appendIdentityRecord<T extends IdentityRecord>(
  { vault, signer, clock }: SigningPorts,
  { folder, schema }: RecordKind<T>,
  fields: Omit<T, 'version' | 'storedAt' | 'signer'> & Pick<NodeIds, 'node'>,
): Promise<void> {
  const newest = (await listRecordKeys(vault, folder, fields.node)).at(-1)?.split('/').at(-1) ?? '0';
  const version = Number.parseInt(newest, 10) + 1;
  const record = schema.parse({
    ...fields,
    version,
    storedAt: toInstant(clock.now()),
    signer: await signer.fingerprint(),
  });
  await putSigned(vault, signer, `${folder}${getIdentityRecordName(record)}`, record);
}

/** Records the ids of the nodes that a run has reached, if they have changed. A failure only warns: the blocks are saved. */
export async function recordNodeIds(
  { network, node, evidence }: ChainAgreement,
  source: ChainSource,
  ports: SealEvidencePorts,
): Promise<void> {
  const { vault, signer, signal, warn } = ports;
  try {
    const names = evidence.answers.flatMap(({ outcome, validator }) =>
      ['agrees', 'behind'].includes(outcome) ? validator : [],
    );
    const validators = (await source.readHeads(names, signal)).map((each) => each.node);
    const seen = await fetchNodeIds([source.monitor, ...validators], signal);
    if (seen.size === 0) return;
    const keys = [await signer.fingerprint(), ...((await ports.readPublicKeys?.()) ?? [])];
    const before = (await readIdentityRecords(vault, NODE_IDS, node, keys)).at(-1)?.ids ?? {};
    const changed = [...seen].filter(([name, id]) => before[name] !== id);
    if (changed.length === 0) return;
    const isValidator = await fetchValidatorTest(source.monitor, evidence.end.number, signal);
    const ids = { ...before };
    for (const [name, id] of changed) {
      const kept = chooseNodeId(before[name], id, isValidator);
      if (kept !== id && isValidator(kept) === true)
        warn?.(`${name} has lost the key of validator ${formatNodeId(kept)}, and signs no blocks`);
      ids[name] = kept;
    }
    if (changed.some(([name, id]) => ids[name] === id))
      await appendIdentityRecord(ports, NODE_IDS, { format: 'ledgerhold/chain-node-ids/1', network, node, ids });
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn?.(`the ids of the nodes were not recorded: ${error.message}`);
  }
}
