import * as z from 'zod';
import { Instant, Sha256 } from '../names.ts';
import { tryParseJson } from '../parsing/json.ts';
import { LeftOut } from './left-out.ts';

export const MARK_FORMAT = 'ledgerhold/restore-mark/1';

/**
 * A restore writes this into a database's comment, so that a later call can continue or undo it. A restored database
 * that is in place keeps its own comment; the mark is then on the old one.
 */
export const RestoreMark = z.strictObject({
  format: z.literal(MARK_FORMAT),
  /** `<node>/<seq>`; `manifest` is the digest of its manifest. */
  set: z.string(),
  manifest: Sha256,
  /** The artifact that was restored. */
  artifact: Sha256,
  /** The plan of this restore. Marks of earlier versions have none. */
  plan: z.string().optional(),
  /**
   * `restoring`: incomplete. `loaded`: complete. `checked`: also verified. `in-place`: the node uses it, and there was
   * no old database. `replaced`: the old database. `taken-back`: it was in place until the restore was undone.
   */
  state: z.enum(['restoring', 'loaded', 'checked', 'in-place', 'replaced', 'taken-back']),
  /** On a `replaced` database: the oid of its replacement (`by`), and its own earlier comment (`was`). */
  by: z.string().optional(),
  was: z.string().nullable().optional(),
  at: Instant,
  /** Who confirmed that the node was stopped. */
  fencedBy: z.string(),
  /** What the restored database lacks; absent if nothing. */
  leftOut: z.array(LeftOut).optional(),
});
export type RestoreMark = z.infer<typeof RestoreMark>;

/** Reads the mark in a comment. Undefined for any other comment. */
export function parseRestoreMark(comment: string | null | undefined): RestoreMark | undefined {
  if (comment === null || comment === undefined || !comment.startsWith('{')) return undefined;
  return RestoreMark.safeParse(tryParseJson(comment)).data;
}

export interface ListedDatabase {
  readonly name: string;
  /** Does not change when the database is renamed. */
  readonly oid: string;
  readonly comment: string | null;
}

/** The names of a database in a restore: the live one, the staging one (`beside`), and the old one's (`keptAs`). */
export interface TargetNames {
  readonly database: string;
  readonly beside: string;
  readonly keptAs: string;
}

/** Identifies one artifact's restore by one plan. */
export interface PlannedRestore {
  /** The plan's `id`. */
  readonly plan: string;
  readonly manifest: string;
  readonly artifact: string;
}

/** The next restore step for a database, and the names to use. If it is done, `beside` is a free name for undo. */
export type TargetState = { readonly names: TargetNames } & (
  | {
      readonly next: 'restore';
      /**
       * What the name `beside` has now: nothing, an incomplete restore of this plan (`leftover`), an unused result of
       * an earlier restore (`earlier`), or a database without a mark (`unmarked`).
       */
      readonly beside: 'free' | 'leftover' | 'earlier' | 'unmarked';
      /** It has the whole artifact already, and needs only the checks. */
      readonly isLoaded?: true;
    }
  /** The restored database is complete, but not in place yet. `old`: there is an old database to keep. */
  | { readonly next: 'switch'; readonly old: boolean }
  | { readonly next: 'nothing'; readonly old: boolean }
  /** All possible names are taken by databases that we must not touch. */
  | { readonly next: 'stop'; readonly taken: string; readonly why: string }
);

/**
 * Decides the next step of a database's restore from the marks in the comments of the server's databases. Databases
 * from other restores do not block it: a name that is taken gets a numeric suffix.
 */
export function decideNextDatabaseRestoreStep(
  planned: TargetNames,
  restore: PlannedRestore,
  databases: readonly ListedDatabase[],
  nonEmptyUnmarkedDatabases: ReadonlySet<string> = new Set(),
): TargetState {
  const server: Server = new Map(databases.map((each) => [each.name, each]));

  const finished = findFinishedRestore(server, planned, restore);
  if (finished !== undefined) return finished;

  const keptAs = findFreeName(server, planned.keptAs);
  if (keptAs === undefined) return createNamesExhaustedState(planned, planned.keptAs);

  const names = { ...planned, keptAs };
  return (
    findRestoreToContinue(server, names, restore) ??
    findStagingForNewRestore(server, names, nonEmptyUnmarkedDatabases) ??
    createNamesExhaustedState(planned, planned.beside)
  );
}

/** The databases of a server, by name. */
type Server = ReadonlyMap<string, ListedDatabase>;

const findFreeName = (server: Server, name: string): string | undefined =>
  listNumberedNames(name).find((each) => !server.has(each));

function findMarkOfPlan(server: Server, name: string, restore: PlannedRestore): RestoreMark | undefined {
  const mark = parseRestoreMark(server.get(name)?.comment);
  return mark !== undefined && isMarkFromPlan(mark, restore) ? mark : undefined;
}

