import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import type { AnyNode, EthereumNode } from '#config/nodes.ts';
import { isChainNode, isSetNode } from '#config/order.ts';
import { SecretMissing } from '#config/secrets.ts';
import { getInitialChainSettings, getIntervalSeconds, getTimeOfDay } from '#config/sets/every.ts';
import { findLatestDueSlot, getChainIntervalSeconds } from '#core/chain/settings.ts';
import { LedgerholdError } from '#core/errors.ts';
import { listReaderSourcePairs } from '#core/restore/network-plan.ts';
import { createSchedule } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { createCache } from '#io/async/cache.ts';
import { findCatchUpSlotIfFileLimitReached } from '#vault/chain/newest-history.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import { readMaintenanceIfAny } from '#vault/records/maintenance.ts';
import { assertLocalCaptureSupported } from '../../backup/snapshot-sources.ts';
import { listConfiguredDatabasesWithInvariants, listInvariants } from '../../restore/survey/parts.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { logProgress } from '../../shared/log.ts';
import { prepareSetNode } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { ServeContext } from '../context.ts';
import { doDatabasesAnswer } from './ask-node.ts';
import { createExtraSlotFinder, LOOK_AGAIN_MS } from './extra-slot.ts';
import type { CurrentSchedule, ServedNode } from './node-schedule.ts';

/** Lists the nodes that this machine backs up. Rejects with `UsageError` if there is nothing to do here. */
export async function listServedNodes(ctx: ServeContext): Promise<ServedNode[]> {
  const { vault } = ctx;
  const nodes: ServedNode[] = [];
  const cache = createCache(ctx.clock);
  const readAllMaintenance = () =>
    cache.read('', { maxAgeMs: LOOK_AGAIN_MS }, () =>
      readMaintenanceIfAny(vault, ctx.readTrustedKeys, ctx.clock.now()),
    );
  // The vault may enable a chain that the config has disabled, without a restart.
  const enabled = ctx.config.nodes.filter((node) => node.enabled || isChainNode(node));
  const onAws = enabled.filter((node) => isBackedUpOnAws(ctx.config, node));
  const local = enabled.filter((node) => !isBackedUpOnAws(ctx.config, node));
  for (const { name } of onAws) logProgress(ctx, `${name}: its runs and alarms are on AWS, not here`);
  await assertServable(ctx, local);

  for (const each of local) {
    if (isChainNode(each)) {
      const { timeZone } = ctx.config;
      const readSchedule = (now: Date) => readChainSchedule(vault, each, timeZone, now);
      const findContinuation = () => findCatchUpSlotIfFileLimitReached(vault, each.name);
      nodes.push({
        name: each.name,
        schedule: createSchedule(getIntervalSeconds(each), timeZone, each.at),
        readSchedule,
        findContinuation,
      });
      continue;
    }
    const { name } = each;
    const readers = listReaders(ctx, local, name);
    nodes.push({
      name,
      schedule: createSchedule(getIntervalSeconds(each), ctx.config.timeZone, getTimeOfDay(each)),
      readers,
      findExtraSlot: createExtraSlotFinder(ctx, each, {
        readers,
        readMaintenance: async () => (await readAllMaintenance()).find(({ node }) => node === name),
      }),
      answers: () => doDatabasesAnswer(ctx, each),
    });
  }
  // Even if all nodes run on AWS, this machine delivers to members whose destination is a folder.
  if (nodes.length > 0 || (onAws.length > 0 && ctx.config.members !== undefined)) return nodes;
  if (onAws.length > 0) {
    throw new UsageError(
      'all nodes of the config are backed up on AWS',
      'See `ledgerhold status`. Nothing is to be done here.',
    );
  }
  throw new UsageError('no node of the config is enabled', 'Take `enabled: false` out of one of them.');
}

/** A secret that cannot be read fails only its own node's backups, unless no node is left. */
async function assertServable(ctx: ServeContext, nodes: readonly AnyNode[]): Promise<void> {
  const errors: LedgerholdError[] = [];
  for (const node of nodes.filter(isSetNode)) {
    try {
      assertLocalCaptureSupported(await prepareSetNode(ctx, node));
    } catch (error) {
      const isOfSecret =
        error instanceof LedgerholdError && (error.kind === 'external' || error instanceof SecretMissing);
      if (!isOfSecret) throw error;
      errors.push(error);
    }
  }

  const [first] = errors;
  if (first !== undefined && errors.length === nodes.length) throw first;
}

/** Two nodes that both have a sequencer and a member read from each other, so neither can come first. */
function listReaders(ctx: LoadedConfig, served: readonly AnyNode[], source: string): string[] {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  const pairs = listReaderSourcePairs(parts, listInvariants(parts));
  const reads = (from: string, to: string) =>
    pairs.some(([a, b]) => a.startsWith(`${from}/`) && b.startsWith(`${to}/`));
  return served.map(({ name }) => name).filter((name) => reads(name, source) && !reads(source, name));
}

async function readChainSchedule(
  vault: Vault,
  node: EthereumNode,
  timeZone: string,
  now: Date,
): Promise<CurrentSchedule> {
  const settings = await readStoredOrDefaultSettings(vault, node.name, getInitialChainSettings(node));
  const slot = findLatestDueSlot(settings, timeZone, now, node.at);
  const every = createSchedule(getChainIntervalSeconds(settings), timeZone, node.at);
  return { enabled: settings.enabled, schedule: every, slot };
}
