import { LedgerholdError } from '#core/errors.ts';
import { getBytesReadToday, isRepositoryReadDue } from '#core/evidence/due.ts';
import { chooseLane, createReadQueue, NO_TURNS, PATIENT_DAYS, type ReadQueue } from '#core/read-back/queue.ts';
import { countWaitingDays, formatUtcDay } from '#core/read-back/register.ts';
import { isLossAccepted } from '#core/sets/accepted-loss.ts';
import { getPublicKeyObjectKey } from '../layout/layout.ts';
import { readVaultFormat } from '../logs/format.ts';
import { findHeadSeq, HISTORY } from '../logs/manifest-log.ts';
import { compareLog, getNodeLogs, isBehindOrForked } from '../members/compare-logs.ts';
import { readEvidence, recordResults } from '../records/evidence.ts';
import { readAcceptedLosses } from '../sets/accepted-losses.ts';
import { openReadRegister } from './coverage.ts';
import { addExpiry, type DueReads, type DueUnit, listDueFiles, listDueSets } from './due-reads.ts';
import { BYTES_PER_CHECKPOINT, openProgressLog, readCheckpoint } from './large.ts';
import { measureSets } from './load.ts';
import { buildRegister } from './next-register.ts';
import { attempt, type Pass, type ReadBackPorts, type ReadBackRequest } from './pass.ts';
import { readUnit } from './read-unit.ts';
import { listDamagedChainFiles, listDamagedSets } from './repair.ts';
import { isListingDue, type SurveySource } from './survey.ts';
import type { UnitSource } from './units.ts';
import { findUnreadableBackup } from './unreadable.ts';

export type { ReadBackPorts, ReadBackRequest, RepositoryRead, RepositoryReader } from './pass.ts';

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

const NOTHING_READ: ReadBackReport = { whole: 0, bytes: 0, repaired: [], damaged: [] };

/** Turns one node's error into its report, so that the other nodes are still read. */
export function toFailedReport(error: unknown, signal: AbortSignal): ReadBackReport {
  if (signal.aborted || !(error instanceof LedgerholdError)) throw error;
  return { ...NOTHING_READ, failure: error };
}

/** After this many errors, a lane is left to the next pass. Unreadable old backups must not block the new ones. */
const MAX_ERRORS = 3;

/**
 * Reads what is due of a node's backups in both vaults, puts back what is whole in the other one, and records the results.
 * Rejects if `signal` aborts, and with `VaultUnavailable` if the first vault cannot be listed.
 */
export async function readBackNode(ports: ReadBackPorts, request: ReadBackRequest): Promise<ReadBackReport> {
  const { node, kind, bytesPerDay } = request;
  if (!(await isOwnVault(ports))) return NOTHING_READ;

  const log = openReadRegister(ports.vault, node, ports);
  if (bytesPerDay === 0) {
    // Readers without the config must know that nothing is overdue.
    await log.update(() => ({ kind, bytesPerDay, first: null, second: null, turns: NO_TURNS, advice: null }));
    return NOTHING_READ;
  }

  const now = ports.clock.now();
  const [evidence, register] = await Promise.all([readEvidence(ports, node, now), log.read()]);
  const budget = bytesPerDay - getBytesReadToday(evidence, now);
  const isNewDay = isListingDue({ register, now }, 'first');
  // Nothing expires in a chain, and finding its due files takes many requests.
  if (kind === 'chain' && budget <= 0 && !isNewDay) return NOTHING_READ;

  const pass = startPass(ports, request);
  const second = await attempt(pass, 'second', () => findCopy(ports, request));
  const source = { ...ports, node, second, evidence, register, now };
  const due = await listDue(pass, source, budget);
  const turns = register?.turns ?? NO_TURNS;
  const queue = createReadQueue(due.units, isNewDay ? { ...turns, copyBytes: 0 } : turns, now);

  try {
    await readInOrder({ pass, queue, due, budget, evidence, now });
  } finally {
    // A pass that could not try anything does not end an earlier failure.
    const hasWorked = budget > 0 || pass.tried.size + pass.results.length > 0;
    if (hasWorked) await attempt(pass, 'first', () => recordPass(pass, source));

    const next = await buildRegister(pass, source, due, queue.getTurns());
    await attempt(pass, 'first', () => log.update(() => next));
  }
  return toReport(pass, await listNewDamage(pass));
}

export interface RepairRequest {
  readonly node: string;
  /** Also looks for missing and cut files that no record has. */
  readonly searches: boolean;
}

