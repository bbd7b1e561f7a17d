import { LedgerholdError } from '#core/errors.ts';
import type { ComponentName } from '#core/names.ts';
import type { Part } from '#core/restore/fit.ts';
import {
  createSetComparison,
  findPlannedSetOrTime,
  listNodesSourcesFirst,
  type PlannedChoices,
  prependPlannedPointInTimeState,
} from '#core/restore/fitting-sets.ts';
import { listAffectedPartsReadersFirst, type NetworkPlan } from '#core/restore/network-plan.ts';
import { findRelianceOfSets } from '#core/restore/reliance.ts';
import { listComponentRestores, listPassedConsistencyCheckTimes } from '#core/restore/restore-log.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getReadingIfKnown, type Invariant } from '#core/sets/positions.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { formatVaultAddress } from '#features/shared/vaults.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getProtocol } from '#protocols/registry.ts';
import { listManifestSeqsNewestFirst, listVaultSubfolderNames, readManifest } from '#vault/logs/manifests.ts';
import { readRestoredOrTrustedEntries } from '#vault/records/restores.ts';
import { formatPlanCommand } from '../../shared/commands.ts';
import type { ComparedSet } from '../../survey/choose-set.ts';
import { type PlannedPart, tryReadNewestEndReceipt } from '../../survey/members.ts';
import { getSetAgeLimit, listConfiguredDatabasesWithInvariants } from '../../survey/parts.ts';
import {
  type AssessedPart,
  addCandidateStatesFromSets,
  type PartWithoutSetStates,
  type ReadBackups,
  readStoredSets,
  type SurveyOptions,
} from '../../survey/stored-sets.ts';

/** A database that the newest manifest of a node has. */
export interface VaultPart extends PartWithoutSetStates {
  readonly component: ComponentName;
  readonly network: string;
  /** The node in RDS, if this is a database of its archive. */
  readonly archiveOf: string | undefined;
  /** The invariants of its protocol. */
  readonly laws: readonly Invariant[];
}

/**
 * Reads the databases of these nodes from their newest manifests. Only for protocols whose nodes depend on each other.
 */
export async function readDatabasesFromNewestManifests(vault: Vault, nodes: readonly string[]): Promise<VaultPart[]> {
  const found = await mapConcurrent(nodes, (node) => readDatabasesFromNewestValidManifest(vault, node));
  return found.flat();
}

/** Skips manifests that are damaged, or of a protocol that this version does not know. */
async function readDatabasesFromNewestValidManifest(vault: Vault, node: string): Promise<VaultPart[]> {
  for await (const seq of listManifestSeqsNewestFirst(vault, node)) {
    try {
      const manifest = await readManifest(vault, node, seq);
      if (manifest !== undefined) return listCrossNodeDatabaseParts(node, manifest.value);
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a failure of the vault is thrown, and an older manifest names the same databases
    } catch (error) {
      if (!(error instanceof LedgerholdError) || error instanceof VaultUnavailable) throw error;
    }
  }
  return [];
}

function listCrossNodeDatabaseParts(node: string, { network, protocol, components, facts }: Manifest): VaultPart[] {
  const { laws, roles, restore } = getProtocol(protocol);
  if (laws.every(({ withinNode }) => withinNode === true)) return [];
  return components
    .filter(({ role }) => roles[role]?.kind === 'database')
    .map(({ component, role, reads }) => ({
      id: `${node}/${component}`,
      node,
      component,
      role,
      reads: reads && `${node}/${reads}`,
      network,
      archiveOf: findArchivedNode({ facts }),
      states: [],
      policy: restore,
      isOwnLimit: false,
      laws,
    }));
}

export const listVaultInvariants = (parts: readonly VaultPart[]): Invariant[] => [
  ...new Set(parts.flatMap(({ laws }) => laws)),
];

/** The sets of the nodes that a plan restores, and of the nodes that only the vault knows. */
export interface VaultNetwork {
  readonly stored: ReadBackups;
  /** With the sets that were read so far. */
  listParts(): AssessedPart[];
  readonly laws: readonly Invariant[];
  /** Sources before their readers. */
  readonly nodes: readonly string[];
  /** The nodes that are not in the config, sources before their readers. */
  readonly others: readonly string[];
}

/**
 * Reads the sets that a restore of `lost` must be consistent with. `lost`: nodes, or databases as `node/component`.
 * `alreadyPlannedSets` are those of other lost nodes. Undefined if the protocol does not compare nodes.
 */
