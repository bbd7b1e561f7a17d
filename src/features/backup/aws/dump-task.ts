import { setTimeout } from 'node:timers/promises';
import type { z } from 'zod';
import { openS3Vault } from '#aws/open.ts';
import { openDeployedEncryption } from '#aws/sets/kms-ciphers.ts';
import { DumpOrder, DumpOrderUnusable, ORDER_VARIABLE } from '#core/aws/dump-task.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Clock, Encryption, Progress } from '#core/ports.ts';
import { assertBackupAllowed, deriveBackupRestrictions } from '#core/restore/backup-guard.ts';
import { ARCHIVE_NOTE } from '#core/sets/archive.ts';
import { LEASE_SECONDS, StaleFence } from '#core/sets/slot.ts';
import { LockPolicy } from '#core/storage/object-lock.ts';
import { parseEncryption } from '#core/storage/server-side-encryption.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { withOutageWaits } from '#io/async/outages.ts';
import { formatSourceWithoutCredentials } from '#io/postgres/connection.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { getAttemptPrefix } from '#vault/layout/layout.ts';
import { confirmLease, type LeasePorts } from '#vault/records/leases.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { readCommitmentsNote } from '#vault/sets/commitments.ts';
import { writeDumpResult, writeHeartbeat } from '#vault/sets/dump-records.ts';
import type { Environment } from '../../shared/context.ts';
import { Interrupted } from '../../shared/errors/interrupted.ts';
import type { LedgerTable } from '../../shared/ledger-table.ts';
import type { CaptureControl } from '../capture/captures.ts';
import { captureDatabase } from '../capture/database-capture.ts';
import { loadBackupHooks } from '../ledger.ts';
import { findTaskStandby, resolveDumpSource } from './dump-source.ts';

export type DumpTaskResult = { readonly status: 'captured' } | { readonly status: 'failed'; readonly error: unknown };

/** What the dump task needs from its process. */
export interface DumpTaskDeps {
  readonly ledgers: LedgerTable;
  readonly env: Environment;
  readonly clock: Clock;
  /** Aborts with `Interrupted` when the task must end. */
  readonly signal: AbortSignal;
  /** Writes a line to the log. The line must not contain secrets. */
  log(line: Readonly<Record<string, unknown>>): void;
}

interface DumpTask extends LeasePorts, Pick<DumpTaskDeps, 'ledgers' | 'log'> {
  readonly order: DumpOrder;
  readonly encryption: Encryption;
  readonly env: Environment;
}

/** Variables that `pg_dump` must not inherit. */
const PRIVATE_VARIABLES = /^(AWS_|ECS_|LEDGERHOLD_|VAULT_|ENVELOPE_)/;

/** Takes the dump that the environment describes, and writes the result into the vault. Never rejects. */
export async function runDumpTask({ ledgers, env, clock, signal, log }: DumpTaskDeps): Promise<DumpTaskResult> {
  try {
    const task: DumpTask = { ...openTaskFromEnvironment(env, clock), ledgers, log };
    const { node, slot, fence, component } = task.order;
    log({ event: 'started', node, slot, fence, component });
    const warn = (message: string) => log({ event: 'outage', message });
    await withOutageWaits({ signal, warn }, () => runDumpAttempt(task, signal));
    log({ event: 'captured', node, slot, fence, component });
    return { status: 'captured' };
  } catch (error) {
    log({ event: 'failed', ...toErrorWithoutSecrets(error) });
    return { status: 'failed', error };
  }
}

async function runDumpAttempt(task: DumpTask, signal: AbortSignal): Promise<void> {
  const { order, vault, clock } = task;
  await confirmLease(task, order);
  await writeHeartbeat(vault, order, 1, clock.now(), 0);
  try {
    const captured = await withHeartbeat(task, signal, (watch) => dumpDatabaseIfAllowed(task, watch));
    // The lease is checked again, so that a superseded attempt stores no result.
    await confirmLease(task, order);
    await writeDumpResult(vault, order, { status: 'captured', captured });
  } catch (error) {
    if (!(error instanceof StaleFence))
      await writeDumpResult(vault, order, { status: 'failed', ...toErrorWithoutSecrets(error) });
    throw error;
  }
}

async function dumpDatabaseIfAllowed(task: DumpTask, { signal, progress }: CaptureControl) {
  const { node, slot, fence, component, protocol, source } = task.order;
  const { participant, bytesPerSecond, jobs, concurrent } = source;
  const resolved = await resolveDumpSource(source, task.env);
  // The address is checked against the restore log here, because only this task can read the secret that holds it.
  const getAddressIfDumpedComponent = (componentName: string) =>
    componentName === component ? formatSourceWithoutCredentials(resolved) : undefined;
  // The guard is built without manifests: they matter only for RDS.
  assertBackupAllowed(
    node,
    deriveBackupRestrictions(await readRestoreLog(task.vault, node)),
    getAddressIfDumpedComponent,
  );
  const database = {
    source: resolved,
    protocol: getProtocol(protocol),
    registered: participant,
    bytesPerSecond,
    jobs,
    concurrent,
  };
  const order = { ...task.order, prefix: getAttemptPrefix(node, slot, fence) };
  const standby = findTaskStandby(source, resolved, task.env);
  const ledger = await loadBackupHooks(task.ledgers, protocol);
  const captured = await captureDatabase({ ...database, standby }, order, { ...task, ledger }, { signal, progress });
  // The node in RDS reports its commitments itself, and more often.
  if (source.rds !== undefined) return { ...captured, notes: { ...captured.notes, [ARCHIVE_NOTE]: source.rds.node } };
  const { readCommitments } = createDirectReader(database.source, database.protocol, task.env);
  const note = await readCommitmentsNote(order, readCommitments, task.vault, task.clock.now());
  return { ...captured, notes: { ...captured.notes, ...note } };
}

