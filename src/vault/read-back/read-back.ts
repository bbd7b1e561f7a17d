import { LedgerholdError } from '../../core/errors.ts';
import { getBytesReadToday, isRepositoryReadDue, type RepositoryContents } from '../../core/evidence/due.ts';
import type { Evidence, Result, VaultRole } from '../../core/evidence/record.ts';
import { isLossAccepted } from '../../core/sets/accepted-loss.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import { type CitedObject, hashObject } from '../copies/cited-objects.ts';
import { type EvidenceWriter, readEvidence, recordResults } from '../evidence.ts';
import { readVaultFormat } from '../format.ts';
import { FORMAT_KEY, getPublicKeyObjectKey, getTombstoneKey } from '../layout.ts';
import { compareLog, getNodeLogs, isBehindOrForked } from '../members/compare-logs.ts';
import { readAcceptedLosses } from '../sets/accepted-losses.ts';
import { hasCopyExpired, listEndedDamage } from '../sets/stored.ts';
import { BYTES_PER_CHECKPOINT, hashLargeBackup, openProgressLog, type ProgressLog, readCheckpoint } from './large.ts';
import { putBackFile, type RepairedVault } from './put-back.ts';
import {
  listDueChainFiles,
  listDueCopies,
  listDueSets,
  listNeedsOfRetention,
  orderReads,
  type ReadUnit,
  sortByUrgency,
  type UnitSource,
} from './units.ts';

/** Reads the data that a node's kept backups have in pgBackRest. */
export interface RepositoryReader {
  /** Rejects if a repository with our backups does not answer. */
  list(): Promise<RepositoryContents>;
  read(): Promise<RepositoryRead>;
}

export interface RepositoryRead {
  /** A backup that could not be read has none. */
  readonly results: readonly Result[];
  readonly failure: LedgerholdError | undefined;
}

export interface ReadBackPorts extends Omit<EvidenceWriter, 'by'>, RepairedVault {
  readonly second?: RepairedVault | undefined;
  readonly repositories?: RepositoryReader | undefined;
  readonly signal: AbortSignal;
}

export interface ReadBackRequest {
  readonly node: string;
  readonly kind: 'sets' | 'chain';
  /** No backup or file is started once this much was read on a day, in UTC. */
  readonly bytesPerDay: number;
  /** The most that this pass can read. The next pass continues a larger backup. Default: no limit. */
  readonly bytesPerPass?: number;
}

export interface ReadBackReport {
  /** The backups, or files of a chain, that are whole. Each vault counts, and so does pgBackRest. */
  readonly whole: number;
  readonly bytes: number;
  /** A sentence for each file that was put back, and for each that stays damaged. */
  readonly repaired: readonly string[];
  readonly damaged: readonly string[];
  /** Why something that was due was not read, or not recorded. That says nothing about its bytes. */
  readonly failure?: LedgerholdError;
}

/** After this many errors, a vault counts as unreachable for the rest of the pass. */
const MAX_ERRORS = 3;

/**
 * Reads what is due of a node's backups in both vaults, puts back what is whole in the other one, and records the results.
 * Rejects if `signal` aborts, and with `VaultUnavailable` if the first vault cannot be listed.
 */
export async function readBackNode(ports: ReadBackPorts, request: ReadBackRequest): Promise<ReadBackReport> {
  const { node, kind, bytesPerDay, bytesPerPass = Infinity } = request;
  const now = ports.clock.now();
  const evidence = await readEvidence(ports, node, now);
  const budget = bytesPerDay - getBytesReadToday(evidence, now);
  const nothing = { whole: 0, bytes: 0, repaired: [], damaged: [] };
  if (bytesPerDay === 0 || !(await isOwnVault(ports))) return nothing;
  const progress = openProgressLog(ports, node);
  const checkpoint = kind === 'sets' ? await readCheckpoint(progress, now) : undefined;
  const needs = kind === 'sets' ? await listNeedsOfRetention(ports, node, ports.second !== undefined) : [];
  if (budget <= 0 && checkpoint === undefined && needs.length === 0) return nothing;
  const lists = { results: [], repaired: [], errors: [], digests: new Map(), tried: new Set<ReadUnit>() };
  const pass: Pass = { ports, node, progress, ...lists, maxBytes: bytesPerPass, bytes: 0, isUnfinished: false };
  const second = await attempt(pass, 'second', () => findCopy(ports, request));
  const source = { ...ports, node, second, evidence, now };
  const { units, copies } = await listDue(pass, source, kind);
  try {
    for (const { units: some, limit } of orderReads(source, units, { checkpoint, needs, budget }))
      await readUnits(pass, some, limit);
    if (pass.bytes < budget) await attempt(pass, 'first', () => readRepositoriesIfDue(pass, evidence, bytesPerDay));
    // A bucket without a lifecycle rule has every backup ever taken. Half the budget stays for the day's new backups.
    await readUnits(pass, sortByUrgency(copies, evidence), (pass.bytes + budget) / 2);
    // Its backup may have expired, or `verify` may have read it.
    const isObsolete = checkpoint !== undefined && !pass.isUnfinished && pass.errors.length === 0;
    if (isObsolete) await attempt(pass, 'first', () => progress.update(() => null));
  } finally {
    await attempt(pass, 'first', () => recordPass(pass));
  }
  return toReport(pass, await listNewDamage(pass));
}

