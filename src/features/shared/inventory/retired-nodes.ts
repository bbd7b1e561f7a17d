import { isDeepStrictEqual } from 'node:util';
import { runsOnAws } from '#config/from-aws.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { ignoreError, ignoreViolation, readOrElse } from '#core/errors.ts';
import { listData } from '#core/kinds/kinds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import type { RecordedSchedule } from '#core/time/recorded-schedule.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { filterConcurrent } from '#vault/access/concurrency.ts';
import type { NodeLog } from '#vault/audit/backups.ts';
import { listExistingNodes, type NodeSources } from '#vault/audit/nodes.ts';
import { readRecordedSchedule } from '#vault/checks/schedules.ts';
import { getManifestLog, readHeadManifest, SETS } from '#vault/logs/manifest-log.ts';
import { resolveGivenOrOwnKeys, type Trust } from '#vault/logs/trust.ts';
import { readStoredConfigs, type StoredConfig, shareNode } from '#vault/records/configs.ts';
import { readKeptSetsNewestFirst } from '#vault/sets/kept.ts';
import type { Context } from '../context.ts';
import { listNodeLogs, readKnownBackups } from './known-backups.ts';

/**
 * - `scheduled`: this config backs it up. A chain in the config always counts, because the vault can enable it.
 * - `retired`: it has `enabled: false`, or has left the config, and nobody backs it up.
 * - `elsewhere`: another machine backs it up, with another config.
 */
export type NodeStanding = 'scheduled' | 'retired' | 'elsewhere';

/** The other machine may be down for a weekend. */
const LEAST_SILENCE_SECONDS = 3 * 86_400;

const isSilent = (lastBackupAt: string, schedule: RecordedSchedule | undefined, now: Date): boolean =>
  getAgeSeconds(lastBackupAt, now) > Math.max(LEAST_SILENCE_SECONDS, schedule?.maxLossSeconds ?? 0);

const resolveTrust = async (ctx: Context, vault: Vault): Promise<Trust> =>
  resolveGivenOrOwnKeys(
    vault,
    (await readOrElse(
      async () => ctx.readTrustedKeys(),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a machine without keys uses the vault's own
      () => undefined,
    )) ?? [],
  );

export const isInConfig = (config: Config, name: string): boolean =>
  listNodeLogs(config.nodes).some((node) => node.name === name);

/** A chain always counts, because the vault can enable it. */
export const listScheduledLogs = (config: Config): NodeLog[] =>
  listNodeLogs(config.nodes.filter((node) => node.enabled || isChainNode(node)));

/** Creates the function that tells a node's standing. It reads nothing for a node of the config. */
export function createStandingReader(ctx: Context, vault: Vault): (node: NodeLog) => Promise<NodeStanding> {
  const { config } = ctx;
  const scheduled = listScheduledLogs(config);
  const readTrust = memoizeFirstCall(() => resolveTrust(ctx, vault));
  const readConfigs = memoizeFirstCall(async () => readStoredConfigs(vault, await readTrust()));

  return async (node) => {
    if (scheduled.some(({ name }) => name === node.name)) return 'scheduled';
    if (isInConfig(config, node.name)) return 'retired';

    const head = await readHeadManifest(vault, getManifestLog(node), node.name)
      .catch(ignoreViolation)
      .catch(ignoreError(ColdObject));
    if (head === undefined) return 'retired';

    const [takenHere] = await readKnownBackups(ctx, vault, [node]);
    if (takenHere?.sha256 === head.sha256) return 'retired';

    const trust = await readTrust();
    if (!trust.has(head.value.signer)) return 'elsewhere';

    const now = ctx.clock.now();
    const { schedule } = (await readRecordedSchedule({ vault, network: config.network, trust }, node.name, now)) ?? {};
    const isTurnedOff = schedule?.enabled === false && schedule.chain === undefined;
    if (isTurnedOff || isSilent(head.value.sealedAt, schedule, now)) return 'retired';

    const { verified } = await readConfigs();
    return isOfAnotherConfig(config, verified, schedule?.chain ?? node.name, head.value.sealedAt)
      ? 'elsewhere'
      : 'retired';
  };
}

/** Whether the vault shows a running schedule that is not this config's. An outdated config calls such a node retired. */
export async function hasScheduleElsewhere(ctx: Context, vault: Vault, node: NodeLog): Promise<boolean> {
  const head = await readHeadManifest(vault, SETS, node.name);
  const [takenHere] = await readKnownBackups(ctx, vault, [node]);
  if (head === undefined || takenHere?.sha256 === head.sha256) return false;

  return hasRunningSchedule(ctx, vault, head.value);
}

/** Whether a node's newest backup is recent, and its schedule was on then, or is now. */
export async function hasRunningSchedule(ctx: Context, vault: Vault, newest: Manifest): Promise<boolean> {
  const now = ctx.clock.now();
  const reader = { vault, network: ctx.config.network, trust: await resolveTrust(ctx, vault) };
  const { schedule } = (await readRecordedSchedule(reader, newest.node, now)) ?? {};

  // A standby that disables the node records its schedule as off, so that record alone proves nothing.
  const isRunning = (each: RecordedSchedule | undefined): boolean =>
    each?.enabled === true && !isSilent(newest.sealedAt, each, now);
  return isRunning(newest.schedule) || isRunning(schedule);
}

/** A stored config that shares a node with this one is its earlier version, unless both have been in use at once. */
function isOfAnotherConfig(
  config: Config,
  newestFirst: readonly StoredConfig[],
  node: string,
  lastBackupAt: string,
): boolean {
  const naming = newestFirst.find(({ nodes }) => nodes.some((name) => name === node));
  if (naming === undefined) return false;

  const own = { nodes: config.nodes.map(({ name }) => name) };
  if (!shareNode(naming, own)) return true;

  const isOwn = ({ nodes }: StoredConfig) => isDeepStrictEqual(nodes, own.nodes);
  const newer = newestFirst.slice(0, newestFirst.indexOf(naming));
  return newer.some((stored) => isOwn(stored) && stored.storedAt < lastBackupAt);
}

/** The retired ones among the nodes that the sources name. */
export async function listRetiredNodes(ctx: Context, vault: Vault, sources: NodeSources): Promise<NodeLog[]> {
  const readStanding = createStandingReader(ctx, vault);

  return filterConcurrent(await listExistingNodes(sources), async (node) => {
    const standing = await readOrElse(
      async () => readStanding(node),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the node stays watched, so its own checks report the error
      () => undefined,
    );
    return standing === 'retired' || standing === undefined;
  });
}

/** Whether `prune` leaves a node's deletions to the deployed stack. It does so for every node outside the config. */
export function isRetainedOnAws(config: Config, name: string): boolean {
  if (!isInConfig(config, name)) return config.aws !== undefined;
  return config.nodes.some((node) => node.name === name && (runsOnAws(config, node) || isMachineNode(node)));
}

/** Whether a node that has left a deployed config still has backups in RDS. */
export async function hasRetiredSnapshots(config: Config, vault: Vault, name: string): Promise<boolean> {
  if (config.aws === undefined || isInConfig(config, name)) return false;

  for await (const { manifest } of readKeptSetsNewestFirst(vault, name))
    if (listData(manifest.value, 'aws').length > 0) return true;
  return false;
}