/** Runs `work` while writing heartbeats. Aborts it when the task is stopped, or when another attempt takes the slot. */
async function withHeartbeat<T>(
  task: DumpTask,
  stopSignal: AbortSignal,
  work: (watch: CaptureControl) => Promise<T>,
): Promise<T> {
  const leaseLost = new AbortController();
  const finished = new AbortController();
  const signal = AbortSignal.any([stopSignal, leaseLost.signal]);
  let bytes = 0;
  const heartbeats = writeHeartbeatsUntilAborted(task, finished.signal, () => bytes).catch((error: unknown) =>
    leaseLost.abort(error),
  );
  const progress = (latestProgress: Progress) => {
    bytes = latestProgress.bytes;
    if (latestProgress.message !== undefined) task.log({ event: 'progress', message: latestProgress.message });
  };
  try {
    return await work({ signal, progress });
  } catch (error) {
    // If the work was aborted, its error is only a consequence, so the abort reason is thrown instead.
    signal.throwIfAborted();
    throw error;
  } finally {
    finished.abort();
    await heartbeats;
  }
}

/**
 * Writes heartbeats until the signal aborts. Rejects with `StaleFence`, or if the vault is unreachable for longer than
 * a lease lasts.
 */
async function writeHeartbeatsUntilAborted(
  task: DumpTask,
  finished: AbortSignal,
  getDumpedBytes: () => number,
): Promise<void> {
  const { order, vault, clock } = task;
  let lastHeartbeatAt = clock.now().getTime();
  for (let n = 2; ;) {
    await setTimeout(order.heartbeatSeconds * 1000, undefined, { signal: finished }).catch(() => {});
    if (finished.aborted) return;
    try {
      await confirmLease(task, order);
      await writeHeartbeat(vault, order, n, clock.now(), getDumpedBytes());
      lastHeartbeatAt = clock.now().getTime();
      n += 1;
    } catch (error) {
      // An outage is tolerated until the lease expires, because no other attempt can take the slot before that.
      const outageMs = clock.now().getTime() - lastHeartbeatAt;
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the heartbeat is tried again
      if (!(error instanceof VaultUnavailable) || outageMs > LEASE_SECONDS * 1000) throw error;
    }
  }
}

function openTaskFromEnvironment(env: Environment, clock: Clock): Omit<DumpTask, 'ledgers' | 'log'> {
  const requireVariable = (name: string): string => {
    const value = env[name];
    if (value !== undefined && value !== '') return value;
    throw createDumpOrderUnusableError(`the environment variable ${name} is missing`);
  };
  const order = parseVariable(DumpOrder, requireVariable(ORDER_VARIABLE), `${ORDER_VARIABLE} does not describe a dump`);
  const vault: Vault = openS3Vault({
    bucket: requireVariable('VAULT_BUCKET'),
    prefix: requireVariable('VAULT_PREFIX'),
    account: requireVariable('VAULT_ACCOUNT'),
    serverSideEncryption: parseEncryption(env['VAULT_SSE']),
    lock: parseVariable(LockPolicy, requireVariable('VAULT_LOCK'), 'VAULT_LOCK is not valid in this version'),
  });
  const encryption = openDeployedEncryption(
    requireVariable('ENVELOPE_KEY'),
    env['ENVELOPE_RECIPIENTS']?.split(' ') ?? [],
  );
  const inherited = Object.fromEntries(Object.entries(env).filter(([name]) => !PRIVATE_VARIABLES.test(name)));
  return { order, vault, encryption, clock, env: inherited, isHolderGone: () => false };
}

function parseVariable<T>(schema: z.ZodType<T>, json: string, problem: string): T {
  try {
    return schema.parse(JSON.parse(json));
  } catch (cause) {
    throw createDumpOrderUnusableError(problem, { cause });
  }
}

const createDumpOrderUnusableError = (why: string, options?: ErrorOptions): DumpOrderUnusable =>
  new DumpOrderUnusable(
    `this task cannot work: ${why}`,
    'Deploy the stack again, and let the backup workflow start the task.',
    options,
  );

/** Keeps only the name of an unknown error: its text may contain secrets. */
function toErrorWithoutSecrets(error: unknown): Record<'name' | 'message' | 'remedy', string> {
  if (error instanceof Interrupted) {
    const remedy = 'Find out in the ECS console who stopped the task. Then run the backup again.';
    return { name: error.name, message: `the task was ${error.message}`, remedy };
  }
  if (error instanceof LedgerholdError) return { name: error.name, message: error.message, remedy: error.remedy };
  const name = error instanceof Error ? error.name : 'unknown';
  return { name: 'Unexpected', message: `an error of class ${name}, a bug in ledgerhold`, remedy: 'Report it.' };
}
