import { getQuorumSize, getWeakQuorumSize } from '#core/sets/quorums.ts';
import type { Vault } from '#core/vault.ts';
import { readOrWarn, readUnlessVaultLost, retryUnread } from '#features/restore/shared/unread.ts';
import { tryReadNewestEndReceipt } from '#features/restore/survey/members.ts';
import { listComponentsByNode, type NodeComponent } from '#features/restore/survey/node-components.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  prepareNodeWithNewestSetFallback,
} from '#features/restore/survey/parts.ts';
import { readLiveDatabase } from '#features/restore/survey/survivors.ts';
import type { Context } from '#features/shared/context.ts';
import { openDatabase } from '#features/shared/databases/database-readers.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { groupSequencers, type KnownSequencer, type SequencerGroup } from '#protocols/canton/orderer/groups.ts';
import { hasPeersByDefault, type SynchronizerPart, toBackedUpPart } from '#protocols/canton/orderer/outlook.ts';
import { listOrdererPairs, listUnpairedOrderers } from '#protocols/canton/orderer/pairs.ts';
import { canJoinSurvivors, hasBlocksFor, type Standing, toStanding } from '#protocols/canton/orderer/quorum.ts';
import { parseRestartNotes, type RestartState } from '#protocols/canton/orderer/state.ts';
import { getProtocol } from '#protocols/registry.ts';

/** A sequencer of the config, on a synchronizer that has several. */
export interface ConfiguredSequencer extends KnownSequencer {
  readonly id: string;
  readonly sequencer: ConfiguredPart;
  /** The sequencer's database again, if the orderer is in it. */
  readonly orderer: ConfiguredPart;
  /** In its newest backup. */
  readonly backedUp: Standing | undefined;
}

export type Synchronizer = SequencerGroup<ConfiguredSequencer>;

export const listDatabaseIds = ({ sequencer, orderer }: ConfiguredSequencer): string[] => [
  ...new Set([sequencer.id, orderer.id]),
];

export const isAmong = (each: ConfiguredSequencer, ids: ReadonlySet<string>): boolean =>
  listDatabaseIds(each).some((id) => ids.has(id));

/**
 * The synchronizers with several sequencers of which a database is among `restored`. Leaves out a super validator that
 * catches up from its peers, and another kind of ordering unless a quorum survives.
 * Connects only to a peer that has no backup.
 */
export async function readSynchronizers(
  ctx: Context,
  vault: Vault,
  restored: ReadonlySet<string>,
): Promise<Synchronizer[]> {
  const nodes = listComponentsByNode(listConfiguredDatabasesWithInvariants(ctx, restored));
  const pairs = listConfiguredPairs(nodes);
  if (!pairs.some((pair) => isAmong(pair, restored))) return [];

  const known = await mapConcurrent(pairs, (pair) => addNewestBackup(vault, pair));
  if (!known.some((each) => isAmong(each, restored) && each.reading?.peers !== undefined)) return [];

  const named = await mapConcurrent(known, async (each) => {
    if (each.reading !== undefined || isAmong(each, restored)) return each;

    const reading = (await readLiveDatabase(ctx, each.sequencer))?.reading;
    if (reading === undefined) return each;

    return { ...each, reading, state: await retryUnread(ctx, () => readLiveState(ctx, each.sequencer)) };
  });

  const hasUnpairedOrderer = nodes.flatMap(listUnpairedOrderers).length > 0;
  return groupSequencers(named, hasUnpairedOrderer).filter(({ sequencers, total, isBft }) => {
    const lost = sequencers.filter((each) => isAmong(each, restored));
    if (!isBft && total - lost.length < getQuorumSize(total)) return false;

    const areSuperValidators = lost.every(({ sequencer }) => hasPeersByDefault(getProtocol(sequencer.config.protocol)));
    return lost.length > 0 && !(areSuperValidators && canJoinSurvivors(total, lost.length));
  });
}

/** The ids of the orderers among `restored` that could belong to several sequencers of their node. */
export const listAmbiguousOrderers = (ctx: Context, restored: ReadonlySet<string>): string[] =>
  listComponentsByNode(listConfiguredDatabasesWithInvariants(ctx, restored))
    .filter((components) => listOrdererPairs(components).length > 1)
    .flatMap(listUnpairedOrderers)
    .flatMap(({ part }) => (restored.has(part.id) ? part.id : []));

function listConfiguredPairs(nodes: readonly NodeComponent[][]): ConfiguredSequencer[] {
  return nodes.flatMap(listOrdererPairs).map(({ sequencer, orderer = sequencer }) => ({
    id: sequencer.part.id,
    sequencer: sequencer.part,
    orderer: orderer.part,
    isPaired: orderer !== sequencer,
    reading: undefined,
    state: {},
    backedUp: undefined,
  }));
}

