import { isChainNode } from '#config/order.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createAssessor } from '../../checks/assess.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';
import { readSchedule } from './chain.ts';

/** Creates the reader of the Overview. Its checks reuse the answers of running nodes from poll to poll. */
export function createOverviewReader(ctx: VaultContext, isOffline: boolean) {
  const assessVault = createAssessor(ctx, { reach: ['vault', 'config'] });
  const assess = isOffline ? assessVault : createAssessor(ctx);

  return async (reader: VaultReader, { partial = false }: ViewQuery<'overview'>): Promise<ViewData<'overview'>> => {
    const [assessment, schedules] = await Promise.all([partial ? assessVault() : assess(), readSchedules(reader)]);
    return {
      assessment,
      isPartial: partial,
      schedules,
      command: formatVaultCommand(reader, 'status'),
    };
  };
}

async function readSchedules(reader: VaultReader): Promise<ViewData<'overview'>['schedules']> {
  const entries = await mapConcurrent(reader.configured?.config.nodes ?? [], async (node) => {
    if (!isChainNode(node)) return [[node.name, node.enabled ? getIntervalSeconds(node) : null] as const];
    // The checks say why a chain's settings cannot be read.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the page shows no interval
    const settings = await readSchedule(reader, node.name).catch(() => null);
    return settings === null ? [] : [[node.name, settings.enabled ? getChainIntervalSeconds(settings) : null] as const];
  });
  return Object.fromEntries(entries.flat());
}