/** Undefined unless the live database is the one that this plan has restored. */
function findFinishedRestore(server: Server, planned: TargetNames, restore: PlannedRestore): TargetState | undefined {
  const live = server.get(planned.database);
  if (live === undefined) return undefined;

  const isReplacedByLive = (name: string) => findMarkOfPlan(server, name, restore)?.by === live.oid;
  const replaced = listNumberedNames(planned.keptAs).find(isReplacedByLive);
  const names = { ...planned, beside: findFreeName(server, planned.beside) ?? planned.beside };
  if (replaced !== undefined) return { next: 'nothing', old: true, names: { ...names, keptAs: replaced } };

  const liveMark = findMarkOfPlan(server, planned.database, restore);
  if (liveMark?.state !== 'in-place') return undefined;

  // Earlier versions marked the new database and not the old one.
  const old = liveMark.plan === undefined && server.has(planned.keptAs);
  return { next: 'nothing', old, names };
}

/** Looks for a staging database with the artifact, and prefers the one that needs the least further work. */
function findRestoreToContinue(server: Server, names: TargetNames, restore: PlannedRestore): TargetState | undefined {
  const stagingNames = listNumberedNames(names.beside);
  const findNameInState = (state: RestoreMark['state']) =>
    stagingNames.find((name) => findMarkOfPlan(server, name, restore)?.state === state);

  const checked = findNameInState('checked');
  if (checked !== undefined)
    return { next: 'switch', old: server.has(names.database), names: { ...names, beside: checked } };

  for (const name of stagingNames) {
    const beside = classifyLoadedStagingDatabase(server.get(name), restore);
    if (beside !== undefined) return { next: 'restore', beside, isLoaded: true, names: { ...names, beside: name } };
  }

  const incomplete = findNameInState('restoring');
  if (incomplete === undefined) return undefined;
  return { next: 'restore', beside: 'leftover', names: { ...names, beside: incomplete } };
}

/** Undefined unless the database has the whole artifact, and this plan may use it. */
function classifyLoadedStagingDatabase(
  existing: ListedDatabase | undefined,
  restore: PlannedRestore,
): 'leftover' | 'earlier' | undefined {
  const mark = parseRestoreMark(existing?.comment);
  if (mark === undefined) return undefined;

  const hasArtifact = mark.manifest === restore.manifest && mark.artifact === restore.artifact;
  const isLoaded = mark.state === 'loaded' || mark.state === 'checked';
  if (!hasArtifact || !isLoaded) return undefined;

  if (isMarkFromPlan(mark, restore)) return 'leftover';
  // A new plan may have the permission for what an earlier one left out.
  return mark.leftOut === undefined ? 'earlier' : undefined;
}

/** Takes the first staging name that is free, or whose database may be replaced. */
function findStagingForNewRestore(
  server: Server,
  names: TargetNames,
  nonEmptyUnmarkedDatabases: ReadonlySet<string>,
): TargetState | undefined {
  for (const name of listNumberedNames(names.beside)) {
    if (nonEmptyUnmarkedDatabases.has(name)) continue;

    const beside = classifyReusableStagingDatabase(server.get(name));
    if (beside !== undefined) return { next: 'restore', beside, names: { ...names, beside: name } };
  }

  return undefined;
}

const createNamesExhaustedState = (names: TargetNames, takenName: string): TargetState => ({
  next: 'stop',
  taken: takenName,
  names,
  why: `so are the ${MAX_NUMBERED_NAMES - 1} names after it`,
});

function classifyReusableStagingDatabase(
  existing: ListedDatabase | undefined,
): 'free' | 'earlier' | 'unmarked' | undefined {
  if (existing === undefined) return 'free';
  if (existing.comment === null) return 'unmarked';
  const state = parseRestoreMark(existing.comment)?.state;
  return state === 'restoring' || state === 'loaded' || state === 'checked' ? 'earlier' : undefined;
}

export function isMarkFromPlan(mark: RestoreMark, restore: PlannedRestore): boolean {
  return mark.manifest === restore.manifest && mark.artifact === restore.artifact && mark.plan === restore.plan;
}

/** How many numbered names to try: more restores of one set than anybody would keep. */
const MAX_NUMBERED_NAMES = 20;

/** The name itself, then with `.2`, `.3` and so on. Each fits into PostgreSQL's 63 bytes. */
function listNumberedNames(name: string): string[] {
  const bytes = new TextEncoder().encode(name);
  return Array.from({ length: MAX_NUMBERED_NAMES }, (_, index) => {
    const suffix = index === 0 ? '' : `.${index + 1}`;
    return `${truncateUtf8(bytes, MAX_NAME_BYTES - suffix.length)}${suffix}`;
  });
}

/** PostgreSQL silently cuts longer names (NAMEDATALEN − 1), so two names could become the same. */
export const MAX_NAME_BYTES = 63;

/** Decodes a limited number of leading bytes as text, dropping an incomplete character at the end. */
export const truncateUtf8 = (bytes: Uint8Array, maxBytes: number): string =>
  new TextDecoder().decode(bytes.subarray(0, maxBytes), { stream: true });
