import { listChainCompanionNodes } from '../../../config/chain/payloads.ts';
import type { Context } from '../../shared/context.ts';
import { logWarning } from '../../shared/log.ts';
import { openHeartbeat, readHeartbeat, tryRecordSchedules } from '../../shared/schedules/schedules.ts';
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
  const previous = await readHeartbeat(ctx);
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
  // `serve` has warned already if the state folder cannot be written.
  const beat = () =>
    store.write({ at: clock.now().toISOString(), isService, previousAt: previous?.at, nodes, added }).catch(() => {});
  let beating = beat();
  await beating;
  const timer = setInterval(() => void (beating = beating.then(beat)), HEARTBEAT_MS).unref();
  try {
    return await work();
  } finally {
    clearInterval(timer);
    await beating;
  }
}
