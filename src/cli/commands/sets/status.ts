import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { getInitialSettings, getIntervalSeconds } from '../../../config/every.ts';
import { runsOnAws } from '../../../config/from-aws.ts';
import type { AnyNode, SetNode } from '../../../config/nodes.ts';
import { isChainNode, isSetNode } from '../../../config/order.ts';
import { getPayloadNodes } from '../../../config/payloads.ts';
import { getRestorePolicy } from '../../../config/restore-policy.ts';
import type { Config } from '../../../config/schema.ts';
import { getIntervalSeconds as settingsEvery } from '../../../core/chain/settings.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { classifySetAge } from '../../../core/restore/set-age.ts';
import type { Vault } from '../../../core/vault.ts';
import { chainStandingOf } from '../../../features/backup/chain/standing.ts';
import { executionsOfAll } from '../../../features/backup/deployment.ts';
import { haltOf } from '../../../features/backup/halts.ts';
import { askedOr, inProgressOf, type Live, liveExecutions, withoutGone } from '../../../features/backup/in-progress.ts';
import { listSourceWarnings } from '../../../features/backup/source-addresses.ts';
import { type Standing, standingOf } from '../../../features/backup/standing.ts';
import { upgradeSinceSet } from '../../../features/backup/synchronizer.ts';
import { isOff } from '../../../features/members/deliver-now.ts';
import { lookAtMembers } from '../../../features/members/look.ts';
import { leftOnServers } from '../../../features/restore/plan/left-databases.ts';
import { behindByLog } from '../../../features/restore/plan/points.ts';
import { withCache } from '../../../features/shared/cache.ts';
import { type LoadedConfig, loadConfig } from '../../../features/shared/config.ts';
import { createNodePorts } from '../../../features/shared/ledger-ports.ts';
import { resolveUserPath } from '../../../features/shared/paths.ts';
import { listKeyWarnings } from '../../../features/shared/signing-keys.ts';
import { openVault } from '../../../features/shared/vaults.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import { readCurrentSettings } from '../../../vault/chain/settings.ts';
import { readVaultFormat } from '../../../vault/format.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { type ChainStatus, chainStatusNouns, chainStatusText, listChainWarnings } from '../../render/chain/status.ts';
import { memberBrief, memberStatusNouns, unreadableNouns, unreadableText } from '../../render/members/members.ts';
import { type NodeStatus, overdue, statusNouns, statusText } from '../../render/sets/status.ts';

interface Options {
  readonly watch?: boolean;
}

/** Each redraw of a vault in a bucket costs some requests. */
const WATCH_EVERY_MS = 5000;

export function define(command: Command, act: HandlerFactory): void {
  command.option('--watch', 'refresh every 5 seconds until Ctrl-C').action(act<Options>(status));
}

export async function status(shell: CliContext, { watch }: Options): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const askOutside = outside(shell, loaded);
  for (;;) {
    const outcome = await statusNow(shell, loaded, askOutside);
    if (watch !== true || !(await shell.redraw(outcome.text))) return outcome;
    await sleep(WATCH_EVERY_MS, undefined, { signal: shell.signal });
  }
}

/** Asks databases' servers, RDS, the network, and who has the keys about a node. `--watch` does this only once a minute. */
const outside = (shell: CliContext, loaded: LoadedConfig) =>
  withCache(shell.clock, async (_newest, vault: Vault, node: SetNode, last: Standing['last']) => ({
    left: await leftOnServers(shell, loaded, vault, last),
    ...(await holdersOf(shell, loaded, node)),
    ...(last && { logs: await behindByLog(shell, loaded, node) }),
    ...(last && { upgraded: await upgradeSinceSet(node, last.value, shell.signal) }),
  }));

async function holdersOf(
  { clock, signal }: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
): Promise<Pick<NodeStatus, 'holders'>> {
  const ports = createNodePorts(loaded, () => clock.now(), signal);
  const holders = (await getSetLedger(node.protocol).fence?.listKeyHolders?.(node, ports)) ?? [];
  return holders.length === 0 ? {} : { holders };
}

