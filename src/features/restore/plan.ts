import type { CliContext, CommandResult } from '../../cli/command.ts';
import { planNouns, planText } from '../../cli/render/restore/plan.ts';
import { ACCEPTABLE_HAZARDS, getUsableDeadline } from '../../core/restore/choose-set.ts';
import { listPlannedChoices } from '../../core/restore/fitting-sets.ts';
import { findEarliestRestorePoint, LogMissing, type Point, toPointInTimePlan } from '../../core/restore/points.ts';
import { sha256 } from '../../io/digest.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { findChainSet } from '../../vault/chain/chain-set.ts';
import { findSet } from '../../vault/manifests.ts';
import { findNewestPassedDrill } from '../../vault/sets/drills.ts';
import { loadTrustedKeys } from '../../vault/trust.ts';
import { withReadCache } from '../../vault/verify/read-cache.ts';
import { verifySingleSet } from '../../vault/verify/verified-set.ts';
import { type LoadedConfig, loadConfig, loadedIfThere } from '../shared/config.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { publicKeysMeant } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { vaultMeant } from '../shared/vaults.ts';
import { takenAt } from './apply/age.ts';
import { type ChainPlanFlags, restoreChainPlan } from './chain-plan.ts';
import { type LostPlanFlags, refuseOtherOptions, restoreLostPlan } from './lost-plan.ts';
import { chooseFrom, keyMissing, nodeMeant, nodesFor, refuseMixed, withOwnNode } from './plan/choose-set.ts';
import { foresee } from './plan/foresee.ts';
import { addMemberSteps, readMembersOutsidePlan } from './plan/network/one-node.ts';
import { compareCandidates, compareOtherNodes, describeOtherNode, surveyVault } from './plan/network/vault-nodes.ts';
import { planWithoutConfig } from './plan/network/without-config.ts';
import { misfitsOf } from './plan/other-nodes.ts';
import { configuredParts, lawsOf } from './plan/parts.ts';
import { commandsFor, formatPlanCommand, planOfSet } from './plan/plan-of-set.ts';
import { pointsMeant, timeOf } from './plan/points.ts';
import { policyOf, setWarnings } from './plan/set-warnings.ts';
import { planServers } from './plan/wal/plan.ts';
import { writeRunbook } from './plan/write-runbook.ts';
import { writePlan } from './plan-file.ts';
import { chainMeant } from './settings.ts';

export interface PlanFlags extends ChainPlanFlags, LostPlanFlags {
  readonly set?: string;
  readonly to?: string;
  readonly only?: string;
  readonly node?: string;
  readonly full?: boolean;
  readonly runbook?: boolean;
}

/**
 * Reads the vault and the config, and asks the deployment and the databases' servers if they answer. Writes the plan to a
 * file, and shows it.
 */
export async function restorePlan(shell: CliContext, given: PlanFlags): Promise<CommandResult> {
  refuseMixed(given.node, given.set);
  if (given.apart !== undefined && given.at === undefined) throw apartAlone();
  const byServers = given.at === undefined ? undefined : await planServers(shell, given);
  if (byServers !== undefined) return byServers;
  if (given.lost === undefined) return planOneNode(shell, given);
  refuseOtherOptions(given);
  const hasConfig = (await configOf(shell, given)) !== undefined;
  return hasConfig ? restoreLostPlan(shell, given) : planWithoutConfig(shell, given, planOneNode);
}

