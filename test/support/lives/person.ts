import type { HealthFinding } from '../../../src/core/findings.ts';
import { NetworkName, NodeName, Sha256, toInstant } from '../../../src/core/names.ts';
import { backUpNode } from '../../../src/features/backup/back-up-node.ts';
import { registerAndCheckMember } from '../../../src/features/members/add.ts';
import { deliverToMembers } from '../../../src/features/members/deliver.ts';
import { acceptRollback } from '../../../src/features/restore/accept-rollback.ts';
import { type CatchUpRequest, catchUpVault } from '../../../src/features/restore/catch-up.ts';
import { runDrill } from '../../../src/features/restore/drill/run-drill.ts';
import { pruneBackups } from '../../../src/features/serve/prune.ts';
import { openSigner } from '../../../src/features/shared/config.ts';
import type { Context } from '../../../src/features/shared/context.ts';
import { verifyBackups } from '../../../src/features/verify/verify-backups.ts';
import { sha256 } from '../../../src/io/digest.ts';
import { getRestoreKey } from '../../../src/vault/layout.ts';
import { appendRestoreEntry } from '../../../src/vault/restores.ts';
import { describeFailure, hasSucceeded, runCommand } from './commands.ts';
import { getComponent, NETWORK } from './config.ts';
import { chooseBackupToRestore, watchGoodCopies } from './oracles.ts';
import { Store } from './store.ts';
import { type Backup, type Events, isPrefix, MINUTE, SEQUENCER, VALIDATOR, type World } from './world.ts';

/** Runs a command that may write, and judges what it did to the copies. */
export async function runWatched<T>(
  world: World,
  name: string,
  useCase: (ctx: Context) => Promise<T>,
  killAfterChanges?: number,
): Promise<T | undefined> {
  world.trueTime += MINUTE;
  world.tell(name);
  const line = world.story.length - 1;
  const known = new Set(world.backups.values());
  const judge = watchGoodCopies(world, { isCatchUp: name === 'catch-up' });
  const result = await runCommand(world, useCase, killAfterChanges);
  const sealed = [...world.backups.values()].filter((each) => !known.has(each)).map(({ id }) => `sealed ${id}`);
  const notes = [...sealed, ...(hasSucceeded(result) ? [] : [describeFailure(result)])];
  if (notes.length > 0) world.story[line] += `: ${notes.join(', ')}`;
  if (notes.includes('killed')) world.count('command: killed');
  judge();
  return hasSucceeded(result) ? result : undefined;
}

export const backUp = (world: World, node: string, killAfterChanges?: number) =>
  runWatched(world, `backup --node ${node}`, (ctx) => backUpNode(ctx, { node, reason: 'manual' }), killAfterChanges);

export async function catchUp(world: World, request: CatchUpRequest, killAfterChanges?: number) {
  const result = await runWatched(world, 'catch-up', (ctx) => catchUpVault(ctx, request), killAfterChanges);
  for (const error of result?.errors ?? []) world.story.push(`    ${describeFailure(error)}`);
  return result?.errors ?? [];
}

/** Restores a node from the backup that `restore plan` chooses. A sequencer takes its validator back with it. */
export async function restoreNode(world: World, node: string, named?: Backup): Promise<void> {
  const backup = named ?? (await chooseBackupToRestore(world, node));
  if (typeof backup === 'string' || !world.hasData(world.vault, backup)) return;
  if (node === VALIDATOR && !fitsSequencer(world, backup.capture?.events)) return;
  await applyRestore(world, backup);
  await repairFork(world);
}

const fitsSequencer = (world: World, events: Events = []): boolean => isPrefix(events, world.getEvents(SEQUENCER));

/** Takes a validator that has forked back to a backup that fits, as `restore plan --lost` does, or onboards it again. */
async function repairFork(world: World): Promise<void> {
  if (fitsSequencer(world, world.getEvents(VALIDATOR))) return;
  const fitting = world
    .listBackups(world.vault, VALIDATOR)
    .findLast((each) => world.hasData(world.vault, each) && fitsSequencer(world, each.capture?.events));
  if (fitting !== undefined) return applyRestore(world, fitting);
  world.tell('validator is onboarded again');
  world.goneBack.delete(VALIDATOR);
  world.databases.set(VALIDATOR, world.getEvents(SEQUENCER));
}

async function applyRestore(world: World, from: Backup): Promise<void> {
  const { node, id, digest, capture } = from;
  world.count('restore: applied');
  world.databases.set(node, capture?.events ?? []);
  world.goneBack.delete(node);
  world.frozen.delete(node);
  const component = getComponent(node);
  const entry = await runWatched(world, `restore ${id}`, async (ctx) =>
    appendRestoreEntry(await ctx.openVault(), await openSigner(ctx), {
      network: NetworkName.parse(NETWORK),
      node: NodeName.parse(node),
      act: 'restored',
      plan: sha256(Buffer.from(String(world.trueTime))),
      set: id,
      manifest: Sha256.parse(digest),
      at: toInstant(ctx.clock.now()),
      user: ctx.actor,
      by: ctx.actor,
      databases: [{ component, database: 'ledger', keptAs: null }],
    }),
  );
  const record = entry && world.vault.get(getRestoreKey(node, entry.n));
  world.restores.push({ from, record, clockTime: world.clockTime });
}

function setClock(world: World): void {
  if (world.clockOffset !== 0) world.tell('the clock is set right');
  world.setClock(0);
}

