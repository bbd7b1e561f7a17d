import type { Assessment } from '#core/checks/findings.ts';
import { settlesWithin } from '#io/async/time-limit.ts';
import { CopyDamaged, CopyRefused } from '#vault/copies/copy-vault.ts';
import { pingIfAllIsWell, refreshAlarms } from '../alarms/monitor.ts';
import type { ServedNode } from '../slots/node-schedule.ts';
import {
  getSlotRun,
  isSealedWithMoreToExport,
  type ServedSlot,
  type SlotResult,
  type SlotSteps,
  updateSecondVault,
} from '../slots/slot-work.ts';
import { createRunQueue } from '../slots/turns.ts';
import { CHECK_SECONDS } from './monitor-loop.ts';
import { runNewestDueSlot } from './node-loop.ts';
import type { ServePorts } from './ports.ts';
import { type StartupCheck, startStartupCheck } from './startup-check.ts';

/** Seconds between the deliveries of `serve --once` while runs are still under way. */
const EARLY_DELIVERY_SECONDS = 300;

/**
 * Does the due work of each node once, with checks before, beside and after it. A long chain gets run after run until it is exported. Resolves in the order of the
 * nodes; rejects when `signal` aborts.
 */
export async function runSchedulerOnce(
  nodes: readonly ServedNode[],
  ports: ServePorts,
  signal: AbortSignal,
): Promise<{ readonly slots: readonly ServedSlot[]; readonly assessment: Assessment }> {
  let startupCheck: StartupCheck | undefined;
  // If no backup is due, the check after the work is the only one.
  const backup: SlotSteps['backup'] = async (...args) => {
    startupCheck ??= startStartupCheck(ports, signal);
    await startupCheck.ready;
    return ports.steps.backup(...args);
  };
  const check = async () => {
    await startupCheck?.ended;
    return refreshAlarms(ports, signal);
  };
  const work = runDueWork(nodes, { ...ports, steps: { ...ports.steps, backup } }, signal);
  try {
    while (!(await settlesWithin(ports.checkSeconds ?? CHECK_SECONDS, work, ports.pause))) await check();
    const slots = await work;
    const assessment = await check();
    if (slots.some(({ end }) => end.state !== 'running')) await pingIfAllIsWell(assessment, ports, signal);
    return { slots, assessment };
  } finally {
    await Promise.allSettled([work, startupCheck?.ended]);
    await ports.alarms.flush(signal);
    signal.throwIfAborted();
  }
}

async function runDueWork(nodes: readonly ServedNode[], ports: ServePorts, signal: AbortSignal): Promise<ServedSlot[]> {
  const queue = createRunQueue(nodes, ports.clock, ports.pause);
  const slots: ServedSlot[] = [];
  const runs = nodes.map((node) =>
    queue.runAfterReaders(node, signal, async () => void slots.push(...(await runUntilCaughtUp(node, ports, signal)))),
  );
  const listSealed = () => slots.filter(({ end }) => getSlotRun(end) !== undefined);
  const distribute = async () => {
    const [errors] = await Promise.all([updateSecondVault(listSealed(), ports, signal), ports.deliver?.(signal)]);
    return errors;
  };
  const ended = Promise.allSettled(runs);
  try {
    // The backups of the other nodes do not wait for a slow one.
    while (!(await settlesWithin(EARLY_DELIVERY_SECONDS, ended, ports.pause))) await distribute();
  } finally {
    await ended;
  }
  await Promise.all(runs);
  const copyErrors = new Map(await distribute());

  for (const { name } of nodes) {
    const hasNews = (await ports.gatherEvidence?.(name, signal)) === true;
    if (!hasNews || !isDamage(copyErrors.get(name))) continue;

    // The read-back may have repaired the damage that the copy has found.
    const own = listSealed().filter(({ node }) => node === name);
    copyErrors.set(name, (await updateSecondVault(own, ports, signal)).get(name));
  }

  await ports.retired?.copy(signal);
  await ports.audit?.(signal);
  // This repairs what the audit has found.
  await ports.retired?.readBack(signal);
  await ports.dryRuns?.(signal);

  return nodes
    .flatMap(({ name }) => slots.filter(({ node }) => node === name))
    .map((served) => ({ ...served, end: addErrorAfterRun(served.end, copyErrors.get(served.node)) }));
}

const isDamage = (error: unknown): boolean => error instanceof CopyDamaged || error instanceof CopyRefused;

function addErrorAfterRun(end: SlotResult, error: unknown): SlotResult {
  const run = getSlotRun(end);
  if (run === undefined || error === undefined) return end;
  return { state: 'failed', run, errors: [...(end.state === 'failed' ? end.errors : []), error] };
}

async function runUntilCaughtUp(node: ServedNode, ports: ServePorts, signal: AbortSignal) {
  const results: ServedSlot[] = [];
  for (;;) {
    const done = await runNewestDueSlot(node, ports, signal);
    if (done !== undefined) results.push(done);
    if (done === undefined || !isSealedWithMoreToExport(done.end)) return results;
  }
}