/** `earlier`: the sets that were just planned for other nodes. */
async function planOneNode(
  shell: CliContext,
  given: PlanFlags,
  earlier: readonly string[] = [],
): Promise<CommandResult> {
  const now = shell.clock.now();
  const vault = withReadCache(await vaultMeant(shell, given));
  const flags = await withOwnNode(shell, given, await nodesFor(vault, given.set));
  const config = await configOf(shell, flags);
  if (flags.at !== undefined) refuseWithAt(flags);
  const chainSet = flags.set === undefined ? undefined : await findChainSet(vault, flags.set, flags.node);
  const chain = flags.set === undefined ? await chainMeant(vault, flags.node) : chainSet?.node;
  if (chain !== undefined) {
    if ([flags.to, flags.only, flags.at].some((each) => each !== undefined)) throw wholeChain(chain);
    return restoreChainPlan(shell, flags, chain, vault, config, chainSet);
  }
  const accept = flags.accept ?? [];
  const prove = {
    vault,
    publicKeys: await publicKeysMeant(shell, flags),
    protocolNamed: getProtocol,
    signal: shell.signal,
  };
  if (prove.publicKeys.length === 0 && !accept.includes('unproven')) throw keyMissing();
  const set = flags.set === undefined ? undefined : (await findSet(vault, flags.set, flags.node)).id;
  const name = set?.split('/')[0] ?? (await nodeMeant(vault, flags.node));
  // With --vault, a node that the config lacks is planned as on a new machine.
  const loaded =
    flags.vault === undefined || config?.config.nodes.some((each) => each.name === name) ? config : undefined;
  const points = flags.at === undefined ? undefined : await pointsOf(shell, loaded, flags, name);
  const to = points === undefined ? sealedBy(flags, config) : firstOf(points);
  const wish = { accept, ...(to && { to }), ...(set === undefined ? {} : { set }) };
  const full = flags.full === true;
  const policy = policyOf(loaded, name);
  const restored = flags.only === undefined ? name : `${name}/${flags.only}`;
  // A point in time takes only its settings from a set.
  const isSet = points === undefined;
  const network = await surveyVault([restored], loaded, { ...prove, ...(isSet ? wish : { accept }), now }, earlier);
  const compared = network && isSet && { compared: compareCandidates(network, name, flags.only) };
  const choice = await chooseFrom(name, wish, now, { ...prove, ...policy, ...compared, full, note: shell.note });
  const accepted = choice.accepted.flatMap(({ hazard, why }) => {
    const acceptable = ACCEPTABLE_HAZARDS.find((each) => each === hazard);
    return acceptable === undefined ? [] : [{ hazard: acceptable, why }];
  });
  const chosen = { set: await verifySingleSet(name, choice.chosen.seq, prove), accepted, vault, now };
  const { plan: ofSet, names } = await planOfSet(shell, flags, loaded, chosen);
  const decided = points === undefined ? ofSet : toPointInTimePlan(ofSet, points, sha256);
  const own = loaded?.config.network === decided.network ? loaded : undefined;
  const outside = await readMembersOutsidePlan(vault, own, decided, chosen.set);
  const plan = { ...addMemberSteps(decided, outside), foreseen: await foresee(shell, loaded, decided, chosen.set) };
  const choices = listPlannedChoices(plan);
  const misfits = own === undefined ? [] : await misfitsOf(shell, own, choices, prove);
  const otherNodes = network === undefined ? [] : compareOtherNodes(network, choices);
  const fromVault = { ...flags, vault: flags.vault ?? vault.url };
  const aboutOthers = otherNodes.map((each) =>
    describeOtherNode(each, (id) => formatPlanCommand(shell, fromVault, id)),
  );
  for (const [index, { set: fitting }] of otherNodes.entries())
    if (fitting === null) shell.warn(aboutOthers[index] ?? '');
  const at = findEarliestRestorePoint(plan);
  const file = flags.out ?? `restore-${plan.node}-${at === undefined ? plan.seq : 'log'}.json`;
  plan.after.unshift(
    ...(await setWarnings(shell, { ...plan, sealedAt: at ?? plan.sealedAt }, loaded, vault, flags.identity)),
  );
  await writePlan(resolveUserPath(shell.cwd, file), plan);
  const until = getUsableDeadline(at ?? takenAt(chosen.set), policy.protocolNamed(plan.protocol).restore).toISOString();
  const told = {
    plan,
    names,
    file,
    until,
    misfits: misfits.map(({ text }) => text),
    network: { otherNodes, aboutOthers, outside },
    passedOver: choice.passedOver,
    drill: await findNewestPassedDrill(vault, plan.node, await loadTrustedKeys(vault, prove.publicKeys)),
    full,
    now,
    ...commandsFor(shell, flags, loaded, plan, file),
  };
  if (flags.runbook !== true) return { exit: 0, code: 'PLANNED', data: planNouns(told), text: planText(told) };
  const runbook = await writeRunbook(shell, told);
  const text = [...planText(told), `All of this is also in ${runbook}, for the person who restores.`];
  return { exit: 0, code: 'PLANNED', data: { ...planNouns(told), runbook }, text };
}

const apartAlone = (): UsageError =>
  new UsageError(
    '--apart needs --at, which restores by transaction logs: sets have their own times',
    'Add --at latest, or leave --apart out.',
  );

/** Options that choose a set. */
function refuseWithAt({ set, to, vault }: PlanFlags): void {
  const given = Object.entries({ set, to, vault }).find(([, value]) => value !== undefined);
  if (given === undefined) return;
  throw new UsageError(
    `--${given[0]} does not go with --at, which restores by transaction logs`,
    'Leave one of them out.',
  );
}

/** The points in time of a node's components, by name. Rejects if one of them has no log. */
async function pointsOf(
  shell: CliContext,
  loaded: LoadedConfig | undefined,
  flags: PlanFlags,
  node: string,
): Promise<ReadonlyMap<string, Point>> {
  const parts = loaded === undefined ? [] : configuredParts(loaded).filter((part) => part.node === node);
  if (loaded === undefined || parts.length === 0) throw new LogMissing(node, 'the config has no databases of it');
  const { points, unlogged } = await pointsMeant(shell, loaded, flags, parts, lawsOf(parts));
  const [first] = unlogged;
  if (first !== undefined) throw new LogMissing(...first);
  return new Map(
    parts.flatMap(({ id, component }) => {
      const point = points.get(id);
      return point === undefined ? [] : [[component, point] as const];
    }),
  );
}

/** The set that gives the settings must be older than each point. */
const firstOf = (points: ReadonlyMap<string, Point>): Date =>
  new Date(Math.min(...[...points.values()].map(({ at }) => at)));

const sealedBy = ({ to }: PlanFlags, loaded: LoadedConfig | undefined): Date | undefined =>
  to === undefined ? undefined : timeOf(to, loaded?.config.timeZone ?? 'UTC');

const wholeChain = (node: string): UsageError =>
  new UsageError(
    `${node} is a chain, and is restored from genesis to its newest block`,
    'Leave out --to, --only and --at: other nodes would send newer blocks again anyway.',
  );

/** With `--vault` there may be no config. */
const configOf = (shell: CliContext, { vault }: PlanFlags): Promise<LoadedConfig | undefined> =>
  vault === undefined ? loadConfig(shell) : loadedIfThere(shell);
