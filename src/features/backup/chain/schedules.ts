import type { EthereumNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getInitialChainSettings } from '#config/sets/every.ts';
import type { ChainSettings } from '#core/chain/settings.ts';
import type { Vault } from '#core/vault.ts';
import { readNewestStoredSettings, updateChainSettings } from '#vault/chain/settings.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import type { Context } from '../../shared/context.ts';
import { formatCallerName } from '../../shared/requests/caller.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openVault, openWritableVault } from '../../shared/vaults.ts';
import type { ChainSchedule, ChainSchedules } from './schedules-json.ts';

/** A setting that is omitted keeps its value. */
export interface ChainScheduleRequest {
  readonly node: string;
  readonly enabled?: boolean | undefined;
  readonly timesADay?: ChainSettings['timesADay'] | undefined;
}

export async function listChainSchedules(ctx: Context): Promise<ChainSchedules> {
  const { config } = ctx;
  const vault = await openVault(config.vault, ctx);
  const nodes = await Promise.all(
    config.nodes.filter(isChainNode).map((node) => readCurrentChainSchedule(vault, node)),
  );
  return { vault: vault.url, nodes };
}

/**
 * Stores a new version of a chain's schedule, which applies from the next slot on. Rejects with `UsageError` if the
 * config has no such chain, or the request has no setting.
 */
export async function setChainSchedule(ctx: Context, request: ChainScheduleRequest): Promise<ChainSchedule> {
  const { enabled, timesADay } = request;
  const { network } = ctx.config;
  const chains = ctx.config.nodes.filter(isChainNode);
  const node = chains.find(({ name }) => name === request.node);
  if (node === undefined) {
    const names = chains.map(({ name }) => name).join(', ') || 'there is none';
    throw new UsageError(`the config has no chain ${request.node}`, `Name one of: ${names}.`);
  }
  if (enabled === undefined && timesADay === undefined) {
    throw new UsageError('no setting is given', 'Give --enable, --disable or --times-a-day.');
  }
  const vault = await openWritableVault(ctx.config.vault, ctx);
  await initOrAssertVaultNetwork(vault, network);
  const ports = { vault, clock: ctx.clock, network, by: formatCallerName(ctx) };
  await updateChainSettings(ports, node.name, getInitialChainSettings(node), { enabled, timesADay });
  return readCurrentChainSchedule(vault, node);
}

async function readCurrentChainSchedule(vault: Vault, node: EthereumNode): Promise<ChainSchedule> {
  const stored = (await readNewestStoredSettings(vault, node.name))?.value;
  const { enabled, timesADay } = stored ?? getInitialChainSettings(node);
  return {
    node: node.name,
    enabled,
    timesADay,
    version: stored?.n ?? 0,
    at: stored?.at ?? null,
    by: stored?.by ?? null,
  };
}
