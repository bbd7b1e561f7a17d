import type { HealthFinding } from '#core/checks/findings.ts';
import { NetworkName, NodeName, Sha256, toInstant } from '#core/names.ts';
import { backUpNode } from '#features/backup/back-up-node.ts';
import { addCheckedMember } from '#features/members/add.ts';
import { runDelivery } from '#features/members/deliver.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { acceptVaultLoss } from '#features/restore/apply/accept-loss.ts';
import { type CatchUpRequest, catchUpVault } from '#features/restore/apply/catch-up.ts';
import { runDrill } from '#features/restore/drill/run-drill.ts';
import { acceptRollback } from '#features/restore/records/accept-rollback.ts';
import { openSigner } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { verifyBackups } from '#features/verify/verify-backups.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getRestoreKey } from '#vault/layout/layout.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { describeFailure, hasSucceeded, runCommand } from './commands.ts';
import { getComponent, INTERVAL, NETWORK } from './config.ts';
import { chooseBackupToRestore, watchGoodCopies } from './oracles.ts';
import { type Backup, type Events, isPrefix, MINUTE, SEQUENCER, type Simulation, VALIDATOR } from './simulation.ts';
import { Store } from './store.ts';

/** Runs a command that may write, and judges what it did to the copies. */
export async function runCheckedCommand<T>(
  sim: Simulation,
  name: string,
  useCase: (ctx: Context) => Promise<T>,
  killAfterChanges?: number,
): Promise<T | undefined> {
  sim.trueTime += MINUTE;
  sim.log(name);
  const line = sim.logLines.length - 1;
  const known = new Set(sim.backups.values());
  const assertCopiesIntact = watchGoodCopies(sim, { isCatchUp: name === 'catch-up' });
  const result = await runCommand(sim, useCase, killAfterChanges);
  const created = [...sim.backups.values()].filter((each) => !known.has(each)).map(({ id }) => `created ${id}`);
  const notes = [...created, ...(hasSucceeded(result) ? [] : [describeFailure(result)])];
  if (notes.length > 0) sim.logLines[line] += `: ${notes.join(', ')}`;
  if (notes.includes('killed')) sim.count('command: killed');
  assertCopiesIntact();
  return hasSucceeded(result) ? result : undefined;
}

export function backUp(sim: Simulation, node: string, killAfterChanges?: number) {
  // From docs/one-machine/watch.md: this one counts as the scheduled run.
  if ((sim.clockTime + MINUTE) % INTERVAL < 1000) sim.schedulerSeenAt = sim.latestClockTime + MINUTE;
  return runCheckedCommand(
    sim,
    `backup --node ${node}`,
    (ctx) => backUpNode(ctx, { node, reason: 'manual' }),
    killAfterChanges,
  );
}

export async function catchUp(sim: Simulation, request: CatchUpRequest, killAfterChanges?: number) {
  const result = await runCheckedCommand(sim, 'catch-up', (ctx) => catchUpVault(ctx, request), killAfterChanges);
  for (const error of result?.errors ?? []) sim.logLines.push(`    ${describeFailure(error)}`);
  return result?.errors ?? [];
}

/** Restores a node from the backup that `restore plan` chooses. A sequencer takes its validator back with it. */
export async function restoreNode(sim: Simulation, node: string, named?: Backup): Promise<void> {
  const backup = named ?? (await chooseBackupToRestore(sim, node));
  if (typeof backup === 'string' || !sim.hasData(sim.vault, backup)) return;
  if (node === VALIDATOR && !fitsSequencer(sim, backup.capture?.events)) return;
  await applyRestore(sim, backup);
  await repairFork(sim);
}

const fitsSequencer = (sim: Simulation, events: Events = []): boolean => isPrefix(events, sim.getEvents(SEQUENCER));

