import type { Assessment, Recovery } from '#core/checks/findings.ts';
import { surveyNode } from '#features/restore/plan/node/survey.ts';
import type { Context } from '#features/shared/context.ts';
import { readValidHistory } from '#ledgers/ethereum/restore/valid-history.ts';
import { getChainFileKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { chooseOnlySet } from '../sets/choose-set.ts';
import { describeFailure, hasSucceeded, runCommand } from './commands.ts';
import { INTERVAL } from './config.ts';
import { checkHiddenFaults } from './hidden-faults.ts';
import { TOY_CHAIN } from './ports.ts';
import { type Backup, CHAIN, DAY, isPrefix, MINUTE, SEQUENCER, type Simulation, VALIDATOR } from './simulation.ts';
import type { Store } from './store.ts';

export const RESTORES = 'green means that a restore succeeds';
export const LOSS = 'a restore loses at most what is stated';
export const FINDS = 'a fault is not green';
export const GOOD_COPY = 'a good copy is never made bad';
export const SCHEDULE = 'backups go on by themselves';
export const HEALS = 'it becomes green, or names what to do';

/** From docs/one-machine/watch.md. */
const CLOCK_TOLERANCE = 5 * MINUTE;
const MAX_QUIET = 1.25 * DAY;
const MAX_LOSS = 1.5 * INTERVAL;

/**
 * Checks a status against the ground truth. `restorable: yes` must be true even while something else needs attention.
 */
export async function assertStatusIsTrue(sim: Simulation, { recovery, needsAttention }: Assessment): Promise<void> {
  sim.count(needsAttention ? 'answer: attention' : 'answer: green');
  for (const node of sim.setup.nodes) {
    const answer = recovery.find((each) => each.node === node);
    if (answer?.nextRunAt !== undefined && sim.clockTime > sim.schedulerSeenAt + INTERVAL + 20 * MINUTE)
      sim.fail(FINDS, `a next run of ${node} is named, but the scheduler is dead`);
    if (answer?.restorable === 'yes') {
      const backup = assertNamedBackupExists(sim, answer);
      const hasHiddenFault = checkHiddenFaults(sim, answer, backup);
      if (!needsAttention && !hasHiddenFault) await assertNodeIsRestorable(sim, answer, backup);
    } else if (!needsAttention) sim.fail(RESTORES, `green, but ${node} is not restorable`);
  }
  if (needsAttention) return;
  for (const rollbackHolds of sim.rollbackHolds)
    if (isRollbackInVault(sim, rollbackHolds))
      sim.fail(FINDS, `green, but ${rollbackHolds.node} has gone back behind ${rollbackHolds.id}`);
  for (const [name, copy] of listReachableCopies(sim))
    if (sim.setup.nodes.some((node) => sim.isAhead(copy, node))) sim.fail(FINDS, `green, but ${name} is ahead`);
}

function assertNamedBackupExists(sim: Simulation, { node, backup: id, lossSeconds }: Recovery): Backup {
  const backup = sim.listBackups(sim.vault, node).find((each) => each.id === id);
  if (backup === undefined || !sim.hasData(sim.vault, backup))
    return sim.fail(RESTORES, `${id} is called restorable, but its data is gone`);
  const least = Math.max(computeKnowableLoss(sim, backup), computeStandstill(sim, backup));
  if (lossSeconds !== undefined && lossSeconds * 1000 < least - 1000)
    sim.fail(LOSS, `${id} is said to lose ${lossSeconds} s, but loses ${least / 1000} s`);
  return backup;
}

/**
 * The true data loss, with one exception: a timestamp from a clock that was ahead looks right once the current clock
 * has reached it. The status's own duration counts, because checks of a frozen node take seconds.
 */
function computeKnowableLoss(sim: Simulation, backup: Backup): number {
  const apparent = sim
    .listAncestors(backup)
    .filter(({ clockTime }) => clockTime <= sim.clockTime + CLOCK_TOLERANCE)
    .map(({ clockTime }) => sim.clockTime - clockTime);
  return Math.min(sim.trueTime - backup.trueTime, ...apparent) - (sim.frozen.size > 0 ? MINUTE : 0);
}

/** The age of the newest event of a source that stood still. 0 if it did not, or if a clock was wrong. */
function computeStandstill(sim: Simulation, { capture }: Backup): number {
  if (capture === undefined || sim.clockOffset !== 0 || capture.clockTime !== capture.trueTime) return 0;
  const newest = capture.events.at(-1) ?? capture.trueTime;
  return capture.trueTime - newest > MAX_QUIET ? sim.trueTime - newest - MINUTE : 0;
}

async function assertNodeIsRestorable(sim: Simulation, { node, lossSeconds }: Recovery, backup: Backup): Promise<void> {
  const limit = node === VALIDATOR && sim.setup.nodes.includes(SEQUENCER) ? MAX_LOSS + INTERVAL : MAX_LOSS;
  if (lossSeconds === undefined || lossSeconds * 1000 > limit)
    sim.fail(LOSS, `green, but ${node} is said to lose ${lossSeconds} s`);
  const newest = sim.listBackups(sim.vault, node).at(-1) ?? backup;
  if (newest.clockTime > sim.clockTime + CLOCK_TOLERANCE) sim.fail(FINDS, `green, but ${newest.id} is in the future`);
  const chosen = await chooseBackupToRestore(sim, node);
  // `restore plan` goes on to compare its choice with the running sequencer, and refuses it if it is ahead.
  const isRefused = typeof chosen !== 'string' && node === VALIDATOR && getPosition(chosen) > getLivePosition(sim);
  const restored = isRefused ? await chooseBackupToRestore(sim, node, backup.id) : chosen;
  if (typeof restored === 'string') return sim.fail(RESTORES, `green, but a restore of ${node} fails: ${restored}`);
  if (!sim.hasData(sim.vault, restored)) sim.fail(RESTORES, `a restore takes ${restored.id}, whose data is gone`);
  if (restored.trueTime < backup.trueTime) sim.fail(LOSS, `${backup.id} is named, but a restore takes ${restored.id}`);
  if (node === VALIDATOR && isForkKnowable(sim) && !isPrefix(restored.capture?.events ?? [], sim.getEvents(SEQUENCER)))
    sim.fail(RESTORES, `green, but ${restored.id} has events that the sequencer lacks`);
  sim.count('restore: tried');
}

/** Only the running sequencer, or the record of its restore, can show that it has lost events. */
const isForkKnowable = ({ frozen, restores, vault }: Simulation): boolean =>
  !frozen.has(SEQUENCER) &&
  restores.every(
    ({ from, record }) =>
      from.node !== SEQUENCER || vault.listKeys('restores/').some((key) => vault.get(key) === record),
  );

/** The backup that `restore plan` chooses, or why it refuses. A chain's files must be the true blocks. */
export async function chooseBackupToRestore(sim: Simulation, node: string, set?: string): Promise<Backup | string> {
  const choose = async (ctx: Context) => {
    const vault = await ctx.openVault();
    if (node !== CHAIN) {
      const survey = await surveyNode(ctx, { node, ...(set && { set }) }, { vault, now: ctx.clock.now(), earlier: [] });
      return (await chooseOnlySet(survey)).backup.status.documents?.manifest.sha256 ?? '';
    }
    const { head, records } = await readValidHistory(node, { vault, publicKeys: await ctx.readTrustedKeys() });
    const files = records.flatMap(({ file }) => sim.vault.get(getChainFileKey(node, file.name))?.bytes ?? []);
    const blocks = TOY_CHAIN.blocks.slice(0, (head.value.head?.number ?? -1) + 1);
    if (!Buffer.concat(files).equals(Buffer.concat(blocks))) sim.fail(RESTORES, 'the files are not the chain');
    return head.sha256;
  };
  const digest = await runCommand(sim, choose);
  return hasSucceeded(digest) ? (sim.backups.get(digest) ?? 'an unknown backup') : describeFailure(digest);
}

const listCopies = ({ second, members }: Simulation): [string, Store][] => [
  ['the second vault', second],
  ...[...members].map(([name, { store }]): [string, Store] => [name, store]),
];

/** The copies that the product can reach. A vault from before a member joined does not know that member. */
const listReachableCopies = (sim: Simulation): [string, Store][] =>
  listCopies(sim).filter(([name]) => {
    const member = sim.members.get(name);
    return member === undefined || (!member.isAway && !member.hasLeft && isDeliveredTo(sim, name));
  });

/** Reads the newest version of a member in the vault's registry. */
export function readRegistration({ vault }: Simulation, name: string) {
  const { bytes } = vault.get(vault.listKeys(`members/${name}/`).findLast((key) => key.endsWith('.json')) ?? '') ?? {};
  return bytes && (JSON.parse(Buffer.from(bytes).toString()) as { state: string; environmentBackupTarget: boolean });
}

const isDeliveredTo = (sim: Simulation, name: string): boolean =>
  readRegistration(sim, name)?.environmentBackupTarget === true;

/** Whether the vault has a backup, and a later one with a lower position. */
function isRollbackInVault(sim: Simulation, before: Backup): boolean {
  const backups = sim.listBackups(sim.vault, before.node);
  return backups.includes(before) && backups.some((each) => each.seq > before.seq && isLower(each, before));
}

const getPosition = ({ capture }: Backup): number => capture?.events.at(-1) ?? 0;
const getLivePosition = (sim: Simulation): number => sim.getEvents(SEQUENCER).at(-1) ?? 0;
const isLower = (backup: Backup, than: Backup): boolean => getPosition(backup) < getPosition(than);

/** Notes the good copies before a command, and returns the function that judges them after it. */
export function watchGoodCopies(sim: Simulation, { isCatchUp = false } = {}): () => void {
  const { vault, second, setup } = sim;
  sim.written = [];
  const listGood = (store: Store) =>
    setup.nodes.flatMap((node) =>
      sim.listBackups(store, node).filter((each) => sim.hasData(store, each) && !isCorrupted(store, each)),
    );
  const own = listGood(vault);
  const copied = listGood(second);
  const ahead = listCopies(sim).flatMap(([name, copy]) =>
    setup.nodes.filter((node) => sim.isAhead(copy, node)).map((node) => ({ name, copy, node })),
  );
  const known = new Set(sim.backups.values());
  return () => {
    for (const { name, copy, node } of isCatchUp ? [] : ahead) {
      sim.count('copy: ahead');
      const write = sim.written.find(({ store, key }) => store === copy && key.split('/')[1] === node);
      if (write !== undefined) sim.fail(GOOD_COPY, `${name} is ahead, but got ${write.key}`);
    }
    for (const [name, copy] of listCopies(sim)) assertSingleHistory(sim, name, copy);
    for (const name of sim.members.keys())
      if (readRegistration(sim, name)?.state === 'suspended') sim.fail(GOOD_COPY, `${name} is blamed`);
    for (const backup of copied) {
      const hasExpired = [vault, second].some(
        (store) => sim.hasManifest(store, backup) && store.has(getTombstoneKey(backup.node, backup.seq)),
      );
      if (!sim.hasData(second, backup) && !(hasExpired && hasNewerData(sim, backup)) && !isCatchUp)
        sim.fail(GOOD_COPY, `the second vault has lost ${backup.id}`);
    }
    // The copy's history wins: it has replaced such a backup with a newer one.
    for (const backup of isCatchUp ? sim.rollbackHolds : [])
      if (sim.hasManifest(second, backup) && second.has(getTombstoneKey(backup.node, backup.seq)))
        sim.rollbackHolds.delete(backup);
    recordRollbacks(sim, known);
    for (const backup of own.filter((each) => !isCatchUp && !sim.hasData(vault, each))) {
      if (sim.rollbackHolds.has(backup))
        sim.fail(GOOD_COPY, `${backup.id}, the last from before the node went back, is gone`);
      if (!hasNewerData(sim, backup)) sim.fail(GOOD_COPY, `${backup.id} is gone, and no newer backup is intact`);
    }
  };
}

const isCorrupted = (store: Store, { files }: Backup): boolean =>
  files.some((file) => store.get(file)?.corruptedAt !== undefined);

const hasNewerData = (sim: Simulation, { node, trueTime }: Backup): boolean =>
  [sim.vault, sim.second].some((store) =>
    sim.listBackups(store, node).some((each) => each.trueTime > trueTime && sim.hasData(store, each)),
  );

/** No copy has manifests of two histories. */
function assertSingleHistory(sim: Simulation, name: string, copy: Store): void {
  for (const node of sim.setup.nodes) {
    const backups = sim.listBackups(copy, node);
    const mixed = backups.find(
      ({ seq, previous }, at) => backups[at - 1]?.seq === seq - 1 && backups[at - 1]?.digest !== previous,
    );
    if (mixed !== undefined) sim.fail(GOOD_COPY, `in ${name}, ${mixed.id} does not follow the backup before it`);
  }
}

/** Records each rollback that a new backup reveals: its position is lower than that of the backup before it. */
function recordRollbacks(sim: Simulation, known: ReadonlySet<Backup>): void {
  for (const backup of sim.backups.values()) {
    if (known.has(backup) || !sim.rolledBack.has(backup.node)) continue;
    const before = sim.backups.get(backup.previous ?? '');
    if (before === undefined || !isLower(backup, before)) continue;
    // Without its receipts, a backup has no position. A rollback that ends above a restored backup looks like that
    // restore.
    const receipts = sim.vault.listKeys(before.files[0]?.replace(/[^/]+$/, 'receipts/') ?? '');
    const isLikeRestore = sim.restores.some(
      ({ from, clockTime }) => from.node === backup.node && clockTime >= before.clockTime && !isLower(backup, from),
    );
    if (receipts.length < 2 || isLikeRestore) continue;
    sim.rollbackHolds.add(before);
    sim.count('rollback: seen');
  }
}

/**
 * After a complete `serve`, each responsive node has a backup of this interval, whatever the clock and other nodes did.
 */
export function assertBackupsAreOnTime(sim: Simulation): void {
  // A lost document may stop a node's runs until it is put back.
  if (sim.deleted.some(({ store }) => store === sim.vault)) return;
  for (const node of sim.setup.nodes.filter((each) => !sim.frozen.has(each))) {
    const age = sim.clockTime - (sim.listBackups(sim.vault, node).at(-1)?.clockTime ?? 0);
    if (age < -CLOCK_TOLERANCE || age > INTERVAL + 10 * MINUTE) sim.fail(SCHEDULE, `${node} was not backed up`);
  }
}

/** Once the faults have ended and the status is green, every copy has the newest backup. */
export function assertCopiesAreComplete(sim: Simulation): void {
  for (const [name, copy] of listReachableCopies(sim)) {
    if (copy === sim.second && !sim.setup.hasSecondVault) continue;
    for (const node of sim.setup.nodes) {
      const newest = sim.listBackups(sim.vault, node).at(-1);
      if (newest === undefined || !sim.hasFiles(copy, newest)) sim.fail(HEALS, `${name} lacks ${newest?.id}`);
    }
  }
}