export async function readSetsOfAffectedNodes(
  lost: readonly string[],
  ctx: LoadedConfig | undefined,
  options: SurveyOptions,
  alreadyPlannedSets: readonly string[] = [],
): Promise<VaultNetwork | undefined> {
  const { vault, publicKeys } = options;
  const names = [...new Set(lost.map((name) => name.split('/')[0] ?? ''))];
  const lostParts = await readDatabasesFromNewestManifests(vault, names);
  if (lostParts.length === 0) return undefined;
  const configured =
    ctx !== undefined && ctx.config.network === lostParts[0]?.network
      ? listConfiguredDatabasesWithInvariants(ctx, names)
      : [];
  const isNodeOnlyInVault = (node: string) => !names.includes(node) && !configured.some((part) => part.node === node);
  const inVault = await readDatabasesFromNewestManifests(
    vault,
    (await listVaultSubfolderNames(vault)).filter(isNodeOnlyInVault),
  );
  // An archive and its node are one party.
  const outside = inVault.filter(
    ({ node, archiveOf }) => archiveOf === undefined && !lostParts.some((part) => part.archiveOf === node),
  );
  const all = [...lostParts, ...(await omitRenamedDatabases(vault, outside, [...lostParts, ...configured]))];
  const laws = listVaultInvariants(all);
  const lostIds = new Set(
    lostParts.filter(({ id, node }) => lost.includes(id) || lost.includes(node)).map(({ id }) => id),
  );
  const affected = listAffectedPartsReadersFirst(all, laws, lostIds);
  const nodes = new Set([...names, ...all.filter(({ id }) => affected.includes(id)).map(({ node }) => node)]);
  const logs = new Map(
    await mapConcurrent(
      [...nodes],
      async (node) => [node, await readRestoredOrTrustedEntries(vault, node, publicKeys)] as const,
    ),
  );
  const bare = all.flatMap((part): PartWithoutSetStates[] => {
    const log = logs.get(part.node);
    if (log === undefined) return [];
    const config = configured.find(({ node }) => node === part.node)?.config;
    const restored = listComponentRestores(part.component, log);
    const fitted = listPassedConsistencyCheckTimes(part.component, log);
    return [{ ...part, restored, fitted, ...(config && getSetAgeLimit(config)) }];
  });
  const stored = await readStoredSets(nodes, options, ctx?.config.aws);
  await stored.include(alreadyPlannedSets);
  const findChosenSetOfNode = ({ node }: Part) => findSetOfNode(alreadyPlannedSets, node);
  const alsoLost = bare.filter((part) => findChosenSetOfNode(part) !== undefined).map(({ id }) => id);
  const survey = { parts: bare, backups: stored.backups, laws, lost: new Set([...lostIds, ...alsoLost]), options };
  const listParts = () =>
    addCandidateStatesFromSets(survey).map((part) => rejectStatesOfOtherSets(part, findChosenSetOfNode(part)));
  const sorted = listNodesSourcesFirst(bare, laws);
  return { stored, listParts, laws, nodes: sorted, others: sorted.filter(isNodeOnlyInVault) };
}

/**
 * Drops databases that were renamed in the config: their last sets remain in the vault, and every newer reader is ahead
 * of those.
 */
async function omitRenamedDatabases(
  vault: Vault,
  parts: readonly VaultPart[],
  currentParts: readonly PlannedPart[],
): Promise<VaultPart[]> {
  if (parts.length === 0) return [];
  const newest = await mapConcurrent([...parts, ...currentParts], async (part) => {
    const end = await tryReadNewestEndReceipt(vault, part);
    return { identity: getReadingIfKnown(end?.reading)?.identity, at: Date.parse(end?.endedAt ?? '') };
  });
  return parts.filter((_, index) => {
    const { identity, at = 0 } = newest[index] ?? {};
    return typeof identity !== 'string' || !newest.some((other) => other.identity === identity && other.at > at);
  });
}

const findSetOfNode = (sets: readonly string[], node: string) => sets.find((set) => set.startsWith(`${node}/`));

/** Makes the chosen set the part's only usable state. The other states stay listed, because they show its history. */
function rejectStatesOfOtherSets(part: AssessedPart, chosenSetId: string | undefined): AssessedPart {
  if (chosenSetId === undefined) return part;
  const states = part.states.map((state) => {
    const isKept = state.choice.kind === 'set' && state.choice.set === chosenSetId;
    return { ...state, against: isKept ? undefined : `${chosenSetId} is planned` };
  });
  return { ...part, states };
}

/**
 * Compares some sets of a node with the other nodes' sets. With `onlyComponent`, compares just that component.
 * Reads all that the result for `chosen` depends on.
 */