/** Takes a validator that has forked back to a backup that fits, as `restore plan --lost` does, or onboards it again. */
async function repairFork(sim: Simulation): Promise<void> {
  if (fitsSequencer(sim, sim.getEvents(VALIDATOR))) return;
  const fitting = sim
    .listBackups(sim.vault, VALIDATOR)
    .findLast((each) => sim.hasData(sim.vault, each) && fitsSequencer(sim, each.capture?.events));
  if (fitting !== undefined) return applyRestore(sim, fitting);
  sim.log('validator is onboarded again');
  sim.rolledBack.delete(VALIDATOR);
  sim.databases.set(VALIDATOR, sim.getEvents(SEQUENCER));
}

async function applyRestore(sim: Simulation, from: Backup): Promise<void> {
  const { node, id, digest, capture } = from;
  sim.count('restore: applied');
  sim.databases.set(node, capture?.events ?? []);
  sim.rolledBack.delete(node);
  sim.frozen.delete(node);
  const component = getComponent(node);
  const entry = await runCheckedCommand(sim, `restore ${id}`, async (ctx) =>
    appendRestoreEntry(await ctx.openVault(), await openSigner(ctx), {
      network: NetworkName.parse(NETWORK),
      node: NodeName.parse(node),
      act: 'restored',
      plan: sha256(Buffer.from(String(sim.trueTime))),
      set: id,
      manifest: Sha256.parse(digest),
      at: toInstant(ctx.clock.now()),
      user: ctx.actor,
      by: ctx.actor,
      databases: [{ component, database: 'ledger', keptAs: null }],
    }),
  );
  const record = entry && sim.vault.get(getRestoreKey(node, entry.n));
  sim.restores.push({ from, record, clockTime: sim.clockTime });
}

function setClock(sim: Simulation): void {
  if (sim.clockOffset !== 0) sim.log('the clock is set right');
  sim.setClock(0);
}

function putBackDeletedFiles(sim: Simulation): void {
  sim.log('the deleted files are put back');
  for (const { store, key, entry } of sim.deleted.splice(0))
    store.replace(key, { bytes: entry.bytes, modifiedAt: new Date(sim.clockTime) });
}

function bringBackArchivedFiles({ vault }: Simulation): void {
  for (const key of vault.listKeys('')) {
    const entry = vault.get(key);
    if (entry?.isArchived) vault.replace(key, { ...entry, isArchived: false });
  }
}

/** `verify --all` does not check a cold file, so the operator thaws it. */
async function verifyAll(sim: Simulation): Promise<void> {
  const verify = () =>
    runCheckedCommand(sim, 'verify --all', (ctx) => verifyBackups(ctx, { sets: 'all', mode: 'bytes' }));
  const hasColdFile = sim.vault.listKeys('').some((key) => sim.vault.get(key)?.isArchived);
  if ((await verify()) !== undefined && !hasColdFile) return;
  bringBackArchivedFiles(sim);
  await verify();
}

/** Tests the newest backup with the operator's key. If there is none, or it fails, corrects the config and backs up. */
export async function tryKey(sim: Simulation, node: string): Promise<void> {
  const test = (identity: string) =>
    runCheckedCommand(sim, `restore test --node ${node}`, (ctx) => runDrill(ctx, { node, identity }));
  if (sim.operatorKey !== undefined && (await test(sim.operatorKey))?.result.outcome === 'passed') {
    // The interval of the scheduled tests counts from any test that has passed.
    sim.dumpsBrokenAt &&= sim.latestClockTime;
    return;
  }
  sim.operatorKey ??= sim.makeKey();
  sim.configKey = sim.operatorKey;
  await backUp(sim, node);
  await test(sim.operatorKey);
}

function reconnectNodes(sim: Simulation): Promise<void> {
  sim.idle.clear();
  for (const node of sim.rolledBack.keys())
    if (![...sim.rollbackHolds].some((each) => each.node === node)) sim.rolledBack.delete(node);
  return repairFork(sim);
}

function fixDumps(sim: Simulation, node: string): Promise<void> {
  sim.dumpsBrokenAt = undefined;
  return tryKey(sim, node);
}

