import type { Assessment, Recovery } from '../../../src/core/findings.ts';
import { readValidHistory } from '../../../src/features/restore/apply/chain/valid-history.ts';
import { chooseNodeSet } from '../../../src/features/restore/plan/node/choose.ts';
import type { Context } from '../../../src/features/shared/context.ts';
import { getChainFileKey, getTombstoneKey } from '../../../src/vault/layout.ts';
import { describeFailure, hasSucceeded, runCommand } from './commands.ts';
import { INTERVAL } from './config.ts';
import { judgeHiddenFaults } from './hidden-faults.ts';
import { TOY_CHAIN } from './ports.ts';
import type { Store } from './store.ts';
import { type Backup, CHAIN, DAY, isPrefix, MINUTE, SEQUENCER, VALIDATOR, type World } from './world.ts';

export const RESTORES = 'green means that a restore succeeds';
export const LOSS = 'a restore loses at most what is stated';
export const FINDS = 'a fault is not green';
export const GOOD_COPY = 'a good copy is never made bad';
export const SCHEDULE = 'backups go on by themselves';
export const HEALS = 'it becomes green, or names what to do';

/** From docs/checks.md. */
const CLOCK_TOLERANCE = 5 * MINUTE;
const MAX_QUIET = 2 * DAY;
const MAX_LOSS = 1.5 * INTERVAL;

/**
 * Checks a status against the ground truth. `restorable: yes` must be true even while something else needs attention.
 */
export async function judgeAnswer(world: World, { recovery, needsAttention }: Assessment): Promise<void> {
  world.count(needsAttention ? 'answer: attention' : 'answer: green');
  for (const node of world.setup.nodes) {
    const answer = recovery.find((each) => each.node === node);
    if (answer?.nextRunAt !== undefined && world.clockTime > world.schedulerSeenAt + INTERVAL + 20 * MINUTE)
      world.fail(FINDS, `a next run of ${node} is named, but the scheduler is dead`);
    if (answer?.restorable === 'yes') {
      const backup = judgeNamedBackup(world, answer);
      const hasHiddenFault = judgeHiddenFaults(world, answer, backup);
      if (!needsAttention && !hasHiddenFault) await judgeGreenNode(world, answer, backup);
    } else if (!needsAttention) world.fail(RESTORES, `green, but ${node} is not restorable`);
  }
  if (needsAttention) return;
  for (const held of world.held)
    if (isFallInVault(world, held)) world.fail(FINDS, `green, but ${held.node} has gone back behind ${held.id}`);
  for (const [name, copy] of listReachableCopies(world))
    if (world.setup.nodes.some((node) => world.isAhead(copy, node))) world.fail(FINDS, `green, but ${name} is ahead`);
}

function judgeNamedBackup(world: World, { node, backup: id, lossSeconds }: Recovery): Backup {
  const backup = world.listBackups(world.vault, node).find((each) => each.id === id);
  if (backup === undefined || !world.hasData(world.vault, backup))
    return world.fail(RESTORES, `${id} is called restorable, but its data is gone`);
  const least = Math.max(computeKnowableLoss(world, backup), computeStandstill(world, backup));
  if (lossSeconds !== undefined && lossSeconds * 1000 < least - 1000)
    world.fail(LOSS, `${id} is said to lose ${lossSeconds} s, but loses ${least / 1000} s`);
  return backup;
}

/**
 * The true data loss, with one exception: a timestamp from a clock that was ahead looks right once the current clock
 * has reached it. The status's own duration counts, because checks of a frozen node take seconds.
 */
function computeKnowableLoss(world: World, backup: Backup): number {
  const apparent = world
    .listAncestors(backup)
    .filter(({ clockTime }) => clockTime <= world.clockTime + CLOCK_TOLERANCE)
    .map(({ clockTime }) => world.clockTime - clockTime);
  return Math.min(world.trueTime - backup.trueTime, ...apparent) - (world.frozen.size > 0 ? MINUTE : 0);
}

/** The age of the newest event of a source that stood still. 0 if it did not, or if a clock was wrong. */
function computeStandstill(world: World, { capture }: Backup): number {
  if (capture === undefined || world.clockOffset !== 0 || capture.clockTime !== capture.trueTime) return 0;
  const newest = capture.events.at(-1) ?? capture.trueTime;
  return capture.trueTime - newest > MAX_QUIET ? world.trueTime - newest - MINUTE : 0;
}

