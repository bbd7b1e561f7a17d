import { setTimeout } from 'node:timers/promises';
import { openKmsEncryption, openS3Vault } from '../../aws/open.ts';
import { readSecretValue } from '../../aws/read-secret.ts';
import { type ExitCode, getExitCode, Interrupted } from '../../cli/exit-codes.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { LockPolicy } from '../../core/object-lock.ts';
import type { Clock, Encryption } from '../../core/ports.ts';
import { assertBackupAllowed, buildBackupGuard } from '../../core/restore/backup-guard.ts';
import { DumpOrder, DumpOrderUnusable, ORDER_VARIABLE } from '../../core/sets/dump-task.ts';
import { LEASE_SECONDS, StaleFence } from '../../core/sets/slot.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import { describeSource } from '../../io/postgres/connection.ts';
import { getProtocol } from '../../protocols/step-protocols.ts';
import { getRunPrefix } from '../../vault/layout.ts';
import { assertHeld, type LeasePorts } from '../../vault/leases.ts';
import { readRestoreLog } from '../../vault/sets/backup-guard.ts';
import { putResult, writeHeartbeat } from '../../vault/sets/dump-records.ts';
import { takeDatabase } from './capture/database-capture.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The process, as the task uses it. */
export interface TaskWorld {
  readonly env: Environment;
  readonly clock: Clock;
  /** Aborts with `Interrupted` when the task must end. */
  readonly signal: AbortSignal;
  /** Writes a line to the log. Never a secret. */
  log(line: Readonly<Record<string, unknown>>): void;
}

interface Task extends LeasePorts {
  readonly order: DumpOrder;
  readonly encryption: Encryption;
  readonly env: Environment;
}

/** Variables that `pg_dump` must not inherit. */
const OURS = /^(AWS_|ECS_|LEDGERHOLD_|VAULT_|ENVELOPE_)/;

/** Takes the dump that the environment describes, and writes the result into the vault. Never rejects. */
export async function runDumpTask({ env, clock, signal, log }: TaskWorld): Promise<ExitCode> {
  try {
    const task = taskOf(env, clock);
    const { node, slot, fence, component } = task.order;
    log({ event: 'started', node, slot, fence, component });
    await take(task, signal);
    log({ event: 'captured', node, slot, fence, component });
    return 0;
  } catch (error) {
    log({ event: 'failed', ...shownError(error) });
    return getExitCode(error);
  }
}

async function take(task: Task, signal: AbortSignal): Promise<void> {
  const { order, vault, clock } = task;
  await assertHeld(task, order);
  await writeHeartbeat(vault, order, 1, clock.now(), 0);
  try {
    const captured = await whileAlive(task, signal, (watch) => dump(task, watch));
    // Checked again at the end: the result of an old attempt is not used.
    await assertHeld(task, order);
    await putResult(vault, order, { status: 'captured', captured });
  } catch (error) {
    if (!(error instanceof StaleFence)) await putResult(vault, order, { status: 'failed', ...shownError(error) });
    throw error;
  }
}

async function dump(task: Task, { signal, progress }: Parameters<typeof takeDatabase>[3]) {
  const { node, slot, fence, component, protocol, source } = task.order;
  const { urlSecretArn, participant, bytesPerSecond } = source;
  const url = urlSecretArn === undefined ? (source.url ?? '') : await readSecretValue(urlSecretArn);
  // Only the task knows where a secret leads.
  const findAddress = (name: string) => (name === component ? describeSource({ url }) : undefined);
  // The task may not read manifests, and these matter only for RDS.
  assertBackupAllowed(node, buildBackupGuard(await readRestoreLog(task.vault, node)), findAddress);
  const database = { source: { url }, protocol: getProtocol(protocol), registered: participant, bytesPerSecond };
  const order = { ...task.order, prefix: getRunPrefix(node, slot, fence) };
  return takeDatabase(database, order, task, { signal, progress });
}