export async function mapCrossNodeConflictsBySet(
  network: VaultNetwork,
  node: string,
  onlyComponent: string | undefined,
  setIds: readonly string[],
  chosen: string | undefined,
): Promise<Map<string, ComparedSet>> {
  const { stored, laws, nodes, others } = network;
  await stored.include(setIds);
  const all = network.listParts();
  const sets = createSetComparison(all, laws);

  // The sets that plans would use for the nodes that start before this one.
  const earlier = others.filter((other) => nodes.indexOf(other) < nodes.indexOf(node));
  const sources = sets.choose(earlier);
  const getSet = (part: Part) => (part.node === node ? chosen : findSetOfNode(sources, part.node));
  const { newest, periods } = findRelianceOfSets(all, laws, [...earlier, node], getSet);
  if (await stored.readMore({ newest: newest.filter((each) => each.node !== node), periods }))
    return mapCrossNodeConflictsBySet(network, node, onlyComponent, setIds, chosen);

  const parts = all.filter(
    (part) => part.node === node && (onlyComponent === undefined || part.id === `${node}/${onlyComponent}`),
  );
  const partIds = parts.map(({ id }) => id);
  return new Map(
    (parts[0]?.verdicts ?? []).map(({ id: set }, index) => {
      const conflicts = sets.findConflicts(set, sources, partIds);
      return [set, { conflicts, isAgeless: parts.every(({ verdicts }) => verdicts[index]?.backup.isAgeless) }];
    }),
  );
}

/** What a node that only the vault knows must do if the planned sets are restored. */
export interface OtherNode {
  readonly node: string;
  /** The node's newest set that is consistent with the planned sets; null if there is none. */
  readonly set: string | null;
  /** Why the node's newest usable set conflicts with the planned sets. */
  readonly conflicts: readonly string[];
  /** Says in one sentence which set it must use. */
  readonly advice: string;
}

/**
 * Compares the planned sets and points in time with the sets of nodes that are only in the vault. `planCommand` formats
 * the command that plans a set.
 */
export async function adviseOtherNodes(
  network: VaultNetwork | undefined,
  choices: PlannedChoices,
  planCommand: (set: string) => string,
): Promise<OtherNode[]> {
  if (network === undefined || network.others.length === 0) return [];
  const { stored, laws, others } = network;
  await stored.include([...choices.values()].flatMap(({ set }) => set ?? []));
  const parts = network.listParts().map((part) => prependPlannedPointInTimeState(part, choices));
  const sets = createSetComparison(
    parts,
    laws,
    ({ id, node }, set) => others.includes(node) || set === findPlannedSetOrTime(id, choices),
  );
  const planned = [...new Set([...choices.keys()].flatMap((id) => findPlannedSetOrTime(id, choices) ?? []))];
  const chosen = sets.choose(others, planned);

  const getSet = ({ id, node }: Part) => findSetOfNode(chosen, node) ?? findPlannedSetOrTime(id, choices);
  if (await stored.readMore(findRelianceOfSets(parts, laws, others, getSet)))
    return adviseOtherNodes(network, choices, planCommand);

  return others.map((node) => {
    const set = chosen.find((each) => each.startsWith(`${node}/`) && sets.findConflicts(each, planned).length === 0);
    const [newest] = sets.listUsable(node);
    const other = {
      node,
      set: set ?? null,
      conflicts: newest === undefined ? [] : sets.findConflicts(newest, planned),
    };
    return { ...other, advice: describeAdvice(other, planCommand) };
  });
}

/** Returns the result of `adviseOtherNodes` as the cautions of a network plan. */
export async function listOtherNodeCautions(
  ctx: Context,
  identity: string | undefined,
  choices: PlannedChoices,
  options: SurveyOptions,
): Promise<NetworkPlan['cautions']> {
  const network = await readSetsOfAffectedNodes([...choices.keys()], ctx, options);
  const commandOptions = { identity, accept: options.accept, vault: formatVaultAddress(ctx, options.vault) };
  const others = await adviseOtherNodes(network, choices, (set) => formatPlanCommand(ctx, commandOptions, set));
  return others.map(({ node, advice }) => ({ kind: 'node', about: node, text: advice }));
}

function describeAdvice(
  { node, set, conflicts }: Omit<OtherNode, 'advice'>,
  planCommand: (set: string) => string,
): string {
  if (set === null && conflicts.length === 0) return `${node} is not compared: the vault has no usable backup of it`;
  const newest = conflicts.length === 0 ? '' : ` In its newest backup, ${conflicts.join('; ')}.`;
  if (set === null) return `no backup of ${node} fits with this plan: restoring both would fork the network.${newest}`;
  return `if ${node} is restored too, use ${set}: \`${planCommand(set)}\`.${newest}`;
}
