/** The scheduler and the operator of `InventorySimulation`. */

import { LedgerholdError } from '#core/errors.ts';
import { createSchedule } from '#core/time/schedule.ts';
import { backUpNode } from '#features/backup/back-up-node.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { acceptVaultLoss } from '#features/restore/apply/accept-loss.ts';
import { catchUpVault } from '#features/restore/apply/catch-up.ts';
import { runDrill } from '#features/restore/drill/run-drill.ts';
import { serveOnce, serveUntilAborted } from '#features/serve/serve.ts';
import type { Context } from '#features/shared/context.ts';
import { verifyBackups } from '#features/verify/verify-backups.ts';
import { createSimulatedContext, describeFailure, hasSucceeded, runCommand } from './commands.ts';
import { AUDIT_BOUND, type InventorySimulation, WEEK } from './inventory.ts';
import { watchDeletions } from './inventory-deletions.ts';
import { checkPrunePreview } from './inventory-readers.ts';
import { switchToProcess } from './ports.ts';
import { Process } from './process.ts';
import { HOUR, MINUTE, type Simulation } from './simulation.ts';

export const QUIET = 'ordinary operation raises no alarm';
export const NOTIFIES = 'a loss reaches a receiver in time';
export const REMEDY = 'each remedy ends its alarm';
export const PREVIEW = 'a preview is the real decision';

type Sim = InventorySimulation;

/** Runs a command that may write, and judges what it has deleted. Undefined if it fails. */
export async function run<T>(sim: Sim, name: string, useCase: (ctx: Context) => Promise<T>): Promise<T | undefined> {
  sim.trueTime += MINUTE;
  if (name !== 'serve' || sim.isVerbose) sim.log(name);
  const assertWantsKept = watchDeletions(sim);
  const result = await runCommand(sim, useCase);
  if (!hasSucceeded(result)) sim.log(`    ${name} fails: ${describeFailure(result)}`);
  assertWantsKept();
  return hasSucceeded(result) ? result : undefined;
}

export async function serve(sim: Sim): Promise<void> {
  const { errors = [], assessment } = (await run(sim, 'serve', serveOnce)) ?? {};
  for (const error of errors) if (!(error instanceof LedgerholdError)) throw error;
  const problems = [...(assessment?.findings.filter(({ alarm }) => alarm) ?? []), ...(errors as LedgerholdError[])];
  sim.advice = problems.map(({ message, remedy }) => `${message}. ${remedy}`).join(' | ');
}

export const getNextSlot = (sim: Sim): number =>
  createSchedule(WEEK / 1000, 'UTC')
    .next(new Date(sim.trueTime))
    .getTime();

/** Lets time pass, and then runs `serve --once`. Of the runs of a cron job in between, it plays those that back up. */
export async function pass(sim: Sim, ms: number): Promise<void> {
  const end = sim.trueTime + ms;
  while (sim.trueTime < end) {
    sim.trueTime = Math.min(end, getNextSlot(sim));
    await serve(sim);
  }
}

export async function passWeeks(sim: Sim, count: number): Promise<void> {
  for (let week = 0; week < count; week++) await pass(sim, getNextSlot(sim) - sim.trueTime);
}

/** Fails unless the receiver learns of a loss within the bound, or the scheduler repairs it by itself. */
export async function expectCall(sim: Sim, isRepaired: () => boolean, bound = AUDIT_BOUND): Promise<void> {
  const end = sim.trueTime + bound;
  const isDone = () => sim.calls.length > 0 || isRepaired();
  await pass(sim, HOUR);
  // The last runs are close together, because an alarm may wait for a second check.
  for (const before of [bound - 24 * HOUR, 2 * HOUR, HOUR, 2 * MINUTE])
    if (!isDone()) await pass(sim, end - before - sim.trueTime);
  if (!isDone()) sim.fail(NOTIFIES, `nobody was called within ${bound / HOUR} hours`);
  sim.count(sim.calls.length > 0 ? 'loss: reported' : 'loss: repaired by the scheduler');
}

/** Likewise under a `serve` that keeps running, and has done its work before the loss. */
export async function expectCallFromService(sim: Sim, causeLoss: (sim: Sim) => void): Promise<void> {
  const machine = new Process<Simulation>(sim);
  switchToProcess(machine);
  const controller = new AbortController();
  const ended = Promise.allSettled([serveUntilAborted(createSimulatedContext(sim, machine, controller.signal))]);
  await machine.pass(HOUR / 2);
  causeLoss(sim);
  for (let ms = 0; ms < AUDIT_BOUND && sim.calls.length === 0; ms += HOUR) await machine.pass(HOUR);
  controller.abort(new Error('SIGTERM'));
  await machine.drive(ended);
  if (sim.calls.length === 0) sim.fail(NOTIFIES, `serve called nobody within ${AUDIT_BOUND / HOUR} hours`);
  await serve(sim);
}

function giveUpHarmed(sim: Sim): void {
  for (const backup of sim.harmed) sim.givenUp.add(backup);
}

