import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { isServiceRunning, isTimerRecurring } from '#core/time/heartbeat.ts';
import { createLeaseHolderId } from '#local/holder.ts';
import type { Context } from '../../shared/context.ts';
import { logWarning } from '../../shared/log.ts';
import {
  findServiceBeat,
  openHeartbeat,
  readHeartbeat,
  type StoredHeartbeat,
  toHeartbeat,
  tryRecordSchedules,
} from '../../shared/schedules/schedules.ts';
import type { ServedNode } from './node-schedule.ts';

const HEARTBEAT_MS = 60_000;

/** Leaves a heartbeat while `work` runs. First records the schedules that have changed since the last one. */
export async function withHeartbeat<T>(
  ctx: Context,
  served: readonly ServedNode[],
  isService: boolean,
  work: () => Promise<T>,
): Promise<T> {
  const { config, clock } = ctx;
  const configured = [...config.nodes, ...listChainCompanionNodes(config)];
  const isServed = (name: string | undefined) => served.some((each) => each.name === name);
  const own = configured.filter((node) => isServed(node.name) || ('chain' in node && isServed(node.chain?.name)));
  const { stored: previous } = await readHeartbeat(ctx);
  const before = previous?.nodes ?? [];
  const changed = new Set([...before, ...configured.flatMap(({ name, enabled }) => (enabled ? [] : name))]);
  const ports = { vault: await ctx.openVault(), clock, warn: (line: string) => logWarning(ctx, line) };
  const isRecorded = changed.size === 0 || (await tryRecordSchedules(ctx, [...changed], ports));
  // Nodes that have left the config stay listed until the vault knows it.
  const nodes = [...new Set([...(isRecorded ? [] : before), ...own.map(({ name }) => name)])];
  const known = new Map(previous?.added?.vault === ports.vault.url ? Object.entries(previous.added.at) : []);
  const addedTimes = own
    .filter(({ enabled }) => enabled)
    .map(({ name }) => [name, known.get(name) ?? clock.now().toISOString()] as const);
  const added = { vault: ports.vault.url, at: Object.fromEntries(addedTimes) };
  const store = openHeartbeat(ctx);
  const holder = createLeaseHolderId();
  const previousAt = previous?.isService === false ? previous.at : undefined;
  const everySeconds = Math.max(0, ...own.map(getIntervalSeconds));
  const isTimer = previousAt !== undefined && isTimerRecurring(new Date(previousAt), clock.now(), everySeconds);

  const write = async (fields: Partial<StoredHeartbeat>): Promise<void> => {
    const heartbeat = { at: clock.now().toISOString(), holder, isService, nodes, added, ...fields };
    // `serve` has warned already if the state folder cannot be written.
    await store.write(heartbeat).catch(() => {});
  };

  const beat = async (): Promise<void> => {
    if (isService) return write({});

    // A run by hand must hide neither a service that is running nor one that has stopped.
    const { stored } = await readHeartbeat(ctx);
    const hasTakenOver = isTimer && !isServiceRunning(stored && toHeartbeat(stored).service, clock.now());
    return write({ previousAt, service: hasTakenOver ? undefined : findServiceBeat(stored) });
  };

  const recordEnd = async (): Promise<void> => {
    // Its successor may have started already.
    const { stored } = await readHeartbeat(ctx);
    if (findServiceBeat(stored)?.holder === holder) await write({ hasEnded: true });
  };

  let beating = beat();
  await beating;
  const timer = setInterval(() => void (beating = beating.then(beat)), HEARTBEAT_MS).unref();
  try {
    return await work();
  } finally {
    clearInterval(timer);
    await beating;
    if (isService) await recordEnd();
  }
}
