import { stat } from 'node:fs/promises';
import { getCaptureSources, isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import { toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { runsOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import { canServeTest, getRestoreTestSeconds, WEEKLY_TESTS } from '#config/restore/restore-tests.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { getConfiguredSchedule, getTimeOfDay } from '#config/sets/every.ts';
import { type Setting, setting } from '#core/checks/remedy.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { hasKeySecrets } from '#protocols/schema/chain-node.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import type { CheckedNode, ConfiguredSchedule } from '#vault/checks/ports.ts';
import { listAllSourceAddresses, listDeployedSourceAddresses } from '../backup/source-addresses.ts';
import type { Context } from '../shared/context.ts';
import { readHeartbeat, toHeartbeat } from '../shared/schedules/schedules.ts';
import { hasRds } from './conditions.ts';
import type { LiveNodes } from './nodes/live-nodes.ts';

/** Describes the config's nodes, and the private payloads of its chains, for the checks of the vault. */
export async function listConfiguredCheckedNodes(
  ctx: Context,
  live: LiveNodes | undefined,
  watchedSince: Date | undefined,
  queued?: ReadonlyMap<string, Date>,
): Promise<CheckedNode[]> {
  const { config, convertFileTime = (time) => time } = ctx;
  const since = watchedSince ?? convertFileTime((await stat(ctx.resolvePath(ctx.configFile))).mtime);
  const deployed =
    config.aws === undefined
      ? []
      : toEnabledWatchedNodes(getBackupNodes(config), getCaptureSources(config), config.timeZone);
  const { stored, unreadable } = await readHeartbeat(ctx);
  const heartbeat = stored && toHeartbeat(stored);
  // The first run of a timer must not fail because of the service that it replaces.
  const isOwnRun = queued !== undefined && heartbeat?.isService === false;
  const shown = isOwnRun ? { ...heartbeat, service: undefined } : heartbeat;
  const addedTimes = new Map(Object.entries(stored?.added?.at ?? {}).map(([name, at]) => [name, new Date(at)]));
  const toSchedule = (node: AnyNode): ConfiguredSchedule => ({
    ...getConfiguredSchedule(config, node),
    at: getTimeOfDay(node),
    isOnAws: isBackedUpOnAws(config, node),
    hasMachine: isMachineNode(node),
    addedAt: addedTimes.get(node.name),
    queuedAt: queued?.get(getConfiguredSchedule(config, node).chain ?? node.name),
    since,
    heartbeat: stored?.nodes.includes(node.name) === true ? shown : undefined,
    unreadHeartbeat: unreadable,
  });
  const readSources = async (node: SetNode) => {
    // The `config` check reports why the addresses are not known.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the check of the config shows the same failure
    const prepared = await live?.prepare(node).catch(() => undefined);
    return prepared ? listAllSourceAddresses(config, prepared) : listDeployedSourceAddresses(config, node);
  };
  return [...config.nodes, ...listChainCompanionNodes(config)].map((node): CheckedNode => {
    const { name } = node;
    const common = {
      hasSecondVault: config.secondVault !== undefined,
      isReadBackOff: config.readBack?.perDay === 0,
      testEverySeconds: getRestoreTestSeconds(config, node),
      testsSetting: findTestsSetting(config, node),
    };
    if (isChainNode(node))
      return { name, kind: 'chain', schedule: toSchedule(node), hasKeySecrets: hasKeySecrets(node), ...common };
    const secrets = runsOnAws(config, node) ? deployed.find((each) => each.node === name) : undefined;
    return {
      name,
      kind: 'sets',
      schedule: toSchedule(node),
      readSources: () => readSources(node),
      outside: {
        protocol: node.protocol,
        acceptLoss: getSetLedger(node.protocol).listAcceptedLosses?.(node) ?? [],
        readCopies: async () => (await live?.readCopies(node)) ?? [],
      },
      ...(live && {
        readCommitments: () => live.readCommitments(node),
        readNotes: () => live.readNotes(node),
        listUnread: (fact) => live.listUnread(node, fact),
      }),
      mutedCounterparties: getSetLedger(node.protocol).listMutedCounterparties?.(node) ?? [],
      ignoredDatabases: node.fargate && (getSetLedger(node.protocol).listIgnoredDatabases?.(node) ?? []),
      isRetired: !node.enabled && node.chain === undefined,
      databases: Object.keys(node.components),
      roles: Object.entries(node.components).map(([component, { role = component }]) => role),
      ...common,
      ageLimit: getRestoreAgeLimit(node),
      ...(secrets && { secrets }),
    };
  });
}

/** The setting that turns on a node's restore tests. Undefined if they are on, or cannot run. */
function findTestsSetting(config: Config, node: AnyNode): Setting | undefined {
  if (config.aws !== undefined && config.aws.drills === undefined && hasRds(node)) return setting('aws.drills');
  const canServe = config.restoreTests === undefined && canServeTest(config, node);
  return canServe ? setting('restoreTests', WEEKLY_TESTS) : undefined;
}
