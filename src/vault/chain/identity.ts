import type * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { ChainAgreement } from '#core/chain/chain.ts';
import { chooseNodeId, formatNodeId, NodeFileModes, NodeIds, StoredNodeFile } from '#core/chain/identity.ts';
import { LedgerholdError } from '#core/errors.ts';
import { type Sha256, toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { fetchNodeIds, fetchValidatorTest } from '#protocols/ethereum/nodes/node-id.ts';
import { listKeys } from '../access/listing.ts';
import { getLedgerRecordKey } from '../layout/layout.ts';
import { putSigned } from '../logs/documents.ts';
import { readIfTrusted, resolveTrustedKeys, type SigningPorts } from '../logs/trust.ts';
import type { SealEvidencePorts } from './seal-evidence.ts';

type IdentityRecord = NodeIds | StoredNodeFile | NodeFileModes;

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

export const NODE_FILE_MODES: RecordKind<NodeFileModes> = {
  folder: getLedgerRecordKey('ethereum', 'node-file-modes/'),
  schema: NodeFileModes,
};

/** With the digest, so that two vaults never have different records under one name. */
export const getIdentityRecordName = (record: IdentityRecord, digest = sha256(toCanonicalBytes(record))): string =>
  `${record.node}/${String(record.version).padStart(8, '0')}_${digest}.json`;

const isRecordKey = (key: string): boolean => /\/\d{8}_\w+\.json$/.test(key);

const parseVersion = (key: string): number => Number(/\/(\d{8})_[^/]+$/.exec(key)?.[1] ?? 0);

/** A version that was stored, and that cannot be used. */
export interface UnreadableRecord {
  readonly version: number;
  /** Its key, or the start of its key if it is missing. */
  readonly key: string;
}

export interface IdentityLog<T> {
  /** The records that are whole and signed by a trusted key, oldest first. */
  readonly records: T[];
  readonly unreadable: readonly UnreadableRecord[];
}

/**
 * The versions that a listing of one chain's folder lacks: the last of each gap, and one of which only the signature is
 * left. Nothing shows that the newest was removed with its signature.
 */
export function listMissingVersions(prefix: string, keys: readonly string[]): UnreadableRecord[] {
  const stored = new Set(keys.filter(isRecordKey).map(parseVersion));
  const signed = keys.filter((key) => key.endsWith('.sig')).map(parseVersion);
  const expected = new Set([...signed, ...[...stored].map((version) => version - 1)]);

  const missing = [...expected].filter((version) => version > 0 && !stored.has(version)).sort((a, b) => a - b);
  return missing.map((version) => ({ version, key: `${prefix}${String(version).padStart(8, '0')}` }));
}

export async function readIdentityLog<T extends IdentityRecord>(
  vault: Vault,
  { folder, schema }: RecordKind<T>,
  node: string,
  publicKeys: readonly string[],
): Promise<IdentityLog<T>> {
  const prefix = `${folder}${node}/`;
  const listed = await listKeys(vault, prefix);
  if (listed.length === 0) return { records: [], unreadable: [] };

  const trust = await resolveTrustedKeys(vault, publicKeys);
  const read = await mapConcurrent(listed.filter(isRecordKey), async (key) => {
    const isInPlace = (value: T, digest: Sha256) => key === folder + getIdentityRecordName(value, digest);
    return { key, record: await readIfTrusted({ vault, trust }, key, schema, isInPlace) };
  });

  const damaged = read.filter(({ record }) => record === undefined);
  return {
    records: read.flatMap(({ record }) => record ?? []),
    unreadable: [
      ...damaged.map(({ key }) => ({ key, version: parseVersion(key) })),
      ...listMissingVersions(prefix, listed),
    ],
  };
}

/** Only the usable records, oldest first. A caller that wants the newest needs `readIdentityLog`. */
export const readIdentityRecords = async <T extends IdentityRecord>(
  vault: Vault,
  kind: RecordKind<T>,
  node: string,
  publicKeys: readonly string[],
): Promise<T[]> => (await readIdentityLog(vault, kind, node, publicKeys)).records;

/** Says why a record may be outdated: a newer one cannot be read, and may be of the same file. */
export function describeNewerDamage({ unreadable }: IdentityLog<unknown>, record: IdentityRecord): string | undefined {
  const newer = unreadable.findLast(({ version }) => version > record.version);
  return newer && `the newer record ${newer.key} is missing, damaged or not signed by a trusted key`;
}

/** The records that no unreadable one can have replaced. A backup stores the others again. */
export const listCurrentRecords = <T extends IdentityRecord>(log: IdentityLog<T>): T[] =>
  log.records.filter((record) => describeNewerDamage(log, record) === undefined);

export async function appendIdentityRecord<T extends IdentityRecord>(
  { vault, signer, clock }: SigningPorts,
  { folder, schema }: RecordKind<T>,
  fields: Omit<T, 'version' | 'storedAt' | 'signer'> & Pick<NodeIds, 'node'>,
): Promise<void> {
  const newest = (await listKeys(vault, `${folder}${fields.node}/`)).findLast(isRecordKey);
  const version = parseVersion(newest ?? '') + 1;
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
    const seen = await fetchNodeIds([source.monitor, ...validators], signal, (failure): undefined => {
      warn?.(`the id of a node was not recorded: ${failure.message}`);
    });
    if (seen.size === 0) return;
    const keys = [await signer.fingerprint(), ...((await ports.readPublicKeys?.()) ?? [])];
    const log = await readIdentityLog(vault, NODE_IDS, node, keys);
    const before = log.records.at(-1)?.ids ?? {};
    const isNewestUnreadable = listCurrentRecords(log).length === 0;
    const changed = [...seen].filter(([name, id]) => before[name] !== id);
    if (changed.length === 0 && !isNewestUnreadable) return;
    const isValidator = await fetchValidatorTest(source.monitor, evidence.end.number, signal);
    const ids = { ...before };
    for (const [name, id] of changed) {
      const kept = chooseNodeId(before[name], id, isValidator);
      if (kept !== id && isValidator(kept) === true)
        warn?.(`${name} has lost the key of validator ${formatNodeId(kept)}, and signs no blocks`);
      ids[name] = kept;
    }
    if (isNewestUnreadable || changed.some(([name, id]) => ids[name] === id))
      await appendIdentityRecord(ports, NODE_IDS, { format: 'ledgerhold/chain-node-ids/1', network, node, ids });
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn?.(`the ids of the nodes were not recorded: ${error.message}`);
  }
}
