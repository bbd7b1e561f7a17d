import type * as z from 'zod';
import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { createColdFinding } from '#core/verify/cold.ts';
import { createNote, createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { matchesKeyFingerprint, verifySignature } from '#io/crypto/signatures.ts';
import { toColdFindings } from '../access/cold.ts';
import { forwardVault } from '../access/forward.ts';
import { listKeys } from '../access/listing.ts';
import { SeenProgress } from '../copies/seen-progress.ts';
import {
  getChainManifestKey,
  getDrillsPrefix,
  getFolder,
  getManifestKey,
  getPublicKeyObjectKey,
  parseEndorsementKey,
  parseKeyNumber,
} from '../layout/layout.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import { findSlotManifest, getManifestLog } from '../logs/manifest-log.ts';
import { readLog, toLog } from '../logs/numbered.ts';
import {
  checkTrustedSignature,
  type EvidenceReader,
  type Trust,
  toFingerprint,
  UNKNOWN_SIGNER_REMEDY,
} from '../logs/trust.ts';
import { readLogEntries, readOrAddFinding, SIGNER_UNTRUSTED } from '../logs/verify-log.ts';
import { readLease } from '../records/leases.ts';
import { NODE_RECORD_SCHEMAS, type NodeRecord } from '../records/node-records.ts';

/** Checks that every public key matches its name, every signer's key exists, and trusted endorsements are valid. */
export async function verifyPublicKeys(vault: Vault, trust: Trust, signers: ReadonlySet<string>): Promise<Finding[]> {
  const found: Finding[] = [];
  const missing = new Set(Array.from(signers, getPublicKeyObjectKey));
  for await (const { key, isArchived } of vault.list('keys/')) {
    if (isArchived === true) {
      found.push(createColdFinding(key));
      missing.delete(key);
      continue;
    }

    const bytes = (await vault.get(key)) ?? new Uint8Array();
    const endorsement = parseEndorsementKey(key);
    if (endorsement === undefined) {
      const fingerprint = /^keys\/([0-9a-f]{64})\.pem$/.exec(key)?.[1];
      if (fingerprint === undefined || !matchesKeyFingerprint(fingerprint, bytes)) {
        found.push(
          createViolation('KEY_CHANGED', key, `${key} does not contain the public key that its name refers to`),
        );
      } else missing.delete(key);
      continue;
    }
    const endorser = trust.get(endorsement.by);
    const pem = await vault.get(getPublicKeyObjectKey(endorsement.fingerprint)).catch(toColdFindings);
    if (Array.isArray(pem)) continue;
    if (endorser !== undefined && (pem === undefined || !verifySignature(endorser, pem, bytes))) {
      found.push(
        createViolation('ENDORSEMENT_WRONG', key, `${key} is not a signature of ${endorsement.by} over that key`),
      );
    }
  }
  for (const key of missing) found.push(createViolation('KEY_MISSING', key, `${key} is missing`));
  return found;
}

/** Returns notes if a key that was not given has signed a newest manifest, or if a signer's key is not trusted. */
export function listSignerNotes(
  signers: ReadonlySet<string>,
  newestManifestSigners: ReadonlySet<string>,
  trust: Trust,
  publicKeys: readonly string[],
): Finding[] {
  const given = new Set(publicKeys.map(toFingerprint));
  const noteKey = (code: string, key: string, text: string) => createNote(code, getPublicKeyObjectKey(key), text);
  // The keys of a rotation endorse each other, so this may be the earlier one.
  const endorsed = [...newestManifestSigners].filter((key) => trust.has(key) && !given.has(key));
  const unknown = trust.size === 0 ? [] : [...signers].filter((key) => !trust.has(key));
  return [
    ...endorsed.map((key) =>
      noteKey('SIGNER_SUCCEEDED', key, `${key} has signed a node’s newest backup, and a key that you gave endorses it`),
    ),
    ...unknown.map((key) =>
      noteKey(SIGNER_UNTRUSTED, key, `no key that you gave endorses ${key}. ${UNKNOWN_SIGNER_REMEDY}`),
    ),
  ];
}

/** Keys of the records that track the progress of a slot's captures. */
const PROGRESS_RECORD_KEY_PATTERN = /^leases\/[^/]+\/[^/]+\/seen\/.+\.json$/;

/**
 * Checks leases for damage, skipping those whose key fails `isNew`. Leases are not signed, so one that claims a sealed
 * slot without a manifest is `unknown`, not a violation. Slots that have a manifest are given as `<node>/<slot>`.
 */
export async function verifyLeases(
  vault: Vault,
  sealedSlots: ReadonlySet<string>,
  isNew: (key: string) => boolean,
): Promise<Finding[]> {
  const keys = await listKeys(vault, 'leases/');
  const read = await mapConcurrent(keys.filter(isNew), async (key) => {
    const leaseFindings: Finding[] = [];
    if (PROGRESS_RECORD_KEY_PATTERN.test(key))
      await readOrAddFinding(leaseFindings, key, () => readDocument(vault, key, SeenProgress));
    if (parseKeyNumber(key) === undefined) return leaseFindings;
    const lease = await readOrAddFinding(leaseFindings, key, () => readLease(vault, key));
    if (lease?.value.state === 'sealed')
      leaseFindings.push(...(await verifySealedLeaseHasManifest(vault, key, lease.value.head, sealedSlots)));
    return leaseFindings;
  });
  const toGapFinding = (key: string) => createViolation('LEASE_MISSING', key, `a version before ${key} is missing`);
  return [...read.flat(), ...listKeysAfterGaps(keys).map(toGapFinding)];
}

/** Reports a lease that says "sealed" but has no manifest. That is written first, so it was removed or not copied. */
async function verifySealedLeaseHasManifest(
  vault: Vault,
  key: string,
  newestSeqAtClaim: number,
  sealedSlots: ReadonlySet<string>,
): Promise<Finding[]> {
  const [, node = '', slot = ''] = key.split('/');
  if (sealedSlots.has(`${node}/${slot}`)) return [];
  // The slot may have been sealed since the manifests were read. Damaged manifests were already reported.
  const damage: Finding[] = [];
  const findIn = (kind: 'sets' | 'chain') =>
    findSlotManifest(vault, getManifestLog({ kind }), { node, slot }, newestSeqAtClaim);
  // Searches both manifest logs, because a lease does not say whether its node has sets or a chain.
  const manifest = await readOrAddFinding(damage, key, async () => (await findIn('sets')) ?? findIn('chain'));
  if (manifest !== undefined || damage.length > 0) return [];
  const text = `${key} says that the backup for ${slot} finished, but its manifest is missing: removed, or not copied yet`;
  return [createUnknownFinding('SET_MISSING', key, text)];
}

/** Verifies the signed records of restore drills, and their numbering. Reads only those whose key passes `isNew`. */
export async function verifyDrills(
  { vault, network, trust }: EvidenceReader,
  isNew: (key: string) => boolean,
): Promise<Finding[]> {
  const keys = await listKeys(vault, 'drills/');
  const findEarlierCopy = createDrillCopyCheck(vault, keys);
  const results = await mapConcurrent(
    keys.filter((key) => parseKeyNumber(key) !== undefined && isNew(key)),
    async (key) => {
      const found: Finding[] = [];
      const drill = await readOrAddFinding(found, key, () => readDocument(vault, key, DrillRecord));
      if (drill === undefined) return found;
      return [
        ...(await verifyTrustedSignature(vault, trust, drill).catch(toColdFindings)),
        ...(await verifySetNamedByDrillRecord(vault, network, drill).catch(toColdFindings)),
        ...(await findEarlierCopy(drill)),
      ];
    },
  );
  const toGapFinding = (key: string) =>
    createViolation('LINK_MISSING', key, `the restore test record before ${key} is missing`);
  return [...listKeysAfterGaps(keys).map(toGapFinding), ...results.flat()];
}

/** The numbered keys of a listing whose predecessor in their folder was removed. Nothing shows that the newest was. */
function listKeysAfterGaps(keys: readonly string[]): string[] {
  const records = keys.filter((key) => parseKeyNumber(key) !== undefined);
  return records.filter((key, at) => {
    const before = records[at - 1] ?? '';
    const previous = getFolder(before) === getFolder(key) ? (parseKeyNumber(before) ?? 0) : 0;
    return parseKeyNumber(key) !== previous + 1;
  });
}

/**
 * Returns a check that a record is not a copy of an earlier one, which could hide a failed drill. A record does not
 * contain its number, but its signature's key has its digest, so the listing shows where else it may be.
 */
function createDrillCopyCheck(vault: Vault, keys: readonly string[]) {
  const signatures = keys.flatMap((key) => {
    const [, stem, digest] = /^(.+)-([0-9a-f]{64})\.sig$/.exec(key) ?? [];
    return digest === undefined ? [] : [{ record: `${stem}.json`, digest }];
  });
  const byDigest = Map.groupBy(signatures, ({ digest }) => digest);
  return async (drill: { readonly key: string; readonly sha256: string }): Promise<Finding[]> => {
    for (const { record } of byDigest.get(drill.sha256) ?? []) {
      if (record >= drill.key) continue;
      // A drill that lost its number to another one leaves only a signature there.
      const bytes = await readOrAddFinding([], record, () => vault.get(record));
      if (bytes !== undefined && sha256(bytes) === drill.sha256)
        return [createViolation('DRILL_WRONG', drill.key, `${drill.key} is a copy of ${record}`)];
    }
    return [];
  };
}

/**
 * Verifies the signatures in the restore log, and the sets that it names. `verifyUnsignedRecords` checks its numbering.
 * Checkpoints do not cover this log.
 */
export async function verifyRestoreLog(vault: Vault, trust: Trust): Promise<Finding[]> {
  // `verifyUnsignedRecords` reports the cold entries.
  const warm: Vault = { ...forwardVault(vault), get: (...args) => vault.get(...args).catch(ignoreError(ColdObject)) };
  const results = await mapConcurrent(await readLog(warm, 'restores/', RestoreEntry), async (entry) => [
    ...(await verifyTrustedSignature(vault, trust, entry).catch(toColdFindings)),
    ...(await verifySetNamedByRestoreEntry(vault, entry).catch(toColdFindings)),
  ]);
  return results.flat();
}

async function verifyTrustedSignature(
  vault: Vault,
  trust: Trust,
  { key, value, bytes }: Document<{ readonly signer: string }>,
): Promise<Finding[]> {
  const checked = await checkTrustedSignature(vault, trust, { key, bytes }, value.signer);
  if (checked === 'good' || (checked === 'untrusted' && trust.size === 0)) return [];
  const wrong = createViolation('SIGNATURE_WRONG', key, `${key} has no valid signature by a trusted key (${checked})`);
  if (checked !== 'untrusted') return [wrong];
  const text =
    `a restore test or a recovery was signed by the unknown key ${value.signer}. If that was your own rehearsal, delete ` +
    'signing-key.pem on its machine, and add this fingerprint to `signing.earlier` in the config, or to --public-key. ' +
    'If not, find out who can write to the vault.';
  return [wrong, createNote(SIGNER_UNTRUSTED, getPublicKeyObjectKey(value.signer), text)];
}

async function verifySetNamedByDrillRecord(
  vault: Vault,
  network: string | undefined,
  { key, value }: Document<DrillRecord>,
): Promise<Finding[]> {
  if (network !== undefined && value.network !== network)
    return [createViolation('DRILL_WRONG', key, `${key} is about the network ${value.network}, not ${network}`)];
  if (key.startsWith(getDrillsPrefix(value.node))) return verifyCitedManifest(vault, key, value, 'DRILL_WRONG');
  return [createViolation('DRILL_WRONG', key, describeMovedRecord(key, value))];
}

async function verifySetNamedByRestoreEntry(vault: Vault, { key, value }: Document<RestoreEntry>): Promise<Finding[]> {
  const { node, set, manifest } = value;
  if (set === undefined && manifest === undefined) return [];
  return verifyCitedManifest(vault, key, { node, set: set ?? 'no backup', manifest }, 'RESTORE_WRONG');
}

interface NamedSet {
  readonly node: string;
  readonly set: string;
  readonly manifest: string | undefined;
}

const describeMovedRecord = (key: string, { set, node }: NamedSet): string =>
  `${key} is about ${set} of ${node}: moved, or not written by this software`;

/** Checks that the set named by a drill or restore exists. This detects that a node's manifests were removed. */
async function verifyCitedManifest(vault: Vault, key: string, named: NamedSet, code: string): Promise<Finding[]> {
  const { node, set, manifest } = named;
  const seq = Number(set.slice(node.length + 1));
  if (set !== formatSetId(node, seq)) return [createViolation(code, key, describeMovedRecord(key, named))];
  // Look among both set and chain manifests, because a drill can also restore a chain.
  const manifests = await Promise.all(
    [getManifestKey(node, seq), getChainManifestKey(node, seq)].map((each) => vault.get(each)),
  );
  const digests = manifests.flatMap((bytes) => (bytes === undefined ? [] : [sha256(bytes)]));
  if (digests.length === 0) {
    const text = `${key} names the manifest of ${set}, which is missing: removed, or not copied yet`;
    return [createUnknownFinding('SET_MISSING', key, text)];
  }
  if (digests.some((digest) => digest === manifest)) return [];
  return [createViolation(code, key, `${key} is about another manifest of ${set} than the one here`)];
}

/**
 * Checks that the numbered records of each node are readable, stored under the right key, and numbered
 * without a gap. Most are not signed, but retention, restores and runs stop at one that is damaged.
 */
export async function verifyUnsignedRecords(vault: Vault, network: string | undefined): Promise<Finding[]> {
  const found = await Promise.all(
    Object.entries(NODE_RECORD_SCHEMAS).map(([folder, schema]) => verifyFolder(vault, network, folder, schema)),
  );
  return found.flat();
}

async function verifyFolder(vault: Vault, network: string | undefined, folder: string, schema: z.ZodType<NodeRecord>) {
  const nodes = new Set((await listKeys(vault, `${folder}/`)).map((key) => key.split('/')[1] ?? ''));
  const found = await mapConcurrent(nodes, async (node) => {
    const entries = await readLogEntries(vault, toLog(`${folder}/${node}/`), schema, 'versions');
    return entries.flatMap(({ n, findings, document, before }) => [
      ...findings,
      ...(document === undefined ? [] : verifyRecordPlace(document, { node, n, network }, before)),
    ]);
  });
  return found.flat();
}

function verifyRecordPlace(
  { key, value }: Document<NodeRecord>,
  expected: { readonly node: string; readonly n: number; readonly network: string | undefined },
  before: Document<NodeRecord> | undefined,
): Finding[] {
  const isOfNetwork = value.network === undefined || (expected.network ?? value.network) === value.network;
  if (value.node !== expected.node || value.n !== expected.n || !isOfNetwork) {
    return [
      createViolation('LINK_FOREIGN', key, `${key} holds version ${value.n} of ${value.node}: moved or replayed`),
    ];
  }
  const cited = expected.n === 1 ? null : before?.sha256;
  if (value.previous === undefined || cited === undefined || value.previous === cited) return [];
  return [createViolation('LINK_BROKEN', key, `${key} does not refer to the version before it`)];
}
