import { defineError, LedgerholdError } from '../../core/errors.ts';
import type { RepositoryContents } from '../../core/evidence/due.ts';
import { getBytesReadToday, isRepositoryReadDue } from '../../core/evidence/due.ts';
import { getReadAt } from '../../core/evidence/queries.ts';
import type { Evidence, Result, VaultRole } from '../../core/evidence/record.ts';
import { formatBytes } from '../../core/format-bytes.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import { type CitedObject, hashObject } from '../copies/cited-objects.ts';
import { type EvidenceWriter, readEvidence, recordResults } from '../evidence.ts';
import { readVaultFormat } from '../format.ts';
import { FORMAT_KEY, getPublicKeyObjectKey, getTombstoneKey } from '../layout.ts';
import { compareLog, getNodeLogs, isBehindOrForked } from '../members/compare-logs.ts';
import { hasCopyExpired, listEndedDamage } from '../sets/stored.ts';
import { putBackFile, type RepairedVault } from './put-back.ts';
import { listDueChainFiles, listDueCopies, listDueSets, type ReadUnit, type UnitSource } from './units.ts';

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
  /** The most that this pass can read. A backup that is larger by itself is a failure. Default: no limit. */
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
  if (budget <= 0 || !(await isOwnVault(ports))) return { whole: 0, bytes: 0, repaired: [], damaged: [] };
  const pass: Pass = { ports, node, results: [], repaired: [], errors: [], digests: new Map(), bytes: 0 };
  const second = await attempt(pass, 'second', () => findCopy(ports, request));
  const source = { ...ports, node, second, evidence, now };
  const { units, lost } =
    kind === 'sets' ? { units: await listDueSets(source), lost: [] } : await listDueChainFiles(source);
  const copies = kind === 'sets' ? await attempt(pass, 'second', () => listDueCopies(source, units)) : [];
  for (const file of lost) pass.results.push({ kind: 'damaged', file, text: `${file} is missing or has changed` });
  const pair = ports.second && { first: ports.vault, second: ports.second.vault, evidence };
  if (pair) pass.results.push(...((await attempt(pass, 'second', () => listEndedDamage(pair, node))) ?? []));
  const readUnits = async (some: readonly ReadUnit[], limit = budget) => {
    for (const unit of sortByUrgency(some, evidence)) {
      if (pass.bytes >= limit) break;
      if (pass.errors.filter(({ role }) => role === unit.role).length < MAX_ERRORS)
        await attempt(pass, unit.role, () => readUnit(pass, unit, bytesPerPass));
    }
  };
  try {
    await readUnits(units);
    if (pass.bytes < budget) await attempt(pass, 'first', () => readRepositoriesIfDue(pass, evidence, bytesPerDay));
    // A bucket without a lifecycle rule has every backup ever taken. Half the budget stays for the day's new backups.
    await readUnits(copies ?? [], (pass.bytes + budget) / 2);
  } finally {
    await attempt(pass, 'first', () => recordPass(pass));
  }
  return {
    whole: pass.results.filter((each) => each.kind === 'read' || each.kind === 'repository-read').length,
    bytes: pass.bytes,
    repaired: pass.repaired,
    damaged: [...new Set(pass.results.flatMap((each) => (each.kind === 'damaged' ? each.text : [])))],
    ...(pass.errors[0] && { failure: pass.errors[0].error }),
  };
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
  bytes: number;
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

/** What was never read comes first, newest first; then what is damaged; then what was read longest ago. */
function sortByUrgency(units: readonly ReadUnit[], evidence: Evidence): ReadUnit[] {
  const rank = ({ extent, role, isDamaged }: ReadUnit) =>
    isDamaged ? 1 : (getReadAt(evidence, extent, role)?.getTime() ?? 0);
  return units
    .map((unit) => ({ unit, rank: rank(unit) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ unit }) => unit);
}

function getVaults({ ports }: Pass, role: VaultRole): { own: RepairedVault; other: Vault | undefined } {
  return role === 'second' && ports.second !== undefined
    ? { own: ports.second, other: ports.vault }
    : { own: ports, other: ports.second?.vault };
}

async function readUnit(pass: Pass, unit: ReadUnit, bytesPerPass: number): Promise<void> {
  const { extent, role } = unit;
  const { vault } = getVaults(pass, role).own;
  const files = await unit.listFiles(vault);
  if (files === undefined || !fitsIntoPass(pass, unit, files, bytesPerPass)) return;
  const damaged: CitedObject[] = [];
  for (const file of files) if ((await hashOnce(pass, role, file)) !== file.sha256) damaged.push(file);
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
  if (left.length === 0) return readUnit(pass, unit, Infinity);
  pass.results.push(...left);
}

function fitsIntoPass({ node, bytes }: Pass, { seq }: ReadUnit, files: readonly CitedObject[], limit: number): boolean {
  const size = files.reduce((sum, file) => sum + (file.size ?? 0), 0);
  if (size <= limit) return bytes + size <= limit;
  throw new ReadBackTooLarge(
    `${node}/${seq} has ${formatBytes(size)}, and at most ${formatBytes(limit)} can be read back here`,
    'Schedule `ledgerhold verify --all` on a machine with the config.',
  );
}

export const ReadBackTooLarge = defineError('ReadBackTooLarge', 'unknown');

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
  if (other === undefined || own.isReadOnly === true || !(await putBackFile(file, other, own, pass.ports.signal)))
    return false;
  pass.digests.set(`${role} ${file.key}`, file.sha256);
  return true;
}