/** Registers a member with a new, empty folder. */
export async function registerMember(sim: Simulation, member: string): Promise<void> {
  const folder = `/members/${member}-${sim.trueTime}`;
  const store = new Store(`file://${folder}/ledgerhold/${NETWORK}/${member}`);
  const state = { store, isAway: false, hasLeft: false };
  sim.members.set(member, state);
  sim.folders.set(folder, state);
  await runCheckedCommand(sim, `members add ${member}`, (ctx) =>
    addCheckedMember(ctx, { member, folder, deliver: true }),
  );
}

async function catchUpAndFollowRefusals(sim: Simulation): Promise<void> {
  for (const { message, remedy } of await catchUp(sim, {})) {
    const [member] = [...sim.members].find(([, { store }]) => message.startsWith(`${store.url} `)) ?? [];
    if (remedy.includes('empty location') && member !== undefined) await registerMember(sim, member);
    else if (sim.deleted.length > 0) putBackDeletedFiles(sim);
    else if (remedy.includes('--skip-damaged')) await catchUp(sim, { skipDamaged: true });
  }
}

/** What the operator does on reading these words in a remedy, most urgent first. The operator knows nothing else. */
const ACTIONS: readonly [RegExp, (sim: Simulation, match: readonly string[]) => unknown][] = [
  [/put back|another copy|original file|repair/i, putBackDeletedFiles],
  [/restore-object|thaws it/, bringBackArchivedFiles],
  [/ledgerhold catch-up/, catchUpAndFollowRefusals],
  [/--accept-loss/, (sim) => runCheckedCommand(sim, 'catch-up --accept-loss', (ctx) => acceptVaultLoss(ctx, {}))],
  [/--set (\w+\/\d+).*accept-rollback/, (sim, [, id = '']) => endRollback(sim, id)],
  [/clock is right/, setClock],
  [/node runs and is connected/, reconnectNodes],
  [/restore plan --lost/, repairFork],
  [/verify --all/, verifyAll],
  [/doctor --node (\w+) --identity/, (sim, [, node = '']) => tryKey(sim, node)],
  [/Fix the cause.*restore test --node (\w+)/, (sim, [, node = '']) => fixDumps(sim, node)],
  [/prune --damaged/, giveUpDamagedBackups],
  [/backup --node (\w+)/, (sim, [, node = '']) => backUp(sim, node)],
  [
    /deliver --member ([\w-]+)/,
    (sim, [, member = '']) =>
      runCheckedCommand(sim, `deliver --member ${member}`, (ctx) => runDelivery(ctx, { member })),
  ],
];

function giveUpDamagedBackups(sim: Simulation): Promise<unknown> {
  return runCheckedCommand(sim, 'prune --damaged', (ctx) => pruneBackups(ctx, { damaged: true }));
}

/** Restores the kept backup, or decides that the older state is intended. */
async function endRollback(sim: Simulation, keptId: string): Promise<void> {
  const [node = ''] = keptId.split('/');
  const kept = sim.listBackups(sim.vault, node).find(({ id }) => id === keptId);
  if (kept !== undefined && sim.random.chance(0.5)) await restoreNode(sim, node, kept);
  sim.rolledBack.delete(node);
  await repairFork(sim);
  for (const backup of sim.rollbackHolds) if (backup.node === node) sim.rollbackHolds.delete(backup);
  await runCheckedCommand(sim, `accept-rollback --node ${node}`, (ctx) => acceptRollback(ctx, { node }));
}

/** Does what the remedies say, each once. */
export async function followRemedies(
  sim: Simulation,
  problems: readonly Pick<HealthFinding, 'remedy'>[],
): Promise<void> {
  for (const [words, act] of ACTIONS) {
    const matches = problems
      .flatMap(({ remedy = '' }) => [words.exec(remedy) ?? []])
      .filter(({ length }) => length > 0);
    for (const match of new Map(matches.map((each) => [each[1], each])).values()) {
      sim.count('remedy: followed');
      await act(sim, match);
    }
  }
}
