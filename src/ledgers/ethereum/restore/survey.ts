import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { EthereumNode } from '#config/nodes.ts';
import type { BlockFile } from '#core/chain/chain.ts';
import { type LedgerholdError, readEach, readOrElse } from '#core/errors.ts';
import { isSubscribedToChain, wantsChainFiles } from '#core/members/delivery.ts';
import type { Conflict, SavedBlocks, Survivor } from '#core/restore/chain-plan.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { resolveRpcAddressSecrets } from '#features/backup/chain/source.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { BaseContext, VaultContext } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openVault, openVaultAt } from '#features/shared/vaults.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { type LiveNode, openLiveNode } from '#protocols/ethereum/restore/live-node.ts';
import { findLiveRulesDifferingFromGenesis } from '#protocols/ethereum/restore/rules.ts';
import { toRpcEndpoint } from '#protocols/schema/rpc-address.ts';
import { ignoreAbsentNode } from '#protocols/shared/answers.ts';
import { FIRST_SUMMARIZED_RUN } from '#vault/chain/listings.ts';
import { HISTORY, readHeadManifest } from '#vault/logs/manifest-log.ts';
import { readMembers } from '#vault/members/members.ts';
import { openBlockFile } from './block-file.ts';
import { listSavedBlockFiles, saveSurvivorBlocks } from './saved-blocks.ts';
import { findChainNode } from './settings.ts';
import {
  type BlockHashSource,
  compareSurvivorWithBackup,
  markSurvivorsOffHighestBranch,
  openHistoryBranch,
} from './survivors.ts';
import { assertHistoryVerified, readValidHistory } from './valid-history.ts';

/** The blocks that are to be restored. */
export interface SurveyedChain {
  readonly network: string;
  readonly node: string;
  readonly vault: Vault;
  readonly records: readonly BlockFile[];
  readonly publicKeys: readonly string[];
}

/** The surviving nodes and copies of a chain, and their conflicts with the restore. */
export interface Survey {
  readonly survivors: Survivor[];
  readonly conflicts: Conflict[];
  readonly saved?: SavedBlocks | undefined;
}

/** A live node to compare with. `open` connects, and rejects with a `LedgerholdError` if its secret is missing. */
export interface NamedNode {
  readonly name: string;
  readonly isMonitor?: boolean;
  readonly open: () => Promise<LiveNode>;
}

/** Names a node by its host only, because the URL's path and credentials may be secret. */
export function toNamedNode(cliOptionName: string, url: string, signal: AbortSignal): NamedNode {
  const name = new URL(toRpcEndpoint({ name: cliOptionName, url }).url).host;
  return { name, open: async () => openLiveNode({ name, url }, signal) };
}

export function listNamedNodes(ctx: LoadedConfig, node: EthereumNode, signal: AbortSignal): NamedNode[] {
  return [{ ...node.monitor, name: 'the monitor' }, ...node.validators].map((each, index) => ({
    name: each.name,
    isMonitor: index === 0,
    open: async () => openLiveNode(await resolveRpcAddressSecrets(ctx, each.name, each), signal),
  }));
}

/** The config's entry for a chain. Undefined without a config, or with that of another network. */
export function findChainConfig(
  configured: LoadedConfig | undefined,
  { network, node }: Pick<SurveyedChain, 'network' | 'node'>,
): EthereumNode | undefined {
  return configured?.config.network === network ? findChainNode(configured.config, node) : undefined;
}

export interface ChainSurveyOptions {
  /** More survivors: URLs of nodes, and files of exported blocks. */
  readonly named?: readonly string[] | undefined;
  /** Saves the survivors' blocks in this folder, and counts those that are saved there as survivors. */
  readonly folder?: string;
}

type Candidate = NamedNode & { readonly kind?: 'file' };

/**
 * Compares the config's nodes and the named survivors with the blocks to restore and with the genesis, if it is known.
 * Rejects if a named one cannot be compared.
 */