function putBackDeletedFiles(world: World): void {
  world.tell('the deleted files are put back');
  for (const { store, key, entry } of world.deleted.splice(0))
    store.replace(key, { bytes: entry.bytes, modifiedAt: new Date(world.clockTime) });
}

function bringBackArchivedFiles({ vault }: World): void {
  for (const key of vault.listKeys('')) {
    const entry = vault.get(key);
    if (entry?.isArchived) vault.replace(key, { ...entry, isArchived: false });
  }
}

/** `verify --all` stops at an archived file, and says to bring it back. */
async function verifyAll(world: World): Promise<void> {
  const verify = () => runWatched(world, 'verify --all', (ctx) => verifyBackups(ctx, { sets: 'all', mode: 'bytes' }));
  if ((await verify()) !== undefined) return;
  bringBackArchivedFiles(world);
  await verify();
}

/** Tests the newest backup with the operator's key. If there is none, or it fails, corrects the config and backs up. */
export async function tryKey(world: World, node: string): Promise<void> {
  const test = (identity: string) =>
    runWatched(world, `restore test --node ${node}`, (ctx) => runDrill(ctx, { node, identity }));
  if (world.operatorKey !== undefined && (await test(world.operatorKey))?.result.outcome === 'passed') {
    // The interval of the scheduled tests counts from any test that has passed.
    world.brokenAt &&= world.latestClockTime;
    return;
  }
  world.operatorKey ??= world.makeKey();
  world.configKey = world.operatorKey;
  await backUp(world, node);
  await test(world.operatorKey);
}

function reconnectNodes(world: World): Promise<void> {
  world.still.clear();
  for (const node of world.goneBack.keys())
    if (![...world.held].some((each) => each.node === node)) world.goneBack.delete(node);
  return repairFork(world);
}

function mendDumps(world: World, node: string): Promise<void> {
  world.brokenAt = undefined;
  return tryKey(world, node);
}

/** Registers a member with a new, empty folder. */
export async function registerMember(world: World, member: string): Promise<void> {
  const folder = `/members/${member}-${world.trueTime}`;
  const store = new Store(`file://${folder}/ledgerhold/${NETWORK}/${member}`);
  const state = { store, isAway: false, hasLeft: false };
  world.members.set(member, state);
  world.folders.set(folder, state);
  await runWatched(world, `members add ${member}`, (ctx) =>
    registerAndCheckMember(ctx, { member, folder, deliver: true }),
  );
}

async function catchUpAndFollowRefusals(world: World): Promise<void> {
  for (const { message, remedy } of await catchUp(world, {})) {
    const [member] = [...world.members].find(([, { store }]) => message.startsWith(`${store.url} `)) ?? [];
    if (remedy.includes('empty location') && member !== undefined) await registerMember(world, member);
    else if (world.deleted.length > 0) putBackDeletedFiles(world);
    else if (remedy.includes('--skip-damaged')) await catchUp(world, { skipDamaged: true });
  }
}

/** What the operator does on reading these words in a remedy, most urgent first. The operator knows nothing else. */
const ACTIONS: readonly [RegExp, (world: World, match: readonly string[]) => unknown][] = [
  [/put back|another copy|original file|repair/i, putBackDeletedFiles],
  [/restore-object/, bringBackArchivedFiles],
  [/ledgerhold catch-up/, catchUpAndFollowRefusals],
  [/--set (\w+\/\d+).*accept-rollback/, (world, [, id = '']) => endRollback(world, id)],
  [/clock is right/, setClock],
  [/node runs and is connected/, reconnectNodes],
  [/restore plan --lost/, repairFork],
  [/verify --all/, verifyAll],
  [/doctor --node (\w+) --identity/, (world, [, node = '']) => tryKey(world, node)],
  [/Mend the cause.*restore test --node (\w+)/, (world, [, node = '']) => mendDumps(world, node)],
  [/prune --damaged/, giveUpDamagedBackups],
  [/backup --node (\w+)/, (world, [, node = '']) => backUp(world, node)],
  [
    /deliver --member ([\w-]+)/,
    (world, [, member = '']) =>
      runWatched(world, `deliver --member ${member}`, (ctx) => deliverToMembers(ctx, { member })),
  ],
];

function giveUpDamagedBackups(world: World): Promise<unknown> {
  return runWatched(world, 'prune --damaged', (ctx) => pruneBackups(ctx, { damaged: true }));
}

/** Restores the kept backup, or decides that the older state is intended. */
async function endRollback(world: World, keptId: string): Promise<void> {
  const [node = ''] = keptId.split('/');
  const kept = world.listBackups(world.vault, node).find(({ id }) => id === keptId);
  if (kept !== undefined && world.random.chance(0.5)) await restoreNode(world, node, kept);
  world.goneBack.delete(node);
  await repairFork(world);
  for (const backup of world.held) if (backup.node === node) world.held.delete(backup);
  await runWatched(world, `accept-rollback --node ${node}`, (ctx) => acceptRollback(ctx, { node }));
}

/** Does what the remedies say, each once. */
export async function followRemedies(world: World, problems: readonly Pick<HealthFinding, 'remedy'>[]): Promise<void> {
  for (const [words, act] of ACTIONS) {
    const matches = problems
      .flatMap(({ remedy = '' }) => [words.exec(remedy) ?? []])
      .filter(({ length }) => length > 0);
    for (const match of new Map(matches.map((each) => [each[1], each])).values()) {
      world.count('remedy: followed');
      await act(world, match);
    }
  }
}