async function statusNow(
  shell: CliContext,
  loaded: LoadedConfig,
  askOutside: ReturnType<typeof outside>,
): Promise<CommandResult> {
  const { configFile: file, config, path } = loaded;
  const { mtime: configuredAt } = await stat(resolveUserPath(shell.cwd, file));
  const vault = await openVault(config.vault, path);
  const now = shell.clock.now();
  const deployed = config.nodes.filter((node) => runsOnAws(config, node)).map(({ name }) => name);
  const all = deployed.length === 0 ? [] : await executionsOfAll(config, deployed);
  // Each of them can describe any execution, by its id.
  const [executions] = all;
  const live = executions && (await askedOr<Live | undefined>(() => liveExecutions(all), undefined));
  const nodes: NodeStatus[] = [];
  for (const node of [...config.nodes.filter(isSetNode), ...getPayloadNodes(config)]) {
    const everySeconds = getIntervalSeconds(node);
    const found = await standingOf(vault, node.name, now);
    const running = live?.answer;
    const { answer: standing } =
      running === undefined || executions === undefined
        ? { answer: found }
        : await askedOr(() => withoutGone(found, running, executions), found);
    const asked = await askedOr(
      () => inProgressOf(vault, standing, live?.answer ?? [], executions),
      await inProgressOf(vault, standing, [], undefined),
    );
    const unasked = live?.unasked ?? asked.unasked;
    const { last } = standing;
    nodes.push({
      ...standing,
      everySeconds,
      enabled: node.enabled,
      configuredAt,
      inProgress: asked.answer,
      ...(last && { age: classifySetAge(oldestOf(standing), now, getRestorePolicy(node)) }),
      ...(await askOutside(`${node.name}/${last?.value.seq}`, vault, node, last)),
      ...(unasked !== undefined && { unasked }),
    });
  }
  const chains = await Promise.all(config.nodes.flatMap((node) => chainStatusOf(vault, node, configuredAt, now)));
  const { statuses: standings, unreadable, lost } = await lookAtMembers(vault);
  const told = [...nodes, ...chains];
  const warnings = [
    ...chains.flatMap((chain) => listChainWarnings(chain, now)),
    ...(await stoppedNodes(loaded)),
    ...(await listSourceWarnings(vault, config)),
    ...(await orNone(networkWarnings(vault, config))),
    ...(await orNone(listKeyWarnings(loaded))),
  ];
  const late = told.some((node) => overdue(node, now));
  const age = told.every(({ last }) => last === undefined) ? 'NO_SETS' : late ? 'OVERDUE' : 'ON_TIME';
  return {
    exit: 0,
    code: unreadable.length + lost.length > 0 || told.some(({ damaged }) => damaged.length > 0) ? 'DAMAGED' : age,
    data: {
      network: config.network,
      vault: vault.url,
      nodes: nodes.map((node) => statusNouns(node, now)),
      chains: chains.map((chain) => chainStatusNouns(chain, now)),
      members: [...standings.map(memberStatusNouns), ...unreadable.map(unreadableNouns)],
      warnings,
    },
    text: [
      ...statusText(config.network, vault.url, nodes, now),
      ...chains.flatMap((chain) => ['', ...chainStatusText(chain, now)]),
      ...standings.flatMap((each) => ['', ...memberBrief(each, now, isOff({ loaded }, each.member))]),
      ...unreadable.flatMap((each) => ['', ...unreadableText(each)]),
      ...[...lost, ...warnings].flatMap((each) => ['', each]),
    ],
  };
}

/** When the newest set's oldest capture started. Later changes are missing in the set. */
const oldestOf = ({ last, capturedAt }: Standing): string =>
  Object.values(capturedAt).reduce(
    (oldest, at) => (Date.parse(at) < Date.parse(oldest) ? at : oldest),
    last?.value.sealedAt ?? '',
  );

/** Nodes that do not run because a backup on this machine has stopped them. */
async function stoppedNodes(loaded: LoadedConfig): Promise<string[]> {
  const halts = await Promise.all(loaded.config.nodes.map(({ name }) => haltOf(loaded, name)));
  return halts.flatMap((halt) => (halt === undefined ? [] : [`${halt.message}. ${halt.remedy}`]));
}

/** Warns if the vault belongs to another network. */
async function networkWarnings(vault: Vault, { network }: Config): Promise<string[]> {
  const format = await readVaultFormat(vault);
  if (format === undefined || format.network === network) return [];
  return [`The vault belongs to network ${format.network}, not ${network}: no backup of this config can go there.`];
}

/** `status` also works without the signing key, such as on another machine. */
const orNone = (warnings: Promise<string[]>): Promise<string[]> =>
  warnings.catch((error: unknown) => {
    if (error instanceof LedgerholdError) return [];
    throw error;
  });

/** Empty for a node that is not a chain. */
function chainStatusOf(vault: Vault, node: AnyNode, configuredAt: Date, now: Date): Promise<ChainStatus>[] {
  if (!isChainNode(node)) return [];
  const status = async () => {
    const settings = await readCurrentSettings(vault, node.name, getInitialSettings(node));
    const { enabled } = settings;
    return {
      ...(await chainStandingOf(vault, node.name, now)),
      enabled,
      configuredAt,
      everySeconds: settingsEvery(settings),
    };
  };
  return [status()];
}
