import type { Command } from 'commander';
import { getIntervalSeconds } from '../../../config/every.ts';
import { isVaultPendingDeployment, parseForPlan } from '../../../config/for-deployment.ts';
import type { AnyNode, EthereumNode } from '../../../config/nodes.ts';
import { isChainNode } from '../../../config/order.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import type { Keep } from '../../../core/snapshots/budget.ts';
import { SnapshotsUnavailable } from '../../../core/snapshots/janitor.ts';
import type { Vault } from '../../../core/vault.ts';
import { type Dumper, PG_DUMP } from '../../../features/backup/capture/database-capture.ts';
import { chainStandingOf } from '../../../features/backup/chain/standing.ts';
import { databaseVolumes, maxGapHours, ownSnapshots, ownVolumes } from '../../../features/backup/own-snapshots.ts';
import { keepOf, snapshotBudgetsOf } from '../../../features/backup/snapshot-budget.ts';
import { snapshotCall, snapshotSources } from '../../../features/backup/snapshot-sources.ts';
import { standingOf } from '../../../features/backup/standing.ts';
import { vaultToCome } from '../../../features/backup/vault-to-come.ts';
import { warningsOf } from '../../../features/backup/warnings.ts';
import { windowWarning } from '../../../features/restore/plan/wal/window.ts';
import { type LoadedConfig, loadConfig, selectNodes } from '../../../features/shared/config.ts';
import { type PreparedNode, prepareNode } from '../../../features/shared/nodes.ts';
import { readConfigPublicKeys } from '../../../features/shared/signing-keys.ts';
import { openVault } from '../../../features/shared/vaults.ts';
import { costOf } from '../../../features/status/cost/cost.ts';
import { getSetLedger, listFetchedComponents } from '../../../protocols/registry.ts';
import { describeSnapshotCall } from '../../../protocols/volumes.ts';
import { findNewestSetSeq } from '../../../vault/manifests.ts';
import { planRetention, type RetentionPlan, RetentionRefused } from '../../../vault/sets/retain.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { type ChainPlan, chainPlanNouns, chainPlanText } from '../../render/chain/plan.ts';
import { costNouns, costText } from '../../render/cost.ts';
import { type NodePlan, planNouns, planText } from '../../render/sets/plan.ts';
import { budgetLines, budgetNouns } from '../../render/sets/snapshot-budget.ts';

interface Options {
  readonly node?: string;
  readonly prices?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'this node only')
    .option('--prices <file>', 'JSON with prices in US dollars, which replace those of the built-in table')
    .action(act<Options>((shell, options) => plan(shell, options)));
}

/**
 * Reads the config with its secrets, the vault's list of sets, and the lists of snapshots in RDS and of volumes, if any.
 * Calls no database and no node. `dumper`: a replacement for the demo.
 */
export async function plan(
  shell: CliContext,
  options: Options,
  { dumper = PG_DUMP }: { readonly dumper?: Dumper } = {},
): Promise<CommandResult> {
  const loaded = await loadConfig(shell, parseForPlan);
  const isToCome = isVaultPendingDeployment(loaded.configFile, loaded.configText);
  const vault = isToCome ? vaultToCome : await openVault(loaded.config.vault, loaded.path);
  const nodes: NodePlan[] = [];
  const meant = selectNodes(loaded.config, options.node);
  const chains: ChainPlan[] = [];
  for (const node of meant.filter(isChainNode)) chains.push(await chainPlanOf(node, vault, shell.clock.now()));
  for (const node of meant.filter((each) => !isChainNode(each))) {
    nodes.push(await planOf(node, { shell, loaded, vault }, dumper));
  }
  const cost = await costOf(shell, loaded, { nodes, chains }, vault, options.prices);
  const budgets = snapshotBudgetsOf(loaded.config);
  return {
    exit: 0,
    code: 'PLANNED',
    data: {
      ...planNouns(loaded, vault.url, nodes),
      chains: chains.map(chainPlanNouns),
      snapshots: budgets.map(budgetNouns),
      cost: costNouns(cost),
    },
    text: planText(loaded, vault.url, nodes, [
      ...chains.flatMap(chainPlanText),
      ...budgetLines(budgets),
      ...costText(cost),
      '',
      `Nothing was called or changed. ${isToCome ? 'After `cdk deploy`, its schedule' : '`ledgerhold backup`'} starts this run.`,
    ]),
  };
}

