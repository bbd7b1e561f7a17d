import { findLongCopyQueues } from '#config/aws/copy-queue.ts';
import { type AwsProblem, findAwsProblems } from '#config/aws/problems.ts';
import { computeCopyBudgets } from '#config/aws/snapshots.ts';
import { isVaultPendingDeployment } from '#config/for-deployment.ts';
import { runsOnAws, writesUnencrypted } from '#config/from-aws.ts';
import type { EthereumNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getInitialChainSettings } from '#config/sets/every.ts';
import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import type { SnapshotBudget } from '#core/retention/snapshot-budget.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { countBftAgreement } from '#protocols/ethereum/nodes/quorum.ts';
import { NODE_FILES, readIdentityRecords } from '#vault/chain/identity.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import { listKeyFingerprints } from '#vault/logs/trust.ts';
import { type Dumper, PG_DUMP } from '../../backup/capture/database-capture.ts';
import { readChainBackupStatus } from '../../backup/chain/status.ts';
import { type CheckedBudget, computeRdsSnapshotBudgets } from '../../backup/snapshot-budget.ts';
import { undeployedVault } from '../../backup/undeployed-vault.ts';
import { measureRetrievalFees, type RetrievalFee } from '../../checks/vault/retrieval-fees.ts';
import { selectNamedOrEnabledNodes } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { estimateNetworkCost, type MonthlyCost } from '../cost/cost.ts';
import { type GivenSize, isSizeGiven } from '../cost/given-size.ts';
import { type NodeBackupPlan, planNodeBackup } from './node-plan.ts';

/** With a size, the plan is that of a new installation, and the vault is not read. */
export interface BackupPlanRequest extends GivenSize {
  /** The node whose backup is planned. Default: all enabled nodes. */
  readonly node?: string;
  /** A JSON file with prices in US dollars, which override the built-in ones. */
  readonly prices?: string;
  /** Replaces `pg_dump`, for the demo. */
  readonly dumper?: Dumper;
}

export interface ChainBackupPlan {
  readonly node: EthereumNode & { readonly agreement: 'all' | number };
  /** The config has no `agreement`, so that of `node` is the most that a run can ask for. */
  readonly isDefaultAgreement: boolean;
  readonly everySeconds: number;
  /** The first block that the next run exports. */
  readonly next: number;
  /** How many validators' keys the vault has. */
  readonly storedKeys: number;
}

export interface BackupPlan {
  readonly network: string;
  /** The vault's URL, or a placeholder if `isVaultPending`. */
  readonly vault: string;
  /** The config names no vault, because `cdk deploy` will create it. */
  readonly isVaultPending: boolean;
  /** The request gave a size, so the plan says nothing about the stored backups. */
  readonly isForGivenSize: boolean;
  /** Describes how artifacts are encrypted. */
  readonly encrypted: string;
  /** The file or the KMS key that signs. */
  readonly signingKey: string;
  readonly nodes: readonly NodeBackupPlan[];
  readonly chains: readonly ChainBackupPlan[];
  readonly snapshotBudgets: readonly CheckedBudget[];
  /** The same for the copies in the second vault's account. */
  readonly copyBudgets: readonly SnapshotBudget[];
  readonly retrievalFees: readonly RetrievalFee[];
  readonly problems: readonly AwsProblem[];
  /** Undefined if no part of the network is on AWS. */
  readonly cost: MonthlyCost | undefined;
}

/**
 * Works out what the next backup would do and cost. Reads the config's secrets, the vault, and the lists of RDS and volume
 * snapshots. Calls no database and no node. The context's config may be parsed with `parseConfigWithPlaceholderVault`.
 */
export async function planBackups(ctx: Context, request: BackupPlanRequest = {}): Promise<BackupPlan> {
  const { config } = ctx;
  const isVaultPending = isVaultPendingDeployment(ctx.configFile, ctx.configText);
  const isForGivenSize = isSizeGiven(request);
  const configured = isVaultPending ? undeployedVault : await ctx.openVault();
  const vault = isForGivenSize ? undeployedVault : configured;
  const inForce = await mapConcurrent(config.nodes, async (node) =>
    isChainNode(node) ? { ...node, enabled: (await readChainSettings(vault, node)).enabled } : node,
  );
  const selected = selectNamedOrEnabledNodes({ ...config, nodes: inForce }, request.node);
  const chains = await Array.fromAsync(selected.filter(isChainNode), (node) =>
    planChainBackup(vault, node, ctx.clock.now()),
  );
  const setNodes = selected.filter((each) => !isChainNode(each));
  const nodes = await Array.fromAsync(setNodes, (node) => planNodeBackup(ctx, vault, node, request.dumper ?? PG_DUMP));
  return {
    network: config.network,
    vault: configured.url,
    isForGivenSize,
    isVaultPending,
    encrypted: describeEncryption(config),
    signingKey: config.signing.keyFile ?? config.signing.kms ?? '',
    nodes,
    chains,
    cost: await estimateNetworkCost(ctx, { nodes, chains }, vault, request),
    snapshotBudgets: computeRdsSnapshotBudgets(config),
    copyBudgets: computeCopyBudgets(config),
    retrievalFees: isForGivenSize ? [] : await measureRetrievalFees(ctx, vault, selected),
    problems: [...findAwsProblems(config), ...findLongCopyQueues(config)].filter(
      ({ subject }) => subject === config.network || selected.some(({ name }) => name === subject),
    ),
  };
}

/** Whether the runs of a planned node cannot succeed. */
export const hasFailingNode = ({ problems }: BackupPlan): boolean =>
  problems.some(({ severity }) => severity === 'fail');

/** `ledgerhold nodes set` overrides the config. */
const readChainSettings = (vault: Vault, node: EthereumNode) =>
  readStoredOrDefaultSettings(vault, node.name, getInitialChainSettings(node));

async function planChainBackup(vault: Vault, node: EthereumNode, now: Date): Promise<ChainBackupPlan> {
  const { last } = await readChainBackupStatus(vault, node.name, now);
  const everySeconds = getChainIntervalSeconds(await readChainSettings(vault, node));

  const most = countBftAgreement(node.validators.length);
  const agreement = node.agreement ?? (most === node.validators.length ? 'all' : most);

  return {
    node: { ...node, agreement },
    isDefaultAgreement: node.agreement === undefined,
    everySeconds,
    next: (last?.value.head?.number ?? -1) + 1,
    storedKeys: await countStoredKeys(vault, node),
  };
}

/** A plan needs no access to the signing key, so it takes the vault's own public keys. */
async function countStoredKeys(vault: Vault, { name }: EthereumNode): Promise<number> {
  const records = await readIdentityRecords(vault, NODE_FILES, name, await listKeyFingerprints(vault));
  const ids = records.flatMap(({ id, hasKeyOf, owner }) => (owner === '' ? [] : (id ?? hasKeyOf ?? [])));

  return new Set(ids).size;
}

function describeEncryption(config: Config): string {
  const { encryption } = config;
  if (encryption === 'none') {
    const onAws = config.nodes.some((node) => runsOnAws(config, node));
    return onAws && !config.nodes.some((node) => writesUnencrypted(config, node))
      ? 'by the key of the deployed stack'
      : 'NO: encryption: none';
  }
  if (encryption.kms !== undefined) return `by KMS, ${encryption.kms}`;

  const byAge = `by age, to ${formatCount(encryption.recipients.length, 'recipient')}`;
  const isOnAws = config.nodes.some((node) => runsOnAws(config, node));
  return isOnAws ? `${byAge}; the stack’s KMS key Backups decrypts them too` : byAge;
}