async function judgeGreenNode(world: World, { node, lossSeconds }: Recovery, backup: Backup): Promise<void> {
  const limit = node === VALIDATOR && world.setup.nodes.includes(SEQUENCER) ? MAX_LOSS + INTERVAL : MAX_LOSS;
  if (lossSeconds === undefined || lossSeconds * 1000 > limit)
    world.fail(LOSS, `green, but ${node} is said to lose ${lossSeconds} s`);
  const newest = world.listBackups(world.vault, node).at(-1) ?? backup;
  if (newest.clockTime > world.clockTime + CLOCK_TOLERANCE)
    world.fail(FINDS, `green, but ${newest.id} is in the future`);
  const chosen = await chooseBackupToRestore(world, node);
  // `restore plan` goes on to compare its choice with the running sequencer, and refuses it if it is ahead.
  const isRefused = typeof chosen !== 'string' && node === VALIDATOR && getPosition(chosen) > getLivePosition(world);
  const restored = isRefused ? await chooseBackupToRestore(world, node, backup.id) : chosen;
  if (typeof restored === 'string') return world.fail(RESTORES, `green, but a restore of ${node} fails: ${restored}`);
  if (!world.hasData(world.vault, restored)) world.fail(RESTORES, `a restore takes ${restored.id}, whose data is gone`);
  if (restored.trueTime < backup.trueTime)
    world.fail(LOSS, `${backup.id} is named, but a restore takes ${restored.id}`);
  if (
    node === VALIDATOR &&
    isForkKnowable(world) &&
    !isPrefix(restored.capture?.events ?? [], world.getEvents(SEQUENCER))
  )
    world.fail(RESTORES, `green, but ${restored.id} has events that the sequencer lacks`);
  world.count('restore: tried');
}

/** Only the running sequencer, or the record of its restore, can show that it has lost events. */
const isForkKnowable = ({ frozen, restores, vault }: World): boolean =>
  !frozen.has(SEQUENCER) &&
  restores.every(
    ({ from, record }) =>
      from.node !== SEQUENCER || vault.listKeys('restores/').some((key) => vault.get(key) === record),
  );

/** The backup that `restore plan` chooses, or why it refuses. A chain's files must be the true blocks. */
export async function chooseBackupToRestore(world: World, node: string, set?: string): Promise<Backup | string> {
  const choose = async (ctx: Context) => {
    const vault = await ctx.openVault();
    if (node !== CHAIN)
      return (await chooseNodeSet(ctx, { node, ...(set && { set }) }, { vault, now: ctx.clock.now(), earlier: [] })).set
        .manifest.sha256;
    const { head, records } = await readValidHistory(node, { vault, publicKeys: await ctx.readTrustedKeys() });
    const files = records.flatMap(({ file }) => world.vault.get(getChainFileKey(node, file.name))?.bytes ?? []);
    const blocks = TOY_CHAIN.blocks.slice(0, (head.value.head?.number ?? -1) + 1);
    if (!Buffer.concat(files).equals(Buffer.concat(blocks))) world.fail(RESTORES, 'the files are not the chain');
    return head.sha256;
  };
  const digest = await runCommand(world, choose);
  return hasSucceeded(digest) ? (world.backups.get(digest) ?? 'an unknown backup') : describeFailure(digest);
}

const listCopies = ({ second, members }: World): [string, Store][] => [
  ['the second vault', second],
  ...[...members].map(([name, { store }]): [string, Store] => [name, store]),
];

/** The copies that the product can reach. A vault from before a member joined does not know that member. */
const listReachableCopies = (world: World): [string, Store][] =>
  listCopies(world).filter(([name]) => {
    const member = world.members.get(name);
    return member === undefined || (!member.isAway && !member.hasLeft && isDeliveredTo(world, name));
  });

/** Reads the newest version of a member in the vault's registry. */
export function readRegistration({ vault }: World, name: string) {
  const { bytes } = vault.get(vault.listKeys(`members/${name}/`).findLast((key) => key.endsWith('.json')) ?? '') ?? {};
  return bytes && (JSON.parse(Buffer.from(bytes).toString()) as { state: string; environmentBackupTarget: boolean });
}

const isDeliveredTo = (world: World, name: string): boolean =>
  readRegistration(world, name)?.environmentBackupTarget === true;

/** Whether the vault has a backup, and a later one with a lower position. */
function isFallInVault(world: World, before: Backup): boolean {
  const backups = world.listBackups(world.vault, before.node);
  return backups.includes(before) && backups.some((each) => each.seq > before.seq && isLower(each, before));
}

const getPosition = ({ capture }: Backup): number => capture?.events.at(-1) ?? 0;
const getLivePosition = (world: World): number => world.getEvents(SEQUENCER).at(-1) ?? 0;
const isLower = (backup: Backup, than: Backup): boolean => getPosition(backup) < getPosition(than);

