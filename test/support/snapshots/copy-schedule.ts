import {
  buildCopyTags,
  type CopyOrder,
  type FoundSnapshot,
  type SnapshotCopier,
  SnapshotNotCopied,
} from '#core/copies/copies.ts';
import { NodeName } from '#core/names.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import { run as copySnapshots } from '#lambdas/copy-snapshots/run.ts';
import { run as copyVault } from '#lambdas/copy-vault/run.ts';
import { run as finishCapture } from '#lambdas/finish-capture/run.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { getSnapshotCopyKey } from '#vault/layout/layout.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys } from '../sets/toy-sets.ts';
import { createSnapshotCaptures } from './sets.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const START = Date.parse('2026-11-01T04:00:00Z');
const COMPONENTS = ['app', 'ledger'];
/** The limits in the RDS and Aurora User Guides. */
const LIMITS = { instance: 20, cluster: 5 };

export interface CopySchedule {
  /** The number of nodes. Each has two databases. */
  readonly nodes: number;
  readonly kind: SnapshotKind;
  readonly everyHours: number;
  readonly copyMinutes: number;
  readonly hours: number;
  /** Default: no backup expires. */
  readonly keepLast?: number;
}

/**
 * Plays backups and the hourly copy workflow in virtual time. Each run starts just before the backups, so they wait
 * longest. The age of each node's newest complete copy is measured from the fake RDS and the second vault's keys.
 */
export async function playCopySchedule(schedule: CopySchedule) {
  const { nodes, kind, everyHours, hours, keepLast } = schedule;
  let time = START;
  const now = () => new Date(time);
  const keys = generateKeys();
  const vault = new MemoryVault();
  const second = new MemoryVault();
  const rds = createTimedRds(schedule, now);
  const ports = { vault, second, copier: rds.copier, clock: { now }, journal: { note: () => {}, failure: () => {} } };
  const names = Array.from({ length: nodes }, (_, n) => NodeName.parse(`bank-${n + 10}`));
  const slots: string[] = [];
  let age = 0;
  let maxAge = 0;

  const backUp = async (node: NodeName, slot: string) => {
    const run = buildToyRun(slot, { node });
    const steps = createToySteps({ vault, keys, now }, run);
    const captures = createSnapshotCaptures(vault, { app: kind, ledger: kind }, now, 'key', node);
    const capturePorts = { ...steps.ports, captures };
    const { fence } = await steps.claim();
    for (const ticket of (await planWaves({ run, fence }, capturePorts)).waves.flat()) {
      const { handle } = await startCapture({ ticket, components: run.components }, capturePorts);
      await finishCapture({ ticket, handle }, capturePorts);
    }
    await steps.seal();
    if (keepLast === undefined || slots.length <= keepLast) return;
    const stored = await requireSetBySelector(vault, `${node}/${slots.length - keepLast}`);
    const janitor = { remove: async (key: string) => vault.objects.delete(key), sweepUnfinished: async () => 0 };
    await expireSet({ stored, snapshots: new Map() }, ['old'], { ...ports, janitor, signer: keys.signer });
  };
  const isRestorable = (node: string, slot: string, index: number) =>
    rds.countAvailable(`${node}/${index + 1}`) === COMPONENTS.length &&
    COMPONENTS.every((component) => second.objects.has(getSnapshotCopyKey({ node, slot, fence: 1 }, component)));
  const advanceTo = (next: number) => {
    time = next;
    const copied = names.map((node) => slots.findLast((slot, index) => isRestorable(node, slot, index)));
    age = time - Math.min(...copied.map((slot) => (slot === undefined ? START : Date.parse(slot))));
    maxAge = Math.max(maxAge, age);
  };

  const failedHours: number[] = [];
  /** The age of the oldest node's copy at the end of each run. */
  const ageHours: number[] = [];
  for (let hour = 0; hour < hours; hour += 1) {
    advanceTo(START + hour * HOUR);
    const large = { atLeast: Infinity, copy: async () => undefined };
    const files = await copyVault({ startedAt: now().toISOString() }, { ...ports, large, timeBudgetMs: HOUR });
    if (hour % everyHours === 0) {
      const slot = now().toISOString().replace('.000', '');
      slots.push(slot);
      for (const node of names) await backUp(node, slot);
    }
    try {
      for (let poll = await copySnapshots(files, ports); !poll.done; poll = await copySnapshots(files, ports))
        advanceTo(time + poll.waitSeconds * 1000);
    } catch (error) {
      if (!(error instanceof SnapshotNotCopied)) throw error;
      failedHours.push(hour);
    }
    advanceTo(time);
    ageHours.push(age / HOUR);
  }
  return { maxAgeHours: maxAge / HOUR, ageHours, failedHours, vault, second, now: now() };
}

/** An RDS whose copies progress steadily. It queues the copies of one database, and rejects those beyond its limit. */
function createTimedRds({ kind, copyMinutes }: CopySchedule, now: () => Date) {
  const duration = copyMinutes * MINUTE;
  const copies = new Map<string, { order: CopyOrder; tags: CopyOrder['tags']; endsAt: number }>();
  const listCopies = (isRunning: boolean) =>
    [...copies.values()].filter(({ endsAt }) => endsAt > now().getTime() === isRunning);
  const describe = ({ source }: CopyOrder, tags: CopyOrder['tags'], percent: number): FoundSnapshot => ({
    arn: source.arn,
    source: source.takenOf,
    status: percent < 100 ? 'creating' : 'available',
    copyOf: undefined,
    createdAt: undefined,
    kmsKey: 'key',
    percent: Math.max(0, Math.min(100, Math.floor(percent))),
    tags,
  });
  const quota = { used: 0, max: 10_000 };
  const copier: SnapshotCopier = {
    source: async (order) => {
      const tags = Object.entries(order.tags).filter(([name]) => !/:(set|receipt|copy-of)$/.test(name));
      return describe(order, Object.fromEntries(tags), 100);
    },
    copy: async (order) => {
      const copy = copies.get(order.id);
      return copy && describe(copy.order, copy.tags, 100 - (100 * (copy.endsAt - now().getTime())) / duration);
    },
    begin: async (order, at) => {
      const running = listCopies(true);
      if (running.length >= LIMITS[kind]) return false;
      const queue = running.filter((each) => each.order.source.takenOf === order.source.takenOf);
      const endsAt = Math.max(at.getTime(), ...queue.map((each) => each.endsAt)) + duration;
      copies.set(order.id, { order, tags: buildCopyTags(order, at, {}), endsAt });
      return true;
    },
    share: async () => true,
    unshare: async () => true,
    quotas: async () => ({ instance: quota, cluster: quota }),
  };
  const countAvailable = (backup: string) =>
    listCopies(false).filter(({ tags }) => tags['ledgerhold:set'] === backup).length;
  return { copier, countAvailable };
}