/** A backup whose loss was accepted may stay for its other components. Its damage is found again, but is no news. */
async function listNewDamage({ ports, node, results }: Pass): Promise<string[]> {
  const found = results.filter((each) => each.kind === 'damaged');
  const accepted = found.length === 0 ? [] : await readAcceptedLosses(ports.vault, node, ports.trust);
  return [...new Set(found.flatMap(({ seq, file, text }) => (isLossAccepted(accepted, seq, file) ? [] : text)))];
}

/** Lists the units that are due. Notes the damage that this shows, and the damage that has ended. */
async function listDue(pass: Pass, source: UnitSource, kind: ReadBackRequest['kind']) {
  const { ports, node } = pass;
  const { evidence } = source;
  const { units, lost } =
    kind === 'sets' ? { units: await listDueSets(source), lost: [] } : await listDueChainFiles(source);
  const copies = kind === 'sets' ? await attempt(pass, 'second', () => listDueCopies(source, units)) : [];
  for (const file of lost) pass.results.push({ kind: 'damaged', file, text: `${file} is missing or has changed` });
  const pair = ports.second && { first: ports.vault, second: ports.second.vault, evidence };
  if (pair) pass.results.push(...((await attempt(pass, 'second', () => listEndedDamage(pair, node))) ?? []));
  return { units, copies: copies ?? [] };
}

const toReport = ({ results, bytes, repaired, errors }: Pass, damaged: readonly string[]): ReadBackReport => ({
  whole: results.filter((each) => each.kind === 'read' || each.kind === 'repository-read').length,
  bytes,
  repaired,
  damaged,
  ...(errors[0] && { failure: errors[0].error }),
});

/** Starts no unit once the pass has read `limit` bytes. */
async function readUnits(pass: Pass, units: readonly ReadUnit[], limit: number): Promise<void> {
  for (const unit of units) {
    if (pass.isUnfinished || pass.bytes >= Math.min(limit, pass.maxBytes)) return;
    if (pass.tried.has(unit) || pass.errors.filter(({ role }) => role === unit.role).length >= MAX_ERRORS) continue;
    pass.tried.add(unit);
    await attempt(pass, unit.role, () => readUnit(pass, unit));
  }
}

async function readRepositoriesIfDue(pass: Pass, evidence: Evidence, bytesPerDay: number): Promise<void> {
  const { repositories, clock } = pass.ports;
  if (repositories === undefined) return;
  const contents = await repositories.list();
  if (!isRepositoryReadDue(evidence, contents, bytesPerDay, clock.now())) return;
  const { results, failure } = await repositories.read();
  pass.results.push(...results);
  pass.bytes += contents.bytes;
  if (failure !== undefined) throw failure;
}

/** Before the first backup of this network and key, nobody would trust a record. The disk may also be unmounted. */
const isOwnVault = async ({ vault, network, signer }: ReadBackPorts): Promise<boolean> =>
  (await readVaultFormat(vault))?.network === network &&
  (await vault.stat(getPublicKeyObjectKey(await signer.fingerprint()))) !== undefined;

function recordPass({ ports, node, results, errors, bytes }: Pass): Promise<unknown> {
  const error = errors[0]?.error;
  const failure = error && { name: error.name, message: error.message, remedy: error.remedy };
  const task = { kind: 'task', task: 'read-back', ...(failure && { failure }) } as const;
  return recordResults({ ...ports, by: 'read-back' }, node, [...results, { kind: 'bytes-read-back', bytes }, task]);
}

interface Pass {
  readonly ports: ReadBackPorts;
  readonly node: string;
  readonly results: Result[];
  readonly repaired: string[];
  readonly errors: { readonly role: VaultRole; readonly error: LedgerholdError }[];
  /** By role and key, because backups share chunks. Undefined: the file is missing. */
  readonly digests: Map<string, string | undefined>;
  readonly tried: Set<ReadUnit>;
  readonly progress: ProgressLog;
  /** The most that this pass can read. */
  readonly maxBytes: number;
  bytes: number;
  /** Whether it has stopped in the middle of a large backup. */
  isUnfinished: boolean;
}

/** Notes an error of a vault, and resolves to undefined then. */
async function attempt<T>(pass: Pass, role: VaultRole, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    pass.ports.signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    pass.errors.push({ role, error });
    return undefined;
  }
}