function acceptLoss(sim: Sim): Promise<unknown> {
  giveUpHarmed(sim);
  return run(sim, 'catch-up --accept-loss', (ctx) => acceptVaultLoss(ctx, {}));
}

/** Runs `prune` after its preview, and compares the two. */
export async function prune(sim: Sim, damaged = false): Promise<void> {
  const previewed = await checkPrunePreview(sim, damaged);
  if (damaged) giveUpHarmed(sim);
  const result = await run(sim, damaged ? 'prune --damaged' : 'prune', (ctx) => pruneBackups(ctx, { damaged }));
  const expired = result?.nodes[0]?.expired ?? [];
  // With `--damaged`, the real command first puts back what the second vault has.
  if (!damaged && String(previewed ?? []) !== String(expired))
    sim.fail(PREVIEW, `prune removes [${expired.join(', ')}], and its preview [${previewed?.join(', ')}]`);
}

export async function catchUp(sim: Sim, from?: string, skipDamaged = false): Promise<void> {
  const request = { skipDamaged, ...(from !== undefined && { from: [from] }) };
  const result = await run(sim, `catch-up ${from ?? ''}`, (ctx) => catchUpVault(ctx, request));
  const errors = result?.errors ?? [];
  for (const error of errors) sim.log(`    ${describeFailure(error)}`);

  // The operator follows this advice only for a file that they have given up.
  const givenUpKeys = [...sim.givenUp].flatMap(({ parts }) => parts.map(({ key }) => key));
  const maySkip = errors.some(
    ({ message, remedy }) => remedy.includes('--skip-damaged') && givenUpKeys.some((key) => message.includes(key)),
  );
  if (maySkip && !skipDamaged) await catchUp(sim, from, true);
}

export const backUp = (sim: Sim) => run(sim, 'backup', (ctx) => backUpNode(ctx, { reason: 'manual' }));

export const testKey = (sim: Sim, identity = sim.configKey) =>
  run(sim, 'restore test', (ctx) => runDrill(ctx, { node: sim.node, identity }));

/** Copies each harmed file that the other vault has whole. */
async function putBackFiles(sim: Sim): Promise<void> {
  const kept = [...sim.harmed].filter((each) => !sim.isExpired(each) && !sim.forgotten.has(each));
  for (const { key, bytes } of kept.flatMap(({ parts, manifest }) => [...parts, manifest])) {
    const lacking = sim.stores.filter((store) => Buffer.compare(store.get(key)?.bytes ?? Buffer.of(), bytes) !== 0);
    if (lacking.length !== 1) continue;
    lacking[0]?.replace(key, { bytes, modifiedAt: new Date(sim.trueTime) });
    sim.log(`${key} is put back`);
  }
}

export const verifyAll = (sim: Sim) =>
  run(sim, 'verify --all', (ctx) => verifyBackups(ctx, { sets: 'all', mode: 'bytes' }));

/** A file is changed if it is there, but with other bytes. */
async function removeChangedCopies(sim: Sim): Promise<void> {
  for (const { key, bytes } of sim.listOwn().flatMap(({ parts, manifest }) => [...parts, manifest]))
    if (Buffer.compare(sim.second.get(key)?.bytes ?? bytes, bytes) !== 0 && sim.second.delete(key))
      sim.log(`${key} is removed from the second vault`);
}

type Action = readonly [words: RegExp, act: (sim: Sim, argument?: string) => Promise<unknown>];

/** What the operator does on reading these words in a remedy. */
const REPAIRS: readonly Action[] = [
  [/remove the changed files/, removeChangedCopies],
  [/ledgerhold catch-up(?: --from '?([^'`]+)'?)?`/, catchUp],
  [/repair what it names|put back what it names|Put the file back|put them back/, putBackFiles],
  [/--identity FILE/, testKey],
  [/verify --all/, verifyAll],
];

const ACCEPTANCES: readonly Action[] = [
  [/remove the changed files|first delete a changed file/, removeChangedCopies],
  [
    /--accept-gap ([\w/-]+)/,
    (sim, gap = '') => run(sim, `prune --accept-gap ${gap}`, (ctx) => pruneBackups(ctx, { acceptGap: [gap] })),
  ],
  [/--accept-loss/, acceptLoss],
  [/backup --node|a newer backup/, backUp],
  [/prune --damaged/, (sim) => prune(sim, true)],
  [/verify --all/, verifyAll],
];

const MAX_ROUNDS = 6;

/** Does what `serve` says until no alarm is left. Tries to repair and to give up in turn. */
export async function followRemedies(sim: Sim): Promise<void> {
  const repairs = sim.random.chance(0.5);
  for (let round = 0; sim.alarms.size > 0; round++) {
    const text = sim.advice;
    sim.log(`    the advice: ${text}`);
    if (round === MAX_ROUNDS) sim.fail(REMEDY, `${[...sim.alarms].join(', ')} stays`);
    for (const [words, act] of (round % 2 === 0) === repairs ? REPAIRS : ACCEPTANCES) {
      const match = words.exec(text);
      if (match !== null) await act(sim, match[1]);
    }
    await pass(sim, 2 * HOUR);
  }
}