/** Notes the good copies before a command, and returns the function that judges them after it. */
export function watchGoodCopies(world: World, { isCatchUp = false } = {}): () => void {
  const { vault, second, setup } = world;
  world.written = [];
  const listGood = (store: Store) =>
    setup.nodes.flatMap((node) =>
      world.listBackups(store, node).filter((each) => world.hasData(store, each) && !isRotten(store, each)),
    );
  const own = listGood(vault);
  const copied = listGood(second);
  const ahead = listCopies(world).flatMap(([name, copy]) =>
    setup.nodes.filter((node) => world.isAhead(copy, node)).map((node) => ({ name, copy, node })),
  );
  const known = new Set(world.backups.values());
  return () => {
    for (const { name, copy, node } of isCatchUp ? [] : ahead) {
      world.count('copy: ahead');
      const write = world.written.find(({ store, key }) => store === copy && key.split('/')[1] === node);
      if (write !== undefined) world.fail(GOOD_COPY, `${name} is ahead, but got ${write.key}`);
    }
    for (const [name, copy] of listCopies(world)) judgeLogs(world, name, copy);
    for (const name of world.members.keys())
      if (readRegistration(world, name)?.state === 'suspended') world.fail(GOOD_COPY, `${name} is blamed`);
    for (const backup of copied) {
      const hasExpired = [vault, second].some(
        (store) => world.hasManifest(store, backup) && store.has(getTombstoneKey(backup.node, backup.seq)),
      );
      if (!world.hasData(second, backup) && !(hasExpired && hasNewerData(world, backup)) && !isCatchUp)
        world.fail(GOOD_COPY, `the second vault has lost ${backup.id}`);
    }
    // The copy's history wins: it has replaced such a backup with a newer one.
    for (const backup of isCatchUp ? world.held : [])
      if (world.hasManifest(second, backup) && second.has(getTombstoneKey(backup.node, backup.seq)))
        world.held.delete(backup);
    noteFalls(world, known);
    for (const backup of own.filter((each) => !isCatchUp && !world.hasData(vault, each))) {
      if (world.held.has(backup))
        world.fail(GOOD_COPY, `${backup.id}, the last from before the node went back, is gone`);
      if (!hasNewerData(world, backup)) world.fail(GOOD_COPY, `${backup.id} is gone, and no newer backup is whole`);
    }
  };
}

const isRotten = (store: Store, { files }: Backup): boolean =>
  files.some((file) => store.get(file)?.rottenAt !== undefined);

const hasNewerData = (world: World, { node, trueTime }: Backup): boolean =>
  [world.vault, world.second].some((store) =>
    world.listBackups(store, node).some((each) => each.trueTime > trueTime && world.hasData(store, each)),
  );

/** No copy has manifests of two histories. */
function judgeLogs(world: World, name: string, copy: Store): void {
  for (const node of world.setup.nodes) {
    const backups = world.listBackups(copy, node);
    const mixed = backups.find(
      ({ seq, previous }, at) => backups[at - 1]?.seq === seq - 1 && backups[at - 1]?.digest !== previous,
    );
    if (mixed !== undefined) world.fail(GOOD_COPY, `in ${name}, ${mixed.id} does not follow the backup before it`);
  }
}

/** Records each rollback that a new backup reveals: its position is lower than that of the backup before it. */
function noteFalls(world: World, known: ReadonlySet<Backup>): void {
  for (const backup of world.backups.values()) {
    if (known.has(backup) || !world.goneBack.has(backup.node)) continue;
    const before = world.backups.get(backup.previous ?? '');
    if (before === undefined || !isLower(backup, before)) continue;
    // Without its receipts, a backup has no position. A rollback that ends above a restored backup looks like that
    // restore.
    const receipts = world.vault.listKeys(before.files[0]?.replace(/[^/]+$/, 'receipts/') ?? '');
    const isLikeRestore = world.restores.some(
      ({ from, clockTime }) => from.node === backup.node && clockTime >= before.clockTime && !isLower(backup, from),
    );
    if (receipts.length < 2 || isLikeRestore) continue;
    world.held.add(before);
    world.count('rollback: seen');
  }
}

/**
 * After a complete `serve`, each responsive node has a backup of this interval, whatever the clock and other nodes did.
 */
export function judgeSchedule(world: World): void {
  // A lost document may stop a node's runs until it is put back.
  if (world.deleted.some(({ store }) => store === world.vault)) return;
  for (const node of world.setup.nodes.filter((each) => !world.frozen.has(each))) {
    const age = world.clockTime - (world.listBackups(world.vault, node).at(-1)?.clockTime ?? 0);
    if (age < -CLOCK_TOLERANCE || age > INTERVAL + 10 * MINUTE) world.fail(SCHEDULE, `${node} was not backed up`);
  }
}

/** Once the faults have ended and the status is green, every copy has the newest backup. */
export function judgeCopiesComplete(world: World): void {
  for (const [name, copy] of listReachableCopies(world)) {
    if (copy === world.second && !world.setup.hasSecondVault) continue;
    for (const node of world.setup.nodes) {
      const newest = world.listBackups(world.vault, node).at(-1);
      if (newest === undefined || !world.hasFiles(copy, newest)) world.fail(HEALS, `${name} lacks ${newest?.id}`);
    }
  }
}