export async function compareLiveNodesWithBackup(
  { signal, report, resolvePath }: BaseContext,
  configured: LoadedConfig | undefined,
  chain: SurveyedChain,
  genesis: unknown,
  { named = [], folder }: ChainSurveyOptions = {},
): Promise<Survey> {
  const config = findChainConfig(configured, chain);
  const backup = openHistoryBranch(chain.vault, chain.records);
  const saving = folder === undefined ? undefined : { folder, node: chain.node, backup, report };
  const userNamed = named.map((each) =>
    existsSync(resolvePath(each)) ? toNamedFile(resolvePath(each), backup) : toNamedNode('--survivor', each, signal),
  );
  const earlier = (saving === undefined ? [] : await listSavedBlockFiles(saving))
    .filter((path) => userNamed.every(({ name }) => name !== path))
    .map((path) => toNamedFile(path, backup));
  const candidates: Candidate[] = [
    ...userNamed,
    ...(configured && config ? listNamedNodes(configured, config, signal) : []),
    ...earlier,
  ];
  const all = await mapConcurrent(candidates, ({ name, kind, open }) =>
    compareSurvivorWithBackup({ name, kind: kind ?? 'node' }, open, backup),
  );
  assertAllSurvivorsCompared(all.slice(0, userNamed.length), '--survivor');
  // A saved file matters only while the backup has not got past its blocks.
  const nodes = candidates.filter(
    (each, n) => !earlier.includes(each) || ['ahead', 'unknown'].includes(all[n]?.state ?? ''),
  );
  const compared = await markSurvivorsOffHighestBranch(
    all.filter((_, n) => nodes.some((node) => node === candidates[n])),
    (index) => nodes[index]?.open(),
  );
  const { survivors, saved } =
    saving === undefined
      ? { survivors: compared, saved: undefined }
      : await saveSurvivorBlocks(compared, nodes, saving);
  const ours = nodes.filter((_, n) => !['unknown', 'other-chain'].includes(survivors[n]?.state ?? 'unknown'));
  const rules = genesis === undefined ? undefined : await compareGenesisWithNodeRules(ours, genesis);
  for (const { message } of rules?.failures ?? [])
    report({ type: 'warning', message: `not checked: whether the genesis has the rules of a node (${message})` });

  const conflicts = survivors.flatMap(listSurvivorConflicts);
  if (rules?.problem !== undefined) {
    conflicts.push({
      hazard: 'other-rules',
      why: `the genesis ${rules.problem}`,
      remedy: `${USE_CURRENT_GENESIS} Then make a new plan.`,
    });
  }
  return { survivors, conflicts, saved };
}

function toNamedFile(path: string, backup: BlockHashSource): Candidate {
  let opened: Promise<LiveNode> | undefined;
  return { name: path, kind: 'file', open: () => (opened ??= openBlockFile(path, backup)) };
}

export const USE_CURRENT_GENESIS =
  'Use the genesis file that the nodes run with now, with every transition and fork that the members have added.';

interface RuleComparison {
  /** The number of nodes that report their rules. */
  readonly compared: number;
  /** Completes the sentence "the genesis …". */
  readonly problem: string | undefined;
  /** Of the nodes that are there, and could not be asked. */
  readonly failures: readonly LedgerholdError[];
}

/** Compares a genesis with the rules that nodes run with. */
export async function compareGenesisWithNodeRules(
  nodes: readonly NamedNode[],
  genesis: unknown,
): Promise<RuleComparison> {
  const readRules = async ({ name, open }: NamedNode) => {
    const node = await open();
    const config = await node.readConfig();
    const hasDifferences = findLiveRulesDifferingFromGenesis(genesis, config).length > 0;
    return { name, config, head: hasDifferences ? await ignoreAbsentNode(node.readHead()) : undefined };
  };
  const { values: reports, failures } = await readEach(nodes, readRules);

  const shown = reports.filter(({ config }) => config !== undefined);
  const problems = shown.flatMap(({ name, config, head }) => {
    const missing = findLiveRulesDifferingFromGenesis(genesis, config, head);
    return missing.length === 0 ? [] : [`lacks rules that ${name} runs with: ${missing.join(', ')}`];
  });
  return { compared: shown.length, problem: problems[0], failures };
}

/**
 * Compares the copies at `extraVaultLocations`, the second vault, and the folders of registered members with the blocks
 * to restore. Only what a trusted key has signed counts. Rejects if one of `extraVaultLocations` cannot be compared.
 */