/** Reads only the damaged backups of a node, whatever is left of the day's budget. Otherwise like `readBackNode`. */
export async function repairNode(ports: ReadBackPorts, { node, searches }: RepairRequest): Promise<ReadBackReport> {
  if (!(await isOwnVault(ports))) return NOTHING_READ;

  const kind = (await findHeadSeq(ports.vault, HISTORY, node)) > 0 ? 'chain' : 'sets';
  const pass = startPass(ports, { node, kind, bytesPerDay: Infinity });
  const now = ports.clock.now();
  const second = await findCopy(ports, pass.request);
  if (second === undefined) return NOTHING_READ;

  const source = { ...ports, node, second, evidence: await readEvidence(ports, node, now), now };
  for (const unit of await (kind === 'chain' ? listDamagedChainFiles : listDamagedSets)(source, searches))
    await attempt(pass, unit.role, () => readUnit(pass, unit));

  const spent = { kind: 'bytes-read-back', bytes: pass.bytes } as const;
  await recordResults({ ...ports, by: 'read-back' }, node, [...pass.results, spent]);
  return toReport(pass, await listNewDamage(pass));
}

const startPass = (ports: ReadBackPorts, request: ReadBackRequest): Pass => ({
  ports,
  request,
  node: request.node,
  progress: openProgressLog(ports, request.node),
  results: [],
  repaired: [],
  errors: [],
  digests: new Map(),
  tried: new Set(),
  finished: new Set(),
  failed: [],
  maxBytes: request.bytesPerPass ?? Infinity,
  bytes: 0,
  isUnfinished: false,
});

async function listDue(pass: Pass, source: SurveySource, budget: number): Promise<DueReads> {
  if (pass.request.kind === 'chain') return listDueFiles(pass, source);

  const due = await listDueSets(pass, source);
  const dueBytes = due.units.reduce((sum, { backup }) => sum + backup.bytes, 0);
  const mustChoose = budget > 0 && dueBytes > Math.min(budget, pass.maxBytes);
  if (!mustChoose) return due;

  return { ...due, units: addExpiry(due.units, await measureSets(source, due.surveys, pass.request), source.now) };
}

interface Reading extends Pick<UnitSource, 'evidence' | 'now'> {
  readonly pass: Pass;
  readonly queue: ReadQueue<DueUnit>;
  readonly due: DueReads;
  /** The bytes that were left for the day when the pass began. */
  readonly budget: number;
}

async function readInOrder(reading: Reading): Promise<void> {
  const { pass, due, now } = reading;

  // A backup that is partly read is finished, whatever is left of the budget.
  const checkpoint = pass.request.kind === 'sets' ? await readCheckpoint(pass.progress, now) : undefined;
  const resumed = due.units.find(({ seq, role }) => seq === checkpoint?.seq && role === checkpoint.role);
  if (resumed !== undefined) await tryUnit(reading, resumed);

  // pgBackRest usually gets what is left of the budget, but must not wait for ever.
  const isRepositoryLate = hasRepositoryWaited(reading);
  if (isRepositoryLate) await attempt(pass, 'first', () => readRepositoriesIfDue(reading));

  if (due.isRetentionWaiting) {
    const needed = due.units.filter(({ isNeeded }) => isNeeded);
    await readFromQueue(reading, () => needed.every((unit) => pass.tried.has(unit)));
    const newest = pickNewBackupOfDay(reading);
    if (newest !== undefined) await tryUnit(reading, newest);
  }

  await readFromQueue(reading);
  if (!isRepositoryLate) await attempt(pass, 'first', () => readRepositoriesIfDue(reading));

  // The checkpoint's backup may have expired, or `verify` may have read it.
  const isObsolete = checkpoint !== undefined && !pass.isUnfinished && pass.errors.length === 0;
  if (isObsolete) await attempt(pass, 'first', () => pass.progress.update(() => null));
}

const isPassOver = ({ isUnfinished, bytes, maxBytes }: Pass): boolean => isUnfinished || bytes >= maxBytes;

async function readFromQueue(reading: Reading, isDone: () => boolean = () => false): Promise<void> {
  const { pass, queue, budget } = reading;

  while (!isPassOver(pass) && !isDone()) {
    const unit = queue.take(budget - pass.bytes);
    if (unit === undefined) return;

    // The next pass has room for the whole backup, whose lane is then still the first.
    const { bytes } = unit.backup;
    if (bytes <= Math.min(pass.maxBytes, BYTES_PER_CHECKPOINT) && pass.bytes + bytes > pass.maxBytes) return;
    await tryUnit(reading, unit);
  }
}