/** Does the work with a heartbeat. Aborts it on a signal, or if another attempt has the slot. */
async function whileAlive<T>(
  task: Task,
  asked: AbortSignal,
  work: (watch: Parameters<typeof takeDatabase>[3]) => Promise<T>,
): Promise<T> {
  const lost = new AbortController();
  const over = new AbortController();
  const signal = AbortSignal.any([asked, lost.signal]);
  let bytes = 0;
  const beating = keepBeating(task, over.signal, () => bytes).catch((error: unknown) => lost.abort(error));
  const progress = (now: { readonly bytes: number }) => {
    bytes = now.bytes;
  };
  try {
    return await work({ signal, progress });
  } catch (error) {
    // After an abort, any error is its consequence.
    signal.throwIfAborted();
    throw error;
  } finally {
    over.abort();
    await beating;
  }
}

/** Runs until `over`. Rejects with `StaleFence`, or if the vault does not answer for as long as a lease is valid. */
async function keepBeating(task: Task, over: AbortSignal, bytes: () => number): Promise<void> {
  const { order, vault, clock } = task;
  let heardAt = clock.now().getTime();
  for (let n = 2; ; ) {
    await setTimeout(order.heartbeatSeconds * 1000, undefined, { signal: over }).catch(() => {});
    if (over.aborted) return;
    try {
      await assertHeld(task, order);
      await writeHeartbeat(vault, order, n, clock.now(), bytes());
      heardAt = clock.now().getTime();
      n += 1;
    } catch (error) {
      // Until then no other attempt can take the slot over.
      const away = clock.now().getTime() - heardAt;
      if (!(error instanceof VaultUnavailable) || away > LEASE_SECONDS * 1000) throw error;
    }
  }
}

function taskOf(env: Environment, clock: Clock): Task {
  const variable = (name: string): string => {
    const value = env[name];
    if (value !== undefined && value !== '') return value;
    throw unusable(`the environment lacks ${name}`);
  };
  const order = orderIn(variable(ORDER_VARIABLE));
  const vault: Vault = openS3Vault({
    bucket: variable('VAULT_BUCKET'),
    prefix: variable('VAULT_PREFIX'),
    account: variable('VAULT_ACCOUNT'),
    lock: lockIn(variable('VAULT_LOCK')),
  });
  const encryption = openKmsEncryption(variable('ENVELOPE_KEY'));
  const inherited = Object.fromEntries(Object.entries(env).filter(([name]) => !OURS.test(name)));
  return { order, vault, encryption, clock, env: inherited, holderGone: () => false };
}

function lockIn(text: string): LockPolicy {
  try {
    return LockPolicy.parse(JSON.parse(text));
  } catch (cause) {
    throw unusable('VAULT_LOCK is not valid in this version', { cause });
  }
}

function orderIn(text: string): DumpOrder {
  try {
    return DumpOrder.parse(JSON.parse(text));
  } catch (cause) {
    throw unusable(`${ORDER_VARIABLE} does not describe a dump`, { cause });
  }
}

const unusable = (why: string, options?: ErrorOptions): DumpOrderUnusable =>
  new DumpOrderUnusable(
    `this task cannot work: ${why}`,
    'Deploy the stack again, and let the backup workflow start the task.',
    options,
  );

/** Keeps only the name of an unknown error: its text may contain secrets. */
function shownError(error: unknown): { readonly name: string; readonly message: string; readonly remedy: string } {
  if (error instanceof Interrupted) {
    const remedy = 'Find out in the ECS console who stopped the task. Then run the backup again.';
    return { name: error.name, message: `the task was ${error.message}`, remedy };
  }
  if (error instanceof LedgerholdError) return { name: error.name, message: error.message, remedy: error.remedy };
  const name = error instanceof Error ? error.name : 'unknown';
  return { name: 'Unexpected', message: `an error of class ${name}, a bug of ours`, remedy: 'Report it.' };
}
