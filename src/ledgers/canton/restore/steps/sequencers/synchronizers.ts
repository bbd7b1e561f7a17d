import { type DatabasePlan } from '#core/restore/database-plan.ts';
import type { NodeControl } from '#core/restore/deployments.ts';
import { type NotedStanding, SEQUENCER_STANDING } from '#core/restore/notes/sequencers.ts';
import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import { getQuorumSize } from '#core/sets/quorums.ts';
import { queryOrWarn } from '#features/backup/warn.ts';
import type { RunState, StepSource } from '#features/restore/contracts/recovery.ts';
import { isInUse } from '#features/restore/deployment/clients.ts';
import { findSetOf, type RecoveredNode, resolveRecoveredNode } from '#features/restore/deployment/node.ts';
import { type Context, findConfiguredContext } from '#features/shared/context.ts';
import { openDatabase } from '#features/shared/databases/database-readers.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { type OwnedSession, openSession } from '#io/postgres/sessions/session.ts';
import { lacksOrderer } from '#protocols/canton/orderer/groups.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { canJoinSurvivors, type Standing, toStanding } from '#protocols/canton/orderer/quorum.ts';
import { parseRestartNotes } from '#protocols/canton/orderer/state.ts';
import { type ConfiguredSequencer, isAmong, listDatabaseIds, readSynchronizers } from '../../survey/sequencers.ts';

/** A sequencer of the config, as a recovery sees it. */
export interface RunSequencer extends ConfiguredSequencer {
  readonly isRestored: boolean;
  readonly isOrdererRestored: boolean;
  /** Undefined for a survivor whose addresses cannot be resolved. */
  readonly node: RecoveredNode | undefined;
  /** Undefined unless its deployment's commands start no other sequencer, and no participant. */
  readonly control: NodeControl | undefined;
}

/** A synchronizer with several sequencers, of which a recovery restores some. */
export interface RunSynchronizer {
  readonly sequencers: readonly RunSequencer[];
  readonly restored: readonly RunSequencer[];
  readonly survivors: readonly RunSequencer[];
  /** The identities of the sequencers that are not in the config. */
  readonly outside: readonly string[];
  readonly total: number;
  /** Whether the restored sequencers catch up from the others, and could order no block alone. */
  readonly canJoin: boolean;
  /** Whether the survivors are too few to have ordered blocks since the loss. */
  readonly isStalled: boolean;
  /** Whether the plan leaves the members as they are. */
  readonly hasPeerHelp: boolean;
  /** Makes the id of a step or condition unique among the recovery's synchronizers. */
  readonly toId: (name: string) => string;
}

export async function resolveSynchronizers(
  source: StepSource,
  plan: DatabasePlan,
  nodes: readonly RecoveredNode[],
): Promise<RunSynchronizer[]> {
  const ctx = findConfiguredContext(source.ctx);
  // Only the network's plan knows which other sequencers are restored.
  if (ctx?.config.network !== plan.network || plan.isPartial) return [];

  const ids = new Set(nodes.flatMap(({ name, parts }) => parts.map(({ component }) => `${name}/${component}`)));
  const helped = listPlannedPeerHelp(nodes.flatMap(({ sets }) => sets.map((set) => set.plan)));

  const resolve = async (each: ConfiguredSequencer): Promise<RunSequencer> => {
    const name = each.sequencer.node;
    const resolveSurvivor = () => resolveRecoveredNode(source, plan.network, { name, parts: [], sets: [] });
    const node =
      nodes.find((one) => one.name === name) ?? (await queryOrWarn(ctx, `${each.id} cannot be read`, resolveSurvivor));

    const control = isOnlySequencer(each) ? node?.control : undefined;
    return { ...each, isRestored: isAmong(each, ids), isOrdererRestored: ids.has(each.orderer.id), node, control };
  };

  const withOrderers = (await readSynchronizers(ctx, source.vault, ids)).filter(({ isBft }) => isBft);
  const resolved: RunSynchronizer[] = [];
  for (const [index, { outside, total, ...found }] of withOrderers.entries()) {
    const sequencers = await mapConcurrent(found.sequencers, resolve);
    const restored = sequencers.filter(({ isRestored }) => isRestored);
    const isStalled = total - restored.length < getQuorumSize(total);
    const hasPeerHelp = restored.flatMap(listDatabaseIds).some((id) => helped.has(id));

    resolved.push({
      sequencers,
      restored,
      survivors: sequencers.filter(({ isRestored }) => !isRestored),
      outside,
      total,
      // Survivors that may be behind a backup could form a quorum with an older one.
      canJoin: canJoinSurvivors(total, restored.length) && (hasPeerHelp || !isStalled),
      isStalled,
      hasPeerHelp,
      toId: (name) => (index === 0 ? name : `${name}-${index + 1}`),
    });
  }
  return resolved;
}

function isOnlySequencer({ sequencer }: ConfiguredSequencer): boolean {
  const roles = Object.entries(sequencer.config.components).map(([name, { role = name }]) => role);
  return roles.filter((role) => role === SEQUENCER).length === 1 && !roles.includes('participant');
}

export const formatIds = (all: readonly { readonly id: string }[]): string => all.map(({ id }) => id).join(', ');

function openReader(ctx: Context, { node }: RunSequencer, component: string) {
  return node?.prepared && openDatabase(ctx, node.prepared, component, findSetOf(node, component)?.plan);
}

/** Undefined if its databases have no login, or no block. */
export async function readStanding(ctx: Context, each: RunSequencer): Promise<(Standing & NotedStanding) | undefined> {
  const readState = async (component: string) =>
    parseRestartNotes((await openReader(ctx, each, component)?.readNotes()) ?? {});

  // The orderer comes last, so that it has every block of a running sequencer.
  const state = await readState(each.sequencer.component);
  const ofOrderer = each.orderer.id === each.id ? state : await readState(each.orderer.component);
  const standing = toStanding(each.id, { state }, { state: ofOrderer });

  const { outputBlock: number, outputTime: time } = ofOrderer.orderer ?? {};
  return (
    standing && { ...standing, lastBlock: number === undefined || time === undefined ? undefined : { number, time } }
  );
}

/** The sequencers' states before the start. Leaves out those that could not be read. */
export const listNotedStandings = ({ notes }: RunState, sequencers: readonly RunSequencer[]) =>
  sequencers.flatMap(({ id }) => {
    const noted = notes.get(SEQUENCER_STANDING, id);
    return noted === undefined ? [] : { ...noted, id };
  });

export async function isRunning(ctx: Context, each: RunSequencer): Promise<boolean> {
  const reader = openReader(ctx, each, each.sequencer.component);
  return reader !== undefined && (await isInUse(reader));
}

/** Undefined if the config does not name the orderer, and in RDS, where a recovery runs no SQL of its own. */
export const findOrdererSource = (each: RunSequencer): PostgresSource | undefined =>
  lacksOrderer(each) ? undefined : each.node?.prepared?.databases.get(each.orderer.component);

export const connect = (ctx: Context, source: PostgresSource): Promise<OwnedSession> =>
  openSession(parseConnection(source), { environment: ctx.childEnv });