async function chainPlanOf(node: EthereumNode, vault: Vault, now: Date): Promise<ChainPlan> {
  const { last } = await chainStandingOf(vault, node.name, now);
  return { node, everySeconds: getIntervalSeconds(node), next: (last?.value.head?.number ?? -1) + 1 };
}

interface World {
  readonly shell: CliContext;
  readonly loaded: LoadedConfig;
  readonly vault: Vault;
}

async function planOf(node: AnyNode, world: World, dumper: Dumper): Promise<NodePlan> {
  const { loaded, vault } = world;
  const prepared = await prepareNode(loaded, node);
  const keep = keepOf(loaded.config, prepared.node);
  const retained = await retainedOf(node.name, keep, world);
  const everySeconds = getIntervalSeconds(prepared.node);
  const isDumped = prepared.databases.size > 0 && (await findNewestSetSeq(vault, node.name)) > 0;
  const late = isDumped
    ? windowWarning(await standingOf(vault, node.name, world.shell.clock.now()), everySeconds)
    : undefined;
  return {
    prepared,
    keep,
    everySeconds,
    calls: callsOf(prepared, dumper),
    ...('refused' in retained ? {} : { retained: retained.sets }),
    warnings: [
      ...(await warningsOf(loaded, prepared, vault)),
      ...('refused' in retained ? [retained.refused] : []),
      ...(late === undefined ? [] : [late]),
    ],
  };
}

/** What retention would do after the next run, or why it would refuse. */
async function retainedOf(
  node: string,
  keep: Keep,
  { shell, loaded, vault }: World,
): Promise<Pick<RetentionPlan, 'sets'> | { readonly refused: string }> {
  if ((await findNewestSetSeq(vault, node)) === 0) return { sets: [] };
  const now = shell.clock.now();
  const { timeZone } = loaded.config;
  const publicKeys = await readConfigPublicKeys(loaded);
  try {
    const snapshots = await ownSnapshots(loaded.config, node);
    const volumes = await (await ownVolumes(shell, loaded.config, node))?.list(node);
    return await planRetention({
      vault,
      node,
      keep,
      timeZone,
      publicKeys,
      now,
      maxGapHours,
      ...(snapshots && { snapshots }),
      ...(volumes && { volumes }),
    });
  } catch (error) {
    // Errors of kubectl and EC2 are failures of captures too.
    const isRefused = [RetentionRefused, SnapshotsUnavailable, CaptureFailed].some((known) => error instanceof known);
    if (isRefused && error instanceof LedgerholdError) return { refused: error.message };
    throw error;
  }
}

/** By component: the call that a run makes. */
function callsOf({ node, databases }: PreparedNode, dumper: Dumper): ReadonlyMap<string, string> {
  const calls = new Map<string, string>();
  const isQuiet = getSetLedger(node.protocol).writers?.(node) !== undefined;
  const moment = isQuiet ? ', from a snapshot while its writers are stopped' : '';
  for (const [component, source] of databases) calls.set(component, `${dumper.does(source)}${moment}`);
  for (const [component, volume] of databaseVolumes(node)) {
    calls.set(component, `${describeSnapshotCall(volume)}, while its writers are stopped`);
  }
  const sources = snapshotSources(node);
  for (const source of sources) {
    const isShared = sources.some(({ component, id }) => id === source.id && component !== source.component);
    const once = isQuiet || isShared ? ', once for all databases there' : '';
    calls.set(source.component, `${snapshotCall(source)}${once}${isQuiet ? ', while its writers are stopped' : ''}`);
  }
  for (const { component, call } of listFetchedComponents(node)) calls.set(component, call);
  return calls;
}
