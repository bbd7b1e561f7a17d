import type * as z from 'zod';
import { serializeCanonicalJson, toCanonicalBytes } from '#core/canonical.ts';
import { formatSetId } from '#core/names.ts';
import { Hold } from '#core/sets/hold.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { findFolder } from '#core/storage/vault-folders.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listFolderNames } from '../access/listing.ts';
import { hashObject, listCitedObjects } from '../files/cited-objects.ts';
import {
  FORKS_PREFIX,
  getChainManifestKey,
  getHoldsPrefix,
  getLeasesPrefix,
  getManifestKey,
  getManifestsPrefix,
  getTombstoneKey,
} from '../layout/layout.ts';
import { type Document, putSigned } from '../logs/documents.ts';
import { readVaultFormat } from '../logs/format.ts';
import { appendRecord, readLog, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey, type SigningPorts, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { recordResults } from '../records/evidence.ts';
import { NODE_RECORD_SCHEMAS, type NodeRecord } from '../records/node-records.ts';
import { RetentionRefused } from '../retention/retain.ts';
import { listActiveHolds, placeRetentionHold } from '../sets/holds.ts';
import { recordRollbacks } from '../sets/rollbacks.ts';
import { copyWithinVault } from './apply.ts';
import { CatchUpRefused } from './branches.ts';

interface CarryOverPorts extends SigningPorts {
  /** Only what a trusted key has signed is signed again. */
  readonly trust: Trust;
  readonly signal: AbortSignal;
}

/** A backup that the vault made after the fork. Without `now`, it can be restored only from `fork`. */
export interface CarriedBackup {
  readonly fork: string;
  readonly was: string;
  readonly now?: string;
}

/**
 * Appends the backups and records that were set aside to the logs that replaced them, under new numbers. Works from
 * `forks/` alone, so it also finishes what an interrupted catch-up has begun.
 */
export async function carryOverForks(ports: CarryOverPorts): Promise<CarriedBackup[]> {
  const { vault } = ports;
  const carried: CarriedBackup[] = [];
  for (const fork of await listUnfinishedForks(vault)) {
    const moves: Move[] = [];
    for (const node of await listFolderNames(vault, `${fork}/sets`))
      moves.push(...(await planMoves(ports, fork, node)));
    // Records first: a restore among them may explain a position that has fallen.
    for (const [folder, schema] of Object.entries(NODE_RECORD_SCHEMAS)) {
      if (!findFolder(folder)?.isCarriedOver) continue;
      for (const node of await listFolderNames(vault, `${fork}/${folder}`))
        await appendRecords(ports, fork, `${folder}/${node}/`, schema, moves);
    }
    for (const move of moves) carried.push(await sealAgain(ports, fork, move));
    for (const node of await listFolderNames(vault, 'holds')) await renewHolds(ports, fork, node, moves);
    await voidEvidence(ports, fork);
    await vault.putOnce(getMarkerKey(fork), Buffer.from('{}'));
  }
  return carried;
}

async function voidEvidence(ports: CarryOverPorts, fork: string): Promise<void> {
  const { network } = (await readVaultFormat(ports.vault)) ?? {};
  if (network === undefined) return;
  for (const folder of ['sets', 'chain'])
    for (const node of await listFolderNames(ports.vault, `${fork}/${folder}`))
      await recordResults({ ...ports, network, by: 'catch-up' }, node, [{ kind: 'renumbered' }]);
}

const getMarkerKey = (fork: string): string => `${fork}/canary/carried-over.json`;

async function listUnfinishedForks(vault: Vault): Promise<string[]> {
  const forks = (await listFolderNames(vault, 'forks')).map((id) => `${FORKS_PREFIX}${id}`);
  const markers = await mapConcurrent(forks, (fork) => vault.stat(getMarkerKey(fork)));
  return forks.filter((_, index) => markers[index] === undefined);
}

/**
 * Until a fork is carried over, retention does not see its rollbacks, and would take the files of its backups for those
 * of failed runs. Rejects with `RetentionRefused`.
 */
export async function assertCatchUpFinished(vault: Vault, node: string): Promise<void> {
  const [fork] = await listUnfinishedForks(vault);
  if (fork === undefined) return;
  throw new RetentionRefused(
    `nothing of ${node} expires, because the catch-up that made ${fork} has not finished`,
    'Stop `serve`, and run `ledgerhold catch-up` again.',
  );
}

interface Move {
  readonly was: Document<Manifest>;
  readonly now?: Manifest;
}

const digestOf = (value: unknown) => sha256(toCanonicalBytes(value));

async function planMoves(ports: CarryOverPorts, fork: string, node: string): Promise<Move[]> {
  const { vault } = ports;
  const current = await readLog(vault, getManifestsPrefix(node), Manifest);
  const digests = new Set(current.map((each) => each.sha256));
  const bySlot = new Map(current.map(({ value }) => [value.slot, value]));
  const signer = await storeSignerPublicKey(vault, ports.signer);
  let head = current.at(-1)?.value;
  // Of the stored bytes, which may have fields of a newer release.
  let previous = current.at(-1)?.sha256 ?? null;
  const moves: Move[] = [];
  for (const was of await readLog(vault, `${fork}/${getManifestsPrefix(node)}`, Manifest)) {
    const { value } = was;
    if (digests.has(was.sha256) || (await vault.stat(`${fork}/${getTombstoneKey(node, value.seq)}`))) continue;
    const sameSlot = bySlot.get(value.slot);
    if (sameSlot !== undefined) {
      const isCarried = digestOf(sameSlot.components) === digestOf(value.components);
      moves.push({ was, ...(isCarried && { now: sameSlot }) });
    } else if ((await isSignedByTrustedKey(vault, ports.trust, was)) && (await hasAllFiles(vault, value))) {
      head = Manifest.parse({ ...value, signer, seq: (head?.seq ?? 0) + 1, previous });
      previous = digestOf(head);
      moves.push({ was, now: head });
    } else moves.push({ was });
  }
  return moves;
}

async function hasAllFiles(vault: Vault, manifest: Manifest): Promise<boolean> {
  const found = await mapConcurrent(await listCitedObjects(vault, manifest), async ({ key, size, sha256: digest }) =>
    size === undefined ? (await hashObject(vault, key)) === digest : (await vault.stat(key))?.size === size,
  );
  return found.every(Boolean);
}

async function sealAgain(ports: CarryOverPorts, fork: string, { was, now }: Move): Promise<CarriedBackup> {
  const { vault, signer, signal } = ports;
  const { node, slot } = was.value;
  const before = { fork, was: formatSetId(node, was.value.seq) };
  if (now === undefined) return before;
  const key = getManifestKey(node, now.seq);
  if ((await hashObject(vault, key)) !== digestOf(now)) {
    // The node may have come back from the same image as the vault.
    await recordRollbacks(ports, now, now.seq - 1);
    if (!(await putSigned(vault, signer, key, now)).won)
      throw new CatchUpRefused(`another process has written ${key} meanwhile`, 'Stop `serve`, and run this again.');
  }
  for await (const lease of vault.list(`${fork}/${getLeasesPrefix(node, slot)}`)) {
    const original = lease.key.slice(fork.length + 1);
    if ((await vault.stat(original)) === undefined) await copyWithinVault(vault, lease.key, original, signal);
  }
  return { ...before, now: formatSetId(node, now.seq) };
}

/** A restore or restore test may still be running. Its hold was set aside, or names its backup by the old number. */
async function renewHolds(ports: CarryOverPorts, fork: string, node: string, moves: readonly Move[]): Promise<void> {
  const readHolds = async (prefix: string) => (await readLog(ports.vault, prefix, Hold)).map(({ value }) => value);
  const setAside = await readHolds(`${fork}/${getHoldsPrefix(node)}`);
  for (const hold of listActiveHolds([...(await readHolds(getHoldsPrefix(node))), ...setAside], ports.clock.now())) {
    const move = moves.find(({ was }) => was.value.node === node && was.value.seq === hold.seq);
    // Nothing expires in the fork.
    const seq = move === undefined ? hold.seq : move.now?.seq;
    if (seq !== undefined && (seq !== hold.seq || setAside.includes(hold)))
      await placeRetentionHold({ ...hold, seq, until: new Date(hold.until) }, ports);
  }
}

const toContent = (record: NodeRecord) => serializeCanonicalJson({ ...record, n: 0, signer: '', previous: '' });

async function appendRecords(
  ports: CarryOverPorts,
  fork: string,
  prefix: string,
  schema: z.ZodType<NodeRecord>,
  moves: readonly Move[],
): Promise<void> {
  const { vault, signer } = ports;
  const current = await readLog(vault, prefix, schema);
  for (const document of await readLog(vault, `${fork}/${prefix}`, schema)) {
    const { value } = document;
    if (value.signer !== undefined && !(await isSignedByTrustedKey(vault, ports.trust, document))) continue;
    const content = await updateCitation(vault, value, moves);
    if (content === undefined || current.some((each) => toContent(each.value) === toContent(content))) continue;
    const last = current.at(-1);
    const fields = {
      ...content,
      ...('previous' in value && { previous: last?.sha256 ?? null }),
      ...('signer' in value && { signer: await storeSignerPublicKey(vault, signer) }),
    };
    const signedBy = 'signer' in value ? signer : undefined;
    current.push(await appendRecord(vault, toLog(prefix), (n) => ({ ...fields, n }), signedBy));
  }
}

/**
 * Makes a record cite its backup's new number. If that backup stays in the fork, a rollback stays with it. A restore
 * has still happened, and counts as one from an unknown backup.
 */
async function updateCitation(vault: Vault, record: NodeRecord, moves: readonly Move[]) {
  const { set, manifest, ...uncited } = record;
  if (manifest === undefined) return record;
  const now = moves.find(({ was }) => was.sha256 === manifest)?.now;
  if (now !== undefined) return { ...record, ...citeBackup(record, now) };
  const { node, seq = Number(set?.split('/')[1]) } = record;
  // The copy has let the kept backup expire for a newer one. Later backups are compared with that one.
  const isOpenRollback = 'seq' in record && !('acceptedBy' in record);
  if (isOpenRollback && (await vault.stat(getTombstoneKey(node, seq))) !== undefined) return undefined;
  for (const getKey of seq > 0 ? [getManifestKey, getChainManifestKey] : [])
    if ((await hashObject(vault, getKey(node, seq))) === manifest) return record;
  return 'seq' in record ? undefined : uncited;
}

const citeBackup = (record: NodeRecord, manifest: Manifest) => ({
  manifest: digestOf(manifest),
  ...('seq' in record ? { seq: manifest.seq } : { set: formatSetId(manifest.node, manifest.seq) }),
});
