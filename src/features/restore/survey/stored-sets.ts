import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { type ComponentName, parseSetSeq } from '#core/names.ts';
import type { Decided } from '#core/restore/choose-states.ts';
import { listFaults } from '#core/restore/faults.ts';
import type { Part, State } from '#core/restore/fit.ts';
import {
  type AcceptableHazard,
  type ChooseSetOptions,
  describeDamage,
  type Verdict,
  weighSets,
} from '#core/restore/objections.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { Reliance } from '#core/restore/reliance.ts';
import { isExemptFromAgeLimit } from '#core/restore/set-age.ts';
import type { Invariant } from '#core/sets/positions.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listRestartProblems } from '#vault/checks/restart.ts';
import { toRecordedPosition } from '#vault/logs/manifests.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { type BackupWindow, openBackupWindow } from './backup-window.ts';
import { type CandidateOptions, getWantedTime, openCandidates } from './candidates.ts';

export interface SurveyOptions extends CandidateOptions {
  readonly accept: readonly AcceptableHazard[];
  /** The id of the only set that may be chosen. */
  readonly set?: string | undefined;
}

/** The backups that a plan has read of some nodes. Each method resolves to whether it has read more. */
export interface ReadBackups {
  /** By node, oldest first. It grows when more are read. */
  readonly backups: ReadonlyMap<string, readonly Backup[]>;
  /** Reads the backups with these ids. Ignores those of other nodes. */
  include(sets: readonly string[]): Promise<boolean>;
  /** Reads backups that could change a choice. The caller chooses again until there are none. */
  readMore(reliance: Reliance): Promise<boolean>;
}

/** Reads the newest sets of these nodes, and the older ones that say something about the others. */
export async function readStoredSets(
  nodes: ReadonlySet<string>,
  options: SurveyOptions,
  place: RdsLocation | undefined,
): Promise<ReadBackups> {
  const openWindow = async (node: string) => {
    const candidates = await openCandidates(node, { ...options, place });
    const read = async (seqs: readonly number[]) => mapConcurrent(await candidates.read(seqs), candidates.lookOutside);
    const window = await openBackupWindow({ ...candidates, read }, { until: getWantedTime(options), withBreaks: true });
    await window.include(await candidates.listRestored());
    return [node, window] as const;
  };
  const windows = new Map(await mapConcurrent(nodes, openWindow, NODE_CONCURRENCY));
  const backups = new Map([...windows].map(([node, window]) => [node, window.list()]));

  const extend = async (work: (node: string, window: BackupWindow) => Promise<boolean>): Promise<boolean> => {
    const extendNode = async ([node, window]: readonly [string, BackupWindow]) => {
      const hasGrown = await work(node, window);
      if (hasGrown) backups.set(node, window.list());
      return hasGrown;
    };
    return (await mapConcurrent(windows, extendNode, NODE_CONCURRENCY)).includes(true);
  };
  return {
    backups,
    include: (sets) =>
      extend((node, window) => window.include(sets.filter((id) => id.startsWith(`${node}/`)).map(parseSetSeq))),
    readMore: (reliance) => extend((node, window) => readMoreOfNode(node, window, reliance)),
  };
}

async function readMoreOfNode(node: string, window: BackupWindow, { newest, periods }: Reliance): Promise<boolean> {
  for (const { set } of newest.filter((each) => each.node === node)) if (await readRivals(window, set)) return true;

  for (const period of periods.filter((each) => each.node === node)) if (await window.readPeriod(period)) return true;
  return false;
}

/** Reads backups that a plan would prefer to the chosen one, or offer instead if its sequencer has a problem. */
export async function readRivals(window: BackupWindow, set: string | undefined): Promise<boolean> {
  if (await window.readPreferred(set)) return true;

  const backups = window.list();
  const chosen = backups.find(({ id }) => id === set);
  if (chosen === undefined || listRestartProblems(chosen.status).length === 0) return false;

  const isAlternative = (backup: Backup) =>
    backup.seq < chosen.seq && listFaults(backup).length === 0 && listRestartProblems(backup.status).length === 0;
  return !backups.some(isAlternative) && window.readPreferred(undefined);
}

const NODE_CONCURRENCY = 8;

/** A damaged set is not chosen, so its receipts do not count. */
export const findEndReceipt = (backup: Backup, component: string): EndReceipt | undefined =>
  describeDamage(backup) === undefined ? backup.status.receipts.get(component) : undefined;

