import type { ChainManifest } from '#core/chain/chain.ts';
import { countDaysSince, isReadDue, isRereadDue, mayHaveForgottenRead } from '#core/evidence/due.ts';
import { getReadAt, listDamage } from '#core/evidence/queries.ts';
import type { Evidence, Extent, VaultRole } from '#core/evidence/record.ts';
import { isInRepository } from '#core/kinds/kinds.ts';
import type { TrackedBackup } from '#core/read-back/register.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createSeqRange, mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { type CitedObject, listCitedObjects } from '../files/cited-objects.ts';
import { getSignatureKey, parseBlockRange } from '../layout/layout.ts';
import { readDocument, readIfIntact } from '../logs/documents.ts';
import { findHeadSeq, HISTORY, type ManifestLog, SETS } from '../logs/manifest-log.ts';
import { checkTrustedSignature, type Trust } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

/** What is read and recorded as a whole: a backup, or one file of a chain with its documents. */
export interface ReadUnit {
  readonly extent: Extent;
  /** The number of its manifest. */
  readonly seq: number;
  readonly role: VaultRole;
  readonly isDamaged: boolean;
  /** Lists its files by the documents in `vault`. Undefined if neither vault has a verified manifest. */
  listFiles(vault: Vault): Promise<CitedObject[] | undefined>;
}

export interface ChainUnit extends ReadUnit {
  readonly extent: Extract<Extent, { blocks: unknown }>;
  readonly createdMs: number;
}

export interface UnitSource {
  readonly node: string;
  readonly vault: Vault;
  /** Absent unless the second vault is a copy of this one's history. It has the manifests up to `head`. */
  readonly second?: { readonly vault: Vault; readonly head: number } | undefined;
  readonly trust: Trust;
  readonly evidence: Evidence;
  readonly now: Date;
}

const listRoles = ({ second }: UnitSource, seq: number): VaultRole[] =>
  seq <= (second?.head ?? 0) ? ['first', 'second'] : ['first'];

/** Undefined unless a backup is due or damaged, and can be read. Reads no manifest. */
export function toUnitIfDue(source: UnitSource, backup: TrackedBackup, role: VaultRole): ReadUnit | undefined {
  const { evidence, now } = source;
  const seq = backup.from;
  const unit = toSetUnit(source, seq, role);
  const isDue = mayHaveForgottenRead(evidence, seq, role)
    ? isRereadDue(backup.readMs, 'sets', now)
    : isReadDue(evidence, { seq }, role, now);
  return backup.storage !== 'cold' && (unit.isDamaged || isDue) ? unit : undefined;
}

export function toSetUnit(source: UnitSource, seq: number, role: VaultRole): ReadUnit {
  const isDamaged = listDamage(source.evidence, { seq }, role).some(({ file }) => !isInRepository(file));
  const listFiles = async (from: Vault) => {
    const manifest = await readVerifiedManifest(source, SETS, seq);
    if (typeof manifest !== 'object') return undefined;
    return [...manifest.documents, ...(await listCitedObjects(from, manifest.value))];
  };
  return { extent: { seq }, seq, role, isDamaged, listFiles };
}

/**
 * The files of a chain that are due or damaged, newest first, and the keys of the manifests that are damaged in both
 * vaults. Goes back through the manifests only as far as anything is due.
 */
export async function listDueChainFiles(
  source: UnitSource,
  rereadDays: Readonly<Record<VaultRole, number>>,
): Promise<{ units: ChainUnit[]; lost: string[] }> {
  const { vault, node, evidence, now } = source;
  const units: ChainUnit[] = [];
  const lost: string[] = [];
  const orphaned = new Set<string>();
  /** The documents of runs without a file are read with the next older file. */
  let carried: (CitedObject & { readonly seq: number })[] = [];
  const seqs = createSeqRange(await findHeadSeq(vault, HISTORY, node)).toReversed();
  const read = async (seq: number) => ({ seq, manifest: await readVerifiedManifest(source, HISTORY, seq) });
  for await (const { seq, manifest } of mapLazilyInGrowingBatches(seqs, read, 1)) {
    if (manifest === 'damaged') lost.push(HISTORY.getKey(node, seq));
    if (typeof manifest !== 'object') continue;
    const { value } = manifest;
    const createdMs = Date.parse(value.sealedAt);
    const isDue = (blocks: readonly [number, number], role: VaultRole): boolean => {
      const readMs = getReadAt(evidence, { blocks }, role)?.getTime();
      if (readMs === undefined || countDaysSince(readMs, now) >= rereadDays[role]) return true;
      // After a reorganisation, an earlier read of these blocks was of other files.
      return value.orphaned.length > 0 && readMs < createdMs;
    };
    const { number: end = 0 } = value.head ?? {};
    const roles = listRoles(source, 1);
    const hasDamage = evidence.damage.some((each) => roles.includes(each.vault));
    if (!hasDamage && !roles.some((role) => isDue([0, end], role))) break;
    for (const { sha256: digest } of value.orphaned) orphaned.add(digest);
    carried.push(...[...manifest.documents, value.agreement].map((each) => ({ ...each, seq })));
    const records = value.records.filter((each) => !orphaned.has(each.sha256));
    for (const record of records.toReversed()) {
      const blocks = parseBlockRange(record.key);
      if (blocks === undefined) continue;
      for (const role of listRoles(source, seq)) {
        const documents = carried.filter((each) => listRoles(source, each.seq).includes(role));
        const keys = [record.key, toChainFileKey(record.key), ...documents.map(({ key }) => key)];
        const isDamaged = listDamage(evidence, { seq: 0, files: keys }, role).length > 0;
        const listFiles = async (at: Vault) => [
          ...documents,
          ...(await listCitedObjects(at, { ...value, records: [record] })),
        ];
        if (isDamaged || isDue(blocks, role))
          units.push({ extent: { blocks }, seq, role, createdMs, isDamaged, listFiles });
      }
    }
    if (records.length > 0) carried = [];
  }
  return { units, lost };
}

const toChainFileKey = (recordKey: string): string => recordKey.replace(/\/records\/([^/]+)\.json$/, '/$1');

/**
 * Reads a manifest with a trusted signature, from the second vault if the first one's is damaged. `documents` are the
 * files to compare in both. `unverified`: another key has signed it, or a newer version has written it.
 */
async function readVerifiedManifest<M extends Manifest | ChainManifest>(
  { vault, second, node, trust }: UnitSource,
  log: ManifestLog<M>,
  seq: number,
): Promise<{ readonly value: M; readonly documents: CitedObject[] } | 'damaged' | 'unverified'> {
  const key = log.getKey(node, seq);
  for (const from of second !== undefined && seq <= second.head ? [vault, second.vault] : [vault]) {
    const found = await readIfIntact(from, key, log.schema);
    if (found?.value.seq !== seq || found.value.node !== node) continue;
    const checked = await checkTrustedSignature(from, trust, { key, bytes: found.bytes }, found.value.signer);
    if (checked === 'untrusted') return 'unverified';
    if (checked !== 'good') continue;
    const signature = from === vault ? undefined : await from.get(getSignatureKey(key, found.sha256));
    const copied =
      signature === undefined ? [] : [{ key: getSignatureKey(key, found.sha256), sha256: sha256(signature) }];
    return { value: found.value, documents: [{ key, sha256: found.sha256 }, ...copied] };
  }
  const findings: Finding[] = [];
  await readOrAddFinding(findings, key, () => readDocument(vault, key, log.schema));
  return findings.some(({ level }) => level === 'unknown') ? 'unverified' : 'damaged';
}