/** What the newest backup knows about a database. Undefined if there is none. */
export async function readBackedUpPart(vault: Vault, part: ConfiguredPart): Promise<SynchronizerPart | undefined> {
  const { component, role, config } = part;
  const end = await tryReadNewestEndReceipt(vault, part);
  const reader = { component, role, reads: config.components[component]?.reads };
  return end && toBackedUpPart(reader, end, getProtocol(config.protocol));
}

async function addNewestBackup(vault: Vault, pair: ConfiguredSequencer): Promise<ConfiguredSequencer> {
  const sequencer = await readBackedUpPart(vault, pair.sequencer);
  if (sequencer === undefined) return pair;

  const orderer = pair.orderer === pair.sequencer ? sequencer : await readBackedUpPart(vault, pair.orderer);
  const { reading, state } = sequencer;
  return { ...pair, reading, state, backedUp: toStanding(pair.id, sequencer, orderer) };
}

async function readLiveState(ctx: Context, { config, component }: ConfiguredPart): Promise<RestartState> {
  const prepared = await prepareNodeWithNewestSetFallback(ctx, config, await ctx.openVault());
  return parseRestartNotes(await openDatabase(ctx, prepared, component).readNotes());
}

/** How far a sequencer that is not restored is now. Undefined if it cannot be read, or is another one than it was. */
export async function readSurvivor(ctx: Context, survivor: ConfiguredSequencer): Promise<Standing | undefined> {
  const { id, sequencer, orderer } = survivor;
  const reading = (await readLiveDatabase(ctx, sequencer))?.reading;
  if (reading === undefined || reading.identity !== survivor.reading?.identity) return undefined;

  const read = async () => {
    // The orderer comes last, so that it has every block of a running sequencer.
    const state = await readLiveState(ctx, sequencer);
    const ofOrderer = orderer === sequencer ? state : await readLiveState(ctx, orderer);
    return toStanding(id, { state, reading }, { state: ofOrderer });
  };
  return readOrWarn(ctx, `the blocks of ${id}`, read);
}

/** What the sequencers that are not restored can give to those that are. */
export interface Survivors {
  /** They have every block since the backups. */
  readonly complete: readonly Standing[];
  /** They have pruned some of those blocks, or never had them. */
  readonly incomplete: readonly Standing[];
  /** The ids of those that cannot be read, and the identities of those outside the config. */
  readonly unseen: readonly string[];
  /** How many must be complete. */
  readonly needed: number;
}

/** `live`: by id, each sequencer of the config that is not restored. */
export function judgeSurvivors(
  { sequencers, outside, total }: Synchronizer,
  restored: readonly Standing[],
  live: ReadonlyMap<string, Standing | undefined>,
): Survivors {
  const unread = sequencers.filter(({ id }) => live.has(id) && live.get(id) === undefined);
  const seen = [...live.values()].flatMap((each) => each ?? []);

  // A peer that is behind such a backup was restored too, and is no survivor.
  const newestBackup = Math.max(...unread.map(({ backedUp }) => backedUp?.height ?? 0));
  const isComplete = (each: Standing): boolean => hasBlocksFor(each, restored) && each.decided >= newestBackup;

  return {
    complete: seen.filter(isComplete),
    incomplete: seen.filter((each) => !isComplete(each)),
    unseen: [...unread.map(({ id }) => id), ...outside],
    needed: getWeakQuorumSize(total),
  };
}

export async function readSurvivors(
  ctx: Context,
  { sequencers }: Synchronizer,
  restored: ReadonlySet<string>,
): Promise<Map<string, Standing | undefined>> {
  const staying = sequencers.filter((each) => !isAmong(each, restored));
  return new Map(await mapConcurrent(staying, async (each) => [each.id, await readSurvivor(ctx, each)] as const));
}

/** Whether `restored` are only sequencers and orderers, and enough of their peers are seen to have every later block. */
export async function canCatchUpFromPeers(ctx: Context, restored: ReadonlySet<string>): Promise<boolean> {
  const read = async () => readSynchronizers(ctx, await ctx.openVault(), restored);
  const [synchronizer] = (await readUnlessVaultLost(ctx.openVault, read)) ?? [];
  if (synchronizer === undefined) return false;

  const lost = synchronizer.sequencers.filter((each) => isAmong(each, restored));
  const backups = lost.flatMap(({ backedUp }) => backedUp ?? []);
  const isCovered = [...restored].every((id) => lost.flatMap(listDatabaseIds).includes(id));
  if (!isCovered || backups.length < lost.length || !canJoinSurvivors(synchronizer.total, lost.length)) return false;

  const { complete, needed } = judgeSurvivors(synchronizer, backups, await readSurvivors(ctx, synchronizer, restored));
  return complete.length >= needed;
}