export interface AgeLimit {
  readonly policy: ChooseSetOptions['policy'];
  /** True if the limit is from the config, not the protocol's default. */
  readonly isOwnLimit: boolean;
}

/** A part before the states of its sets are added. */
export interface PartWithoutSetStates extends Part, AgeLimit {
  /** Absent for a node that goes back as a whole. */
  readonly component?: ComponentName;
}

/** What was read about some parts and their backups. */
export interface PartSurvey {
  readonly parts: readonly PartWithoutSetStates[];
  /** Those that were read so far, by node, oldest first. */
  readonly backups: ReadonlyMap<string, readonly Backup[]>;
  readonly laws: readonly Invariant[];
  /** The ids of the parts that cannot stay as they are. */
  readonly lost: ReadonlySet<string>;
  readonly options: SurveyOptions;
}

/** What a recovery chooses from. */
export interface RecoverySurvey extends PartSurvey {
  /** Adds to `backups` some that could change these decisions, and resolves to false if there are none. */
  readMore?(decided: Decided): Promise<boolean>;
  /** Adds the costly facts to a set that was chosen for a part. */
  inspect(backup: Backup, part: PartWithoutSetStates): Promise<Backup>;
  /** Parts that survive and whose position cannot be read, and why. They cannot be chosen as they are. */
  readonly unread?: ReadonlyMap<string, string>;
  /** Adds the points in time of a restore by transaction logs to the parts' states. */
  readonly addPoints?: (parts: readonly Part[]) => readonly Part[];
  /** How to rebuild a component that no set fits, by role, from the cheapest on. */
  readonly repairs?: Readonly<Record<string, string>>;
  /** Whether to restore the other parts even if some must be rebuilt. */
  readonly withRepairs?: boolean;
}

export interface AssessedPart extends PartWithoutSetStates {
  /** One for each set of its node, newest first. */
  readonly verdicts: readonly Verdict<Backup>[];
}

/**
 * Adds one state per set of its node to each part, newest first, with any objections to restoring it. `getKnown` gives a
 * set with all that was found out about it for this part.
 */
export function addCandidateStatesFromSets(
  { parts, backups, laws, lost, options }: PartSurvey,
  getKnown: (part: Part, set: Backup) => Backup = (_, set) => set,
): AssessedPart[] {
  const { accept, now, to, set: named } = options;
  const listSets = ({ node }: Part) => (backups.get(node) ?? []).toReversed();
  const unassessed = parts.map((part) => ({
    ...part,
    states: listSets(part).map((set) => toCandidateState(set, part)),
  }));
  return parts.map((part) => {
    const isExempt = (set: Backup) =>
      !part.isOwnLimit && isExemptFromAgeLimit(part, toCandidateState(set, part), { parts: unassessed, laws, lost });
    const sets = listSets(part).map((set) => ({ ...getKnown(part, set), isAgeless: set.isAgeless ?? isExempt(set) }));
    const verdicts = weighSets(sets, { now, policy: part.policy, accept, to, set: named });
    const states = listSets(part).map((set, index): State => {
      const why = verdicts[index]?.why ?? [];
      return { ...toCandidateState(set, part), ...(why.length > 0 && { against: why.join('; ') }) };
    });
    return { ...part, verdicts, states: [...part.states, ...states], acceptsUnconfirmed: accept.includes('unproven') };
  });
}

function toCandidateState(candidate: Backup, { component, role }: PartWithoutSetStates): State {
  const choice = { kind: 'set', set: candidate.id } as const;
  const sealed = { choice, at: Date.parse(candidate.sealedAt) || 0 };
  if (component === undefined) return sealed;
  const end = findEndReceipt(candidate, component);
  if (end === undefined) return { ...sealed, against: `it has no ${component}` };
  const { reading, inSnapshot } = toRecordedPosition({ component, role }, end);
  return {
    choice,
    at: Date.parse(end.startedAt),
    until: Date.parse(end.endedAt),
    snapshot: end.physical?.id ?? end.artifacts.find((each) => getKindOfArtifact(each).keptBy === 'aws')?.sha256,
    // A physical backup's reading is only a lower limit.
    ...(inSnapshot !== true && end.physical === undefined && { reading }),
  };
}
