import { isDeepStrictEqual } from 'node:util';
import { defineError } from '#core/errors.ts';
import { addResults } from '#core/evidence/add-results.ts';
import { omitFutureResults } from '#core/evidence/queries.ts';
import { type DamageMemory, type Evidence, EvidenceRecord, NO_EVIDENCE, type Result } from '#core/evidence/record.ts';
import { MAX_SEQ, toInstant } from '#core/names.ts';
import { coversSeq } from '#core/sets/gap.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import { NEWEST_KEYS } from '../access/listing.ts';
import { getEvidenceKey, getManifestKey, getTombstoneKey, parseEvidenceNumber } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { assertVaultNetwork } from '../logs/format.ts';
import { readAcceptedGaps } from '../logs/gaps.ts';
import { appendToLog, describeBlockedLog, isPlausibleNumber } from '../logs/numbered.ts';
import {
  type EvidenceReader,
  readIfTrusted,
  resolveGivenOrOwnKeys,
  type SigningPorts,
  storeSignerPublicKey,
} from '../logs/trust.ts';
import { listUnrecordedDamage } from './unrecorded-damage.ts';

export interface EvidenceWriter extends SigningPorts, EvidenceReader {
  readonly network: string;
  /** The command or task, such as `verify` or `read-back`. */
  readonly by: string;
}

export interface StoredEvidence extends Evidence {
  /** The key of the newest record, if it is damaged or not signed by a trusted key. It may have told of damage. */
  readonly unreadable?: string;
  /** The damaged files that only this process knows of. */
  readonly unrecorded?: readonly string[];
}

/** What is known about a node's backups at `now`. Takes three requests, however many records there are. */
export async function readEvidence(reader: EvidenceReader, node: string, now: Date): Promise<StoredEvidence> {
  const { evidence, unreadable } = await readNewestRecord(reader, node);
  const stored = { ...omitFutureResults(evidence, now), ...(unreadable !== undefined && { unreadable }) };

  const vault: Vault & DamageMemory = reader.vault;
  const remembered = { ...NO_EVIDENCE, damage: listUnrecordedDamage(vault, node, stored) };
  const { damage } = await omitDamageOfExpiredBackups(reader, node, remembered);
  if (damage.length === 0) return stored;
  return { ...stored, damage: [...stored.damage, ...damage], unrecorded: damage.map(({ file }) => file) };
}

/** Like `readEvidence`, for a reader that has only public keys. Without any, the vault's own still show damage. */
export async function readEvidenceWithKeys(vault: Vault, publicKeys: readonly string[], node: string, now: Date) {
  return readEvidence({ vault, network: undefined, trust: await resolveGivenOrOwnKeys(vault, publicKeys) }, node, now);
}

/** Signs and stores what was learned about a node's backups. Resolves to the key, or to undefined if nothing is new. */
export async function recordResults(
  writer: EvidenceWriter,
  node: string,
  results: readonly Result[],
): Promise<string | undefined> {
  const { vault, network, signer, clock, by } = writer;
  if (results.length === 0) return undefined;
  const fingerprint = await signer.fingerprint();
  const trust = new Map([...writer.trust, [fingerprint, await signer.publicKeyPem()]]);
  return appendToLog(vault, async (put) => {
    const { newest, evidence: before } = await readNewestRecord({ ...writer, trust }, node);
    const at = toInstant(clock.now());
    const evidence = addResults(before, results, at);
    if (isDeepStrictEqual(evidence, addResults(before, [], at))) return undefined;
    await assertVaultNetwork(vault, network);
    if (newest === MAX_SEQ) throw new EvidenceBlocked(getEvidenceKey(node, newest));
    if (newest === 0 || !writer.trust.has(fingerprint)) await storeSignerPublicKey(vault, signer);
    const n = newest + 1;
    const record = { format: 'ledgerhold/evidence/1', network, node, n, at, by, evidence, signer: fingerprint };
    return (await put(getEvidenceKey(node, n), EvidenceRecord.parse(record), signer)).key;
  });
}

export const EvidenceBlocked = defineError('EvidenceBlocked', 'violation', describeBlockedLog);

/** After this many unusable records, a reader goes on without one. */
const MAX_RECORDS_TRIED = 8;

/** Searches a log whose keys are those of the evidence, in `folder`. `tried`: the numbers that were read, newest first. */
export async function findNewestUsableRecord<T>(
  { vault, name, folder = 'evidence/' }: { readonly vault: Vault; readonly name: string; readonly folder?: string },
  read: (n: number) => Promise<T | undefined>,
) {
  const tried: number[] = [];
  let found: T | undefined;
  for await (const { key } of vault.list(`${folder}${name}/`, '', NEWEST_KEYS)) {
    const n = parseEvidenceNumber(name, key.replace(folder, 'evidence/'));
    if (n === undefined) continue;
    tried.push(n);
    found = await read(n);
    if (found !== undefined || tried.filter(isPlausibleNumber).length === MAX_RECORDS_TRIED) break;
  }
  return { tried, found };
}

async function readNewestRecord({ vault, network, trust }: EvidenceReader, node: string) {
  const { tried, found } = await findNewestUsableRecord({ vault, name: node }, (n) =>
    readIfTrusted(
      { vault, trust },
      getEvidenceKey(node, n),
      EvidenceRecord,
      (value) => value.n === n && value.node === node && value.network === (network ?? value.network),
    ),
  );
  const evidence = found?.evidence;
  const [newest = 0] = tried;
  const known = await omitDamageOfExpiredBackups({ vault, network, trust }, node, evidence ?? NO_EVIDENCE);
  if (tried.length === (evidence === undefined ? 0 : 1)) return { newest, evidence: known, unreadable: undefined };
  // The lost record may have ended any good result, so everything must be read, opened and tested again.
  const keys = known.keys.filter(({ opened }) => !opened);
  const restores = known.restores.filter(({ failure }) => failure !== undefined);
  return {
    newest,
    evidence: {
      ...known,
      read: NO_EVIDENCE.read,
      ...(known.repositoryRead && { repositoryRead: [] }),
      ...(known.verified && { verified: [] }),
      keys,
      restores,
    },
    unreadable: getEvidenceKey(node, newest),
  };
}

/** A damaged chunk stays on record while it exists, because other backups may share it. */
async function omitDamageOfExpiredBackups(reader: EvidenceReader, node: string, evidence: Evidence): Promise<Evidence> {
  const exists = memoize(async (key: string) => (await reader.vault.stat(key)) !== undefined);
  const readGaps = memoizeFirstCall(() => readAcceptedGaps(reader, node));
  // A backup in an accepted gap can get no tombstone.
  const isInGap = async (seq: number) =>
    (await readGaps()).some(({ value }) => coversSeq(value, seq)) && !(await exists(getManifestKey(node, seq)));
  const isOver = await mapConcurrent(evidence.damage, async ({ vault: role, seq, file }) => {
    if (role !== 'first' || seq === undefined) return false;
    if (!(await exists(getTombstoneKey(node, seq))) && !(await isInGap(seq))) return false;
    return !isKeyOfKind(file, 'chunk') || !(await exists(file));
  });
  return { ...evidence, damage: evidence.damage.filter((_, index) => !isOver[index]) };
}
