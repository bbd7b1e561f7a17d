import * as z from 'zod';
import { countDeployedResources } from '#config/aws/deployed.ts';
import { planCopyDrillTasks, planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getDrilledNodes, listOldestTested } from '#config/aws/drilled-nodes.ts';
import {
  getDeploymentIfChainRunsOnAws,
  isSecondVaultCopiedOnAws,
  runsOnAws,
  usesIntermediateCopies,
} from '#config/from-aws.ts';
import type { EthereumNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import { CHAIN_ASSUMPTIONS, type ChainLoad } from '#core/cost/chain-cost.ts';
import { COST_ASSUMPTIONS, type Cost, estimateMonthlyCost, type Load, type NodeLoad } from '#core/cost/cost.ts';
import { DELIVERY_ASSUMPTIONS } from '#core/cost/member-calls.ts';
import type { MemberCost } from '#core/cost/member-cost.ts';
import { getRegionPrices, Prices } from '#core/cost/prices.ts';
import { SNAPSHOT_ASSUMPTIONS } from '#core/cost/snapshot-cost.ts';
import { countStoredSets } from '#core/cost/stored-sets.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import { RDS } from '#core/kinds/rds.ts';
import { parseJsonText } from '#core/parsing/json.ts';
import { describeSchemaError } from '#core/parsing/schema-error.ts';
import { getPruningWindows } from '#core/retention/node-settings.ts';
import {
  countSetsAfterDays,
  listKeptAgesAfterDays,
  type RetainedSchedule,
} from '#core/retention/retention-estimate.ts';
import { findPruningWindowHours } from '#core/sets/pruning-windows.ts';
import { keepsAll, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { formatRdsAddress, SnapshotReference } from '#core/snapshots/snapshots.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';
import type { Vault } from '#core/vault.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { findNewestSetSeq, readManifest, type StoredManifest } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readWorkflowDefinition } from '../../backup/run-backup.ts';
import { getNodeRetention } from '../../backup/snapshot-budget.ts';
import { listSnapshotSources } from '../../backup/snapshot-sources.ts';
import type { Context } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { assumeNodeSize, describeGivenSize, type GivenSize } from './given-size.ts';
import { estimateMemberCosts, measureChain } from './member-cost.ts';
import { listMovedFiles } from './moved-files.ts';

/** The monthly cost on AWS, and the assumptions. */
export interface MonthlyCost extends Cost {
  /** `total` is for what the vaults hold after the first month. This is the same after the first year. */
  readonly totalAfterYear: number;
  /** Region, date and origin of the prices. */
  readonly prices: string;
  readonly assumptions: readonly string[];
  /** For each member with a bucket on AWS. Not part of the sum, which is for the network's own backups. */
  readonly members: readonly MemberCost[];
}

export interface CostedNode {
  readonly prepared: PreparedNode;
  readonly everySeconds: number;
}

export interface CostedChain {
  readonly node: EthereumNode;
  readonly everySeconds: number;
}

/**
 * Estimates the monthly cost on AWS from the newest sets. A prices file overrides the built-in prices. Undefined if no
 * part of the network is on AWS. Rejects with `UsageError` if the prices are invalid.
 */
export async function estimateNetworkCost(
  { config, resolvePath }: Context,
  { nodes, chains }: { readonly nodes: readonly CostedNode[]; readonly chains: readonly CostedChain[] },
  vault: Vault,
  { prices: pricesFile, ...given }: GivenSize & { readonly prices?: string },
): Promise<MonthlyCost | undefined> {
  const overrides = pricesFile === undefined ? {} : await readPriceOverrides(resolvePath(pricesFile));
  const s3 = config.vault.s3;
  if (config.aws === undefined && s3 === undefined) return undefined;
  const region = config.aws?.region ?? s3?.region ?? '';
  const { prices, source } = getRegionPrices(region, overrides);
  const assumptions = new Set(describeGivenSize(given));
  const loads = await Array.fromAsync(nodes, (node) => estimateNodeCostInputs(node, config, vault, assumptions, given));
  if (nodes.some(({ prepared }) => runsOnAws(config, prepared.node)))
    for (const text of listBackupAssumptions()) assumptions.add(text);
  const chainLoads = await Array.fromAsync(chains, (each) =>
    estimateChainCostInputs(each, config, vault, assumptions, given),
  );
  if (chainLoads.some(({ onAws }) => onAws)) {
    assumptions.add(`${CHAIN_ASSUMPTIONS.fileSeconds} s to export a file of a chain`);
  }
  const deployed = config.aws === undefined ? undefined : countDeployedResources(config);
  const second = config.secondVault?.s3;
  const secondVault = second && (second.region === region ? 'same Region' : 'other Region');
  const names = [...nodes.map(({ prepared }) => prepared), ...chains].map(({ node }) => node.name);
  const drillTasks = [planDrillTasks(config), planCopyDrillTasks(config)].flatMap((plan) =>
    names.flatMap((name) => {
      const everyDays = plan && getMeanTestDays(plan.nodes, name, plan.everyDays, plan.oldestEveryDays);
      return plan === undefined || everyDays === undefined ? [] : { everyDays, size: plan.size };
    }),
  );
  const getLoad = (days: number): Load => ({
    days,
    nodes: loads.map((after) => after(days)),
    chains: chainLoads,
    moved: listMovedFiles(
      config,
      [...nodes.map(({ prepared }) => prepared), ...chains],
      [...loads.map((after) => after(days)), ...chainLoads],
      days,
    ),
    deployed,
    drillTasks,
    s3: s3 !== undefined,
    secondVault,
    snapshotCopies: isSecondVaultCopiedOnAws(config) ? secondVault : undefined,
    readBack: {
      bytesPerDay: config.readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY,
      vaults: config.secondVault === undefined ? 1 : 2,
    },
  });
  const backup = parseAllowedMachine(await readWorkflowDefinition('backup'));
  const chain = parseAllowedMachine(await readWorkflowDefinition('chain'));
  const cost = estimateMonthlyCost({ backup, chain }, getLoad(30), prices);
  const totalAfterYear = estimateMonthlyCost({ backup, chain }, getLoad(365), prices).total;
  const members = await estimateMemberCosts({ config, region }, vault, overrides, given);
  if (members.length > 0) assumptions.add(MEMBER_ASSUMPTION);
  return { ...cost, totalAfterYear, prices: source, assumptions: [...assumptions], members };
}

/** Resolves to the node's load after a number of days. */
async function estimateNodeCostInputs(
  { prepared, everySeconds }: CostedNode,
  config: Config,
  vault: Vault,
  assumptions: Set<string>,
  given: GivenSize,
): Promise<(days: number) => NodeLoad> {
  const { node, plan } = prepared;
  const newest = await readNewestManifestIfIntact(vault, node.name);
  const onAws = runsOnAws(config, node);
  const databases = Object.values(node.components);
  const sources = [...new Map(listSnapshotSources(node).map((source) => [formatRdsAddress(source), source])).values()];
  const dumped = databases.filter(({ postgres }) => postgres !== undefined).length;
  const references = newest === undefined ? [] : await readSnapshotReferences(vault, newest);
  const assumed = assumeNodeSize(given, { name: node.name, dumped, snapshots: sources.length });
  // Until a set says otherwise, a cluster is taken to be Aurora.
  const snapshots = sources.map(({ kind }, index) => ({
    size: references[index]?.allocatedGibibytes ?? assumed.snapshotGibibytes,
    isAurora: references[index]?.engine.startsWith('aurora') ?? kind === 'cluster',
  }));
  if (newest === undefined || references.length < sources.length) {
    for (const text of assumed.assumptions) assumptions.add(text);
  }
  const keep = getNodeRetention(config, node);
  const maxGapHours = findPruningWindowHours(getPruningWindows([node]), node.name, newest?.value);
  if (keepsAll(keep)) assumptions.add('without `retention` nothing is removed, and each month adds as many backups');
  if (snapshots.some(({ isAurora }) => isAurora)) assumptions.add(AURORA_ASSUMPTION);

  const listSnapshotAges = (policy: RetentionPolicy, days: number): number[] =>
    snapshots.length === 0 ? [] : listKeptAgesAfterDays(days, { keep: policy, everySeconds, maxGapHours });
  return (days) => ({
    onAws,
    everySeconds,
    waves: plan.waves.map((wave) => wave.length),
    edges: Object.values(plan.predecessors).reduce((sum, before) => sum + before.length, 0),
    hasSecrets: onAws && (getSetLedger(node.protocol).secretsOnAws ?? 0) > 0,
    probedDatabases: countProbedDatabases(prepared),
    storedBytes: newest === undefined ? assumed.dumpBytes : sumArtifactBytes(newest),
    snapshotGibibytes: snapshots.map(({ size }) => size),
    auroraGibibytes: snapshots.filter(({ isAurora }) => isAurora).map(({ size }) => size),
    snapshotAges: listSnapshotAges(keep, days),
    copyAges: listSnapshotAges(config.secondVault?.retention ?? {}, days),
    hasIntermediateCopies: usesIntermediateCopies(config),
    ...countSets(config, { keep, everySeconds, maxGapHours }, days),
    dumpTasks: node.archiveOf === undefined ? undefined : node.fargate && { ...node.fargate, count: dumped },
    copyDrillDays: config.secondVault?.drills?.every,
    drillDays: getMeanTestDays(
      getDrilledNodes(config),
      node.name,
      config.aws?.drills?.every,
      config.aws?.drills?.oldestEvery,
    ),
  });
}

/** Only Canton's own nodes have keys and packages. */
function countProbedDatabases({ node, components }: PreparedNode): number {
  if (node.probe === undefined) return 0;

  const inRds = listSnapshotSources(node).map(({ component }) => component);
  const cantonRoles: readonly string[] = ['participant', 'sequencer', 'mediator'];
  return components.filter(({ component, role }) => inRds.includes(component) && cantonRoles.includes(role)).length;
}

/** The mean time between two tests of a node, of its newest or its oldest backup. Undefined if it is not among `tested`. */
function getMeanTestDays(
  tested: Parameters<typeof listOldestTested>[0],
  name: string,
  everyDays: number | undefined,
  oldestEveryDays: number | undefined,
): number | undefined {
  const own = tested.filter(({ node }) => node === name);
  if (own.length === 0 || everyDays === undefined) return undefined;

  const testsOldest = oldestEveryDays !== undefined && listOldestTested(own, oldestEveryDays).length > 0;
  return testsOldest ? 1 / (1 / everyDays + 1 / oldestEveryDays) : everyDays;
}

async function estimateChainCostInputs(
  { node, everySeconds }: CostedChain,
  config: Config,
  vault: Vault,
  assumptions: Set<string>,
  given: GivenSize,
): Promise<ChainLoad> {
  const { history, newest } = await measureChain(vault, node.name, given);
  const onAws = getDeploymentIfChainRunsOnAws(config, node) !== undefined;
  if (newest.files > 0) return { onAws, everySeconds, run: newest, storedBytes: history.bytes };
  const { bytesPerSecond } = CHAIN_ASSUMPTIONS;
  assumptions.add(
    `one file a run of ${node.name}, with ${bytesPerSecond / 1000} kB for each second, because its newest run has none`,
  );
  return { onAws, everySeconds, run: { files: 1, bytes: everySeconds * bytesPerSecond }, storedBytes: history.bytes };
}

const readNewestManifestIfIntact = async (vault: Vault, node: string): Promise<StoredManifest | undefined> => {
  const seq = await findNewestSetSeq(vault, node);
  // A damaged manifest counts as no set here. `status` and `verify` report the damage.
  return seq === 0 ? undefined : readOrAddFinding([], getManifestKey(node, seq), () => readManifest(vault, node, seq));
};

const sumArtifactBytes = ({ value }: StoredManifest): number =>
  value.components.flatMap(({ artifacts }) => artifacts).reduce((sum, { size }) => sum + size, 0);

async function readSnapshotReferences(vault: Vault, { value }: StoredManifest): Promise<SnapshotReference[]> {
  const references: SnapshotReference[] = [];
  // Databases on the same instance refer to the same snapshot.
  for (const key of new Set(value.components.flatMap(({ artifacts }) => artifacts.map((each) => each.key)))) {
    if (!RDS.ownsId(key)) continue;
    const reference = await readOrAddFinding([], key, () => readDocument(vault, key, SnapshotReference));
    if (reference !== undefined) references.push(reference.value);
  }
  return references;
}

function countSets({ aws, secondVault }: Config, schedule: RetainedSchedule, days: number) {
  const { keep } = schedule;
  const lockDays = aws?.objectLock?.artifacts ?? DEFAULT_LOCK.artifactDays;
  const countKept = (policy: RetentionPolicy) => countSetsAfterDays(days, { ...schedule, keep: policy });
  const countStored = (policy: RetentionPolicy) =>
    aws === undefined ? countKept(policy) : countStoredSets(days, { ...schedule, keep: policy }, lockDays);
  const own = secondVault?.retention ?? {};
  // The second vault deletes files only after the first has.
  const second = { setsStored: Math.max(countStored(own), countStored(keep)) };
  return { setsKept: countKept(keep), setsStored: countStored(keep), second };
}

const listBackupAssumptions = (): string[] => [
  `${COST_ASSUMPTIONS.snapshotSeconds / 60} minutes until a snapshot is available, ${SNAPSHOT_ASSUMPTIONS.changedShare * 100} % of a database changed in ${SNAPSHOT_ASSUMPTIONS.changeHours} hours`,
  `${COST_ASSUMPTIONS.lambdaSeconds} s for a call of a step`,
  'without free tiers, tax, and the Lambdas of the watchdog, of retention and of the second vault',
];

const AURORA_ASSUMPTION =
  'a backup retention period of one day for Aurora, whose snapshots are free within that period';

const MEMBER_ASSUMPTION = `${DELIVERY_ASSUMPTIONS.objectsPerSecond} objects a second are delivered to a member, which pays for its own bucket; each run of a chain is as large as the newest`;

async function readPriceOverrides(pricesFile: string): Promise<Partial<Prices>> {
  const remedy = `Give a JSON object with any of ${Object.keys(Prices.shape).join(', ')}, in US dollars.`;
  try {
    return Prices.partial().parse(parseJsonText(await readTextFile(pricesFile))) as Partial<Prices>;
  } catch (cause) {
    const why = cause instanceof z.ZodError ? describeSchemaError(cause) : (cause as Error).message;
    throw new UsageError(`the prices in ${pricesFile} cannot be used: ${why}`, remedy);
  }
}