async function tryUnit({ pass, queue, now }: Reading, unit: DueUnit): Promise<void> {
  const lane = chooseLane(unit, now);
  const hasLaneFailed = pass.failed.filter((each) => each.lane === lane).length >= MAX_ERRORS;
  if (isPassOver(pass) || hasLaneFailed || pass.tried.has(unit)) return;

  const before = { bytes: pass.bytes, errors: pass.errors.length };
  pass.tried.add(unit);
  await attempt(pass, unit.role, () => readUnit(pass, unit));

  queue.charge(unit, pass.bytes - before.bytes);
  const failure = pass.errors[before.errors];
  if (failure !== undefined) pass.failed.push({ ...failure, lane, backup: unit.backup });
}

/** The newest backup, unless a new one was read today. The needs of retention must not keep all new backups unread. */
function pickNewBackupOfDay({ due, evidence, now }: Reading): DueUnit | undefined {
  const { to = 0, at = '' } = evidence.read.first.at(-1) ?? {};
  if (at.startsWith(formatUtcDay(now.getTime()))) return undefined;
  return due.units.findLast(({ role, seq }) => role === 'first' && seq > to);
}

function hasRepositoryWaited({ due, evidence, now }: Reading): boolean {
  const { verified = [] } = evidence;
  const lastMs = Math.max(0, ...verified.map(({ at }) => Date.parse(at)));
  return due.surveys.first.backups.some(
    (backup) => countWaitingDays({ ...backup, readMs: lastMs }, now) >= PATIENT_DAYS,
  );
}

async function readRepositoriesIfDue({ pass, evidence, budget }: Reading): Promise<void> {
  const { repositories, clock } = pass.ports;
  if (repositories === undefined || pass.bytes >= budget) return;

  const contents = await repositories.list();
  if (!isRepositoryReadDue(evidence, contents, pass.request.bytesPerDay, clock.now())) return;
  const { results, failure } = await repositories.read();
  pass.results.push(...results);
  pass.bytes += contents.bytes;
  if (failure !== undefined) throw failure;
}

/** Before the first backup of this network and key, nobody would trust a record. The disk may also be unmounted. */
const isOwnVault = async ({ vault, network, signer }: ReadBackPorts): Promise<boolean> =>
  (await readVaultFormat(vault))?.network === network &&
  (await vault.stat(getPublicKeyObjectKey(await signer.fingerprint()))) !== undefined;

function recordPass(pass: Pass, { evidence, now }: Pick<UnitSource, 'evidence' | 'now'>): Promise<unknown> {
  const { ports, node, results, errors, bytes } = pass;
  const error = errors[0]?.error;
  const ofError = error && { name: error.name, message: error.message, remedy: error.remedy };
  const failure = findUnreadableBackup(pass, evidence, now) ?? ofError;

  const task = { kind: 'task', task: 'read-back', ...(failure && { failure }) } as const;
  return recordResults({ ...ports, by: 'read-back' }, node, [...results, { kind: 'bytes-read-back', bytes }, task]);
}

/** A backup whose loss was accepted may stay for its other components. Its damage is found again, but is no news. */
async function listNewDamage({ ports, node, results }: Pass): Promise<string[]> {
  const found = results.filter((each) => each.kind === 'damaged');
  const accepted = found.length === 0 ? [] : await readAcceptedLosses(ports.vault, node, ports.trust);
  return [...new Set(found.flatMap(({ seq, file, text }) => (isLossAccepted(accepted, seq, file) ? [] : text)))];
}

const toReport = ({ results, bytes, repaired, errors }: Pass, damaged: readonly string[]): ReadBackReport => ({
  whole: results.filter((each) => each.kind === 'read' || each.kind === 'repository-read').length,
  bytes,
  repaired,
  damaged,
  ...(errors[0] && { failure: errors[0].error }),
});

/** A second vault with another history has other files under the same keys. The checks report it. */
async function findCopy(
  { vault, second }: ReadBackPorts,
  { node, kind }: ReadBackRequest,
): Promise<UnitSource['second']> {
  if (second === undefined) return undefined;
  const compared = await compareLog(vault, second.vault, getNodeLogs(node)[kind]);
  return isBehindOrForked(compared) ? undefined : { vault: second.vault, head: compared.theirs };
}
