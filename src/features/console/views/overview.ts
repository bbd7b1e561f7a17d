import { isChainNode } from '#config/order.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createAssessor } from '../../checks/assess.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';
import { readSchedule } from './chain.ts';

/** Runs the checks. `isPartial`: without asking the running nodes or AWS. */
export type Assess = (isPartial: boolean) => Promise<Assessment>;

/** Creates the checks of the Overview, which reuse the answers of running nodes from poll to poll. */
export function createOverviewChecks(ctx: VaultContext, isOffline: boolean): Assess {
  const assessVault = createAssessor(ctx, { reach: ['vault', 'config'] });
  const assess = isOffline ? assessVault : createAssessor(ctx);
  return (isPartial) => (isPartial ? assessVault() : assess());
}

export async function readOverview(
  reader: VaultReader,
  { partial = false }: ViewQuery<'overview'>,
  assess: Assess,
): Promise<ViewData<'overview'>> {
  const [assessment, schedules] = await Promise.all([assess(partial), readSchedules(reader)]);
  return { assessment, isPartial: partial, schedules, command: formatVaultCommand(reader, 'status') };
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