/** A second vault with another history has other files under the same keys. The checks report it. */
async function findCopy(
  { vault, second }: ReadBackPorts,
  { node, kind }: ReadBackRequest,
): Promise<UnitSource['second']> {
  if (second === undefined) return undefined;
  const compared = await compareLog(vault, second.vault, getNodeLogs(node)[kind]);
  return isBehindOrForked(compared) ? undefined : { vault: second.vault, head: compared.theirs };
}

function getVaults({ ports }: Pass, role: VaultRole): { own: RepairedVault; other: Vault | undefined } {
  return role === 'second' && ports.second !== undefined
    ? { own: ports.second, other: ports.vault }
    : { own: ports, other: ports.second?.vault };
}

async function readUnit(pass: Pass, unit: ReadUnit): Promise<void> {
  const { extent, role } = unit;
  const { vault } = getVaults(pass, role).own;
  const cited = await unit.listFiles(vault);
  const files = cited && (await hashUnit(pass, unit, cited));
  if (files === undefined) return;
  const damaged = files.filter(({ key, sha256 }) => pass.digests.get(`${role} ${key}`) !== sha256);
  if (damaged.length === 0) {
    pass.results.push({ kind: 'read', vault: role, files: files.map(({ key }) => key), ...extent });
    return;
  }
  // No retention changes a file, and the second vault may keep what has expired in the first.
  const hasRotted = role === 'second' && damaged.every(({ key }) => pass.digests.get(`${role} ${key}`));
  if (!hasRotted && (await isGone(pass, unit))) return;
  const left: Result[] = [];
  for (const file of damaged) {
    const text = `${file.key} ${pass.digests.get(`${role} ${file.key}`) ? 'has changed' : 'is missing'} in ${vault.url}`;
    if (await attempt(pass, role, () => repair(pass, role, file)))
      pass.repaired.push(`${text}, and was put back from the other vault`);
    else left.push({ kind: 'damaged', vault: role, file: file.key, text, ...('seq' in extent && extent) });
  }
  // A document that was put back may name more files.
  if (left.length === 0) return readUnit(pass, unit);
  pass.results.push(...left);
}

/** Hashes a unit's files, as far as this pass can. Resolves to the files with a result, or to undefined if it is not done. */
async function hashUnit(pass: Pass, { role, seq }: ReadUnit, files: readonly CitedObject[]) {
  const { ports, progress, digests, maxBytes } = pass;
  const size = files.reduce((sum, file) => sum + (digests.has(`${role} ${file.key}`) ? 0 : (file.size ?? 0)), 0);
  if (size > 0 && pass.bytes >= maxBytes) return undefined;
  if (size > Math.min(maxBytes, BYTES_PER_CHECKPOINT)) {
    const { vault } = getVaults(pass, role).own;
    const hashFile = (file: CitedObject) => hashOnce(pass, role, file);
    const countBytes = (bytes: number) => void (pass.bytes += bytes);
    const read = { ...ports, vault, role, seq, progress, hashFile, countBytes, maxBytes: maxBytes - pass.bytes };
    const found = await hashLargeBackup(read, files);
    pass.isUnfinished = found === undefined;
    if (found === undefined) return undefined;
    for (const [key, digest] of found) digests.set(`${role} ${key}`, digest);
    // A limited pass has no time for the files after a damaged one.
    if (maxBytes < Infinity) return files.filter(({ key }) => found.has(key));
  } else if (pass.bytes + size > maxBytes) return undefined;
  for (const file of files) await hashOnce(pass, role, file);
  return files;
}

async function hashOnce(pass: Pass, role: VaultRole, { key, size = 0 }: CitedObject): Promise<string | undefined> {
  const id = `${role} ${key}`;
  if (!pass.digests.has(id)) {
    pass.digests.set(id, await hashObject(getVaults(pass, role).own.vault, key, pass.ports.signal));
    pass.bytes += size;
  }
  return pass.digests.get(id);
}

/** Whether retention has removed the backup meanwhile. Rejects if the whole vault is gone, as a disk that was unmounted. */
async function isGone(pass: Pass, { extent, role }: ReadUnit): Promise<boolean> {
  const { vault } = getVaults(pass, role).own;
  if ((await vault.stat(FORMAT_KEY)) === undefined)
    throw new VaultUnavailable(`${vault.url} has no ${FORMAT_KEY}`, 'Check that its disk is mounted.');
  if (!('seq' in extent)) return false;
  const { ports, node } = pass;
  if (role === 'first') return (await vault.stat(getTombstoneKey(node, extent.seq))) !== undefined;
  const evidence = await readEvidence(ports, node, ports.clock.now());
  return hasCopyExpired({ first: ports.vault, second: vault, evidence }, node, extent.seq);
}

async function repair(pass: Pass, role: VaultRole, file: CitedObject): Promise<boolean> {
  const { own, other } = getVaults(pass, role);
  if ((file.size ?? 0) > pass.maxBytes) return false;
  if (other === undefined || own.isReadOnly === true || !(await putBackFile(file, other, own, pass.ports.signal)))
    return false;
  pass.digests.set(`${role} ${file.key}`, file.sha256);
  return true;
}
