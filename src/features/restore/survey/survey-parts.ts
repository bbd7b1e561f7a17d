import { defineError, LedgerholdError } from '#core/errors.ts';
import type { Part } from '#core/restore/fit.ts';
import { findRelianceOfDecisions } from '#core/restore/reliance.ts';
import {
  listComponentRestores,
  listPassedConsistencyCheckTimes,
  type RestoreEntry,
} from '#core/restore/restore-log.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { PROMOTION_PRECISION_MS, type Promotion, queryPromotionTimes } from '#io/postgres/replication/promotion.ts';
import { readRestoredOrTrustedEntries } from '#vault/records/restores.ts';
import type { Context } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { listCompletedRestores } from '../shared/marks.ts';
import { retryUnread } from '../shared/unread.ts';
import {
  type ConfiguredPart,
  getSetAgeLimit,
  listAffectedDatabases,
  listInvariants,
  prepareNodeWithNewestSetFallback,
  readCurrentPosition,
  withDatabaseSnapshot,
} from './parts.ts';
import {
  findEndReceipt,
  type PartSurvey,
  type PartWithoutSetStates,
  type ReadBackups,
  type RecoverySurvey,
  readStoredSets,
  type SurveyOptions,
} from './stored-sets.ts';

/** A component that survives cannot be compared with what would be restored. */
export const PositionUnread = defineError('PositionUnread', 'unknown', (part: string, why: string) => [
  `${part} survives, but its position cannot be read: ${why}`,
  `Make its database reachable, or name it with --lost if it is lost too.`,
]);

export interface AffectedSurvey extends PartSurvey, Required<Pick<RecoverySurvey, 'unread' | 'readMore'>> {
  readonly stored: ReadBackups;
}

/** Reads the sets of all parts that the loss affects, and the current positions of those that survive. */
export async function surveyAffectedParts(
  ctx: Context,
  configured: readonly ConfiguredPart[],
  lost: ReadonlySet<string>,
  options: SurveyOptions,
  alsoAffected: readonly string[] = [],
): Promise<AffectedSurvey> {
  const affected = listAffectedDatabases(configured, new Set([...lost, ...alsoAffected]));
  const stored = await readStoredSets(new Set(affected.map(({ node }) => node)), options, ctx.config.aws);
  const nodes = new Map<string, PreparedNode>();
  const logs = new Map<string, readonly RestoreEntry[]>();
  for (const { node, config } of affected) {
    if (nodes.has(node)) continue;
    nodes.set(node, await prepareNodeWithNewestSetFallback(ctx, config, options.vault));
    logs.set(node, await readRestoredOrTrustedEntries(options.vault, node, options.publicKeys));
  }
  const present = new Map<string, CurrentState>();
  const surveyPart = async (part: ConfiguredPart): Promise<void> => {
    const { id, node } = part;
    const prepared = nodes.get(node);
    if (prepared === undefined) return;
    const known = { prepared, isLost: lost.has(id), stored };
    const { restored = [], ...now } = await readCurrentState(ctx, part, known);
    // The vault remembers a restore also after its old databases were removed.
    const recorded = listComponentRestores(part.component, logs.get(node) ?? []);
    const { promotion } = now;
    // A standby's promotion is in the vault only if `restore check` ran afterwards. Otherwise only the server knows it.
    const isKnown = promotion === undefined || recorded.some(({ at }) => at >= promotion.at - PROMOTION_PRECISION_MS);
    const promoted = isKnown ? [] : [{ ...promotion, set: '' }];
    present.set(id, { ...now, restored: [...restored, ...recorded, ...promoted] });
  };
  // Query lost servers concurrently, because each may hang until the connection times out.
  await mapConcurrent(
    affected.filter(({ id }) => lost.has(id)),
    surveyPart,
  );
  // Read readers before their sources, because the network advances between the reads.
  for (const part of affected) if (!lost.has(part.id)) await surveyPart(part);
  const bare = configured.map(({ config, ...part }): PartWithoutSetStates => {
    // Unaffected parts stay as they are, and nothing is compared with them.
    const stay = { choice: { kind: 'stay' }, at: options.now.getTime() } as const;
    const { states = [stay], restored = [] } = present.get(part.id) ?? {};
    const fitted = listPassedConsistencyCheckTimes(part.component, logs.get(part.node) ?? []);
    return { ...part, states, restored, fitted, ...getSetAgeLimit(config) };
  });
  const unread = [...present].flatMap(([id, { unread: why }]) => (why === undefined ? [] : [[id, why] as const]));
  const laws = listInvariants(configured);
  return {
    parts: bare,
    stored,
    backups: stored.backups,
    readMore: (decided) => stored.readMore(findRelianceOfDecisions(decided, laws)),
    laws,
    lost,
    options,
    unread: new Map(unread),
  };
}

/** A part's current state, and its earlier restores. */
interface CurrentState extends Pick<Part, 'states' | 'restored'> {
  /** Why the position of a surviving part cannot be read. */
  readonly unread?: string;
  readonly promotion?: Promotion;
}

interface PartContext {
  readonly prepared: PreparedNode;
  readonly isLost: boolean;
  readonly stored: ReadBackups;
}

async function readCurrentState(
  ctx: Context,
  part: ConfiguredPart,
  { prepared, isLost, stored }: PartContext,
): Promise<CurrentState> {
  const source = prepared.databases.get(part.component);
  const environment = ctx.childEnv;
  const stay = { choice: { kind: 'stay' }, at: ctx.clock.now().getTime() } as const;
  const toUnreadableState = (why: string): CurrentState => ({
    states: [{ ...stay, against: `its position cannot be read: ${why}` }],
    unread: why,
  });
  // An RDS database is not queried: it is compared by time only.
  if (source === undefined) return { states: isLost ? [] : [stay] };
  try {
    const marks = await retryUnread({}, () => listCompletedRestores(source, { environment }));
    await stored.include(marks.map(({ set }) => set));
    const restored = marks.flatMap(({ set, artifact, at }) => {
      const backup = stored.backups.get(part.node)?.find(({ id }) => id === set);
      const artifacts = backup && findEndReceipt(backup, part.component)?.artifacts;
      return artifacts?.some(({ sha256 }) => sha256 === artifact) === true ? [{ at: Date.parse(at), set }] : [];
    });
    if (isLost) return { states: [], restored };
    const reading = await retryUnread({}, () =>
      withDatabaseSnapshot(source, environment, (query) => readCurrentPosition(part, prepared, query)),
    );
    if (reading.status === 'unknown') return toUnreadableState(reading.reason);
    const promotion = await retryUnread({}, () => queryPromotionTimes(source, { environment }));
    // What a promoted server has now is from after its promotion, whatever the two clocks say.
    const at = Math.max(stay.at, promotion?.at ?? 0);
    return { states: [{ ...stay, at, reading, peerHelp: 'seen' }], restored, ...(promotion && { promotion }) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    // The server of a lost database may be gone too.
    return isLost ? { states: [] } : toUnreadableState(error.message);
  }
}
