import { type Command, InvalidArgumentError, Option } from 'commander';
import { getInitialSettings } from '../../../config/every.ts';
import type { EthereumNode } from '../../../config/nodes.ts';
import { isChainNode } from '../../../config/order.ts';
import { ChainSettings } from '../../../core/chain/settings.ts';
import type { Vault } from '../../../core/vault.ts';
import { whoActs } from '../../../features/members/members.ts';
import { loadConfig } from '../../../features/shared/config.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { openVault, openWritableVault } from '../../../features/shared/vaults.ts';
import { readSettings, updateChainSettings } from '../../../vault/chain/settings.ts';
import { claimVaultFormat } from '../../../vault/format.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';

interface SetFlags {
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly timesADay?: ChainSettings['timesADay'];
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('list')
    .description('every chain: is it enabled, how often it runs, and who set that')
    .action(act(nodesList));
  command
    .command('set')
    .description('change the settings of a chain in the vault, from the next slot on; others stay')
    .argument('<node>', 'a chain of the configuration')
    .addOption(new Option('--enable', 'start its runs').conflicts('disable'))
    .option('--disable', 'they are not')
    .option('--times-a-day <n>', '1 to 4', timesADay)
    .action(act<SetFlags>(nodesSet));
}

function timesADay(text: string): ChainSettings['timesADay'] {
  const parsed = ChainSettings.shape.timesADay.safeParse(Number(text));
  if (parsed.success) return parsed.data;
  throw new InvalidArgumentError('it is 1, 2, 3 or 4.');
}

export async function nodesList(shell: CliContext): Promise<CommandResult> {
  const { config, path } = await loadConfig(shell);
  const vault = await openVault(config.vault, path);
  const chains = await Promise.all(config.nodes.filter(isChainNode).map((node) => nounsOf(vault, node)));
  return {
    exit: 0,
    code: chains.length === 0 ? 'NO_CHAINS' : 'NODES',
    data: { vault: vault.url, nodes: chains },
    text: chains.length === 0 ? ['no chain in the configuration'] : chains.map(textOf),
  };
}

export async function nodesSet(
  shell: CliContext,
  flags: SetFlags,
  [name = '']: readonly string[],
): Promise<CommandResult> {
  const { config, path } = await loadConfig(shell);
  const node = config.nodes.filter(isChainNode).find((each) => each.name === name);
  if (node === undefined) {
    const chains = config.nodes.filter(isChainNode).map((each) => each.name);
    throw new UsageError(
      `the configuration has no chain ${name}`,
      `Name one of: ${chains.join(', ') || 'there is none'}.`,
    );
  }
  const enabled = flags.enable === true ? true : flags.disable === true ? false : undefined;
  if (enabled === undefined && flags.timesADay === undefined) {
    throw new UsageError('no setting is given', 'Give --enable, --disable or --times-a-day.');
  }
  const vault = await openWritableVault(config.vault, path);
  await claimVaultFormat(vault, config.network);
  const ports = { vault, clock: shell.clock, network: config.network, by: whoActs() };
  await updateChainSettings(ports, name, getInitialSettings(node), { enabled, timesADay: flags.timesADay });
  const nouns = await nounsOf(vault, node);
  return { exit: 0, code: nouns.enabled ? 'ENABLED' : 'DISABLED', data: { ...nouns }, text: [textOf(nouns)] };
}

async function nounsOf(vault: Vault, node: EthereumNode) {
  const stored = (await readSettings(vault, node.name))?.value;
  const { enabled, timesADay: times } = stored ?? getInitialSettings(node);
  const set = { version: stored?.n ?? 0, at: stored?.at ?? null, by: stored?.by ?? null };
  return { node: node.name, enabled, timesADay: times, ...set };
}

function textOf({ node, enabled, timesADay: times, by, at }: Awaited<ReturnType<typeof nounsOf>>): string {
  const who = by === null ? 'as configured' : `set by ${by} at ${at}`;
  return `${node}  ${enabled ? `${times} times a day` : 'not enabled'}, ${who}`;
}