export async function compareVaultCopiesWithBackup(
  { resolvePath, signal, findConfig }: VaultContext,
  chain: SurveyedChain,
  extraVaultLocations: readonly string[] = [],
): Promise<Survey> {
  const userNamed = await Promise.all(
    extraVaultLocations.map((location) => openVaultAt({ resolvePath, findConfig }, location)),
  );
  const known = (await openOtherCopies(findConfig(), chain)).filter(
    (vault) => ![chain.vault, ...userNamed].some((each) => isSameVault(each, vault)),
  );
  const restored = openHistoryBranch(chain.vault, chain.records);
  const survivors = await mapConcurrent([...userNamed, ...known], (vault) => {
    const openCopyHistory = async () => {
      const prefix = await openCopyIfPrefix(chain, vault);
      if (prefix !== undefined) return prefix;

      const history = await readValidHistory(chain.node, { vault, publicKeys: chain.publicKeys, signal });
      if (chain.publicKeys.length > 0) assertHistoryVerified(history);
      return openHistoryBranch(vault, history.records);
    };
    return compareSurvivorWithBackup({ name: vault.url, kind: 'copy' }, openCopyHistory, restored);
  });
  assertAllSurvivorsCompared(survivors.slice(0, userNamed.length), '--compare');
  return { survivors, conflicts: survivors.flatMap(listSurvivorConflicts) };
}

/** A long copy that ends with a block of the restore has nothing more to offer, so its earlier runs are not read. */
async function openCopyIfPrefix(
  { node, vault, records }: SurveyedChain,
  copy: Vault,
): Promise<BlockHashSource | undefined> {
  if (records.length < FIRST_SUMMARIZED_RUN) return undefined;

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller then reads the whole copy, and reports its failure
  const manifest = await readOrElse(
    () => readHeadManifest(copy, HISTORY, node),
    () => undefined,
  );
  const head = manifest?.value.head;
  const index = records.findLastIndex(({ end }) => end.hash === head?.hash);
  return index === -1 ? undefined : openHistoryBranch(vault, records.slice(0, index + 1));
}

/** Lists the second vault and the members' folders. Omits members' buckets, which only their owners may list. */
async function openOtherCopies(configured: LoadedConfig | undefined, chain: SurveyedChain): Promise<Vault[]> {
  const { members } = await readMembers(chain.vault);
  const folders = members.flatMap(({ value }) =>
    value.destination?.kind === 'folder' && wantsChainFiles(value) && isSubscribedToChain(value, chain.node)
      ? [createFolderVault(join(value.destination.path, 'ledgerhold', chain.network, value.member))]
      : [],
  );
  const second = findChainConfig(configured, chain) === undefined ? undefined : configured?.config.secondVault;
  return configured === undefined || second === undefined ? folders : [await openVault(second, configured), ...folders];
}

/** Throws `UsageError`, so that a survivor that the operator has named is not skipped because of a typo. */
function assertAllSurvivorsCompared(survivors: readonly Survivor[], cliOptionName: string): void {
  const failed = survivors.find(({ state }) => state === 'unknown');
  if (failed !== undefined) throw new UsageError(failed.text, `Correct ${cliOptionName}, or leave it out.`);
}

/**
 * A node or file that is ahead is no conflict, because the restored nodes get its blocks. A vault copy that is ahead
 * conflicts with the restore.
 */
export function listSurvivorConflicts({ kind, state, name, text }: Survivor): Conflict[] {
  if (state === 'other-chain') {
    return [{ hazard: 'other-branch', why: text, remedy: 'Check its address, and that the plan is for this network.' }];
  }
  if (state === 'other-branch') {
    const remedy =
      'Agree with the members on one branch, and keep a copy of the other. Stop the nodes of the other branch, restore them too, and move its saved blocks away from the plan. Then make a new plan.';
    return [{ hazard: 'other-branch', why: text, remedy }];
  }
  if (kind !== 'copy' || state !== 'ahead') return [];
  return [{ hazard: 'newer-copy', why: text, remedy: `Make the plan from the highest copy: --vault ${name}.` }];
}
