import * as z from 'zod';
import { Instant, Sha256 } from '../names.ts';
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
   * `restoring`: incomplete. `checked`: complete and as attested. `in-place`: the node uses it, and there was no old
   * database. `replaced`: the old database. `taken-back`: it was in place until the restore was undone.
   */
  state: z.enum(['restoring', 'checked', 'in-place', 'replaced', 'taken-back']),
  /** For `replaced`: the oid of the new database, and the old one's own comment. */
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
export function markIn(comment: string | null | undefined): RestoreMark | undefined {
  if (comment === null || comment === undefined || !comment.startsWith('{')) return undefined;
  try {
    return RestoreMark.safeParse(JSON.parse(comment)).data;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export interface ListedDatabase {
  readonly name: string;
  /** Does not change when the database is renamed. */
  readonly oid: string;
  readonly comment: string | null;
}

/** The three names of a restore's target. */
export interface TargetNames {
  readonly database: string;
  readonly beside: string;
  readonly keptAs: string;
}

/** Identifies one artifact's restore by one plan. */
export interface PlannedRestore {
  /** The plan's `id`, or its creation time if it has none. */
  readonly plan: string;
  readonly manifest: string;
  readonly artifact: string;
  /** Creation time of a plan without `id`. Marks from before that time belong to other plans. */
  readonly unnamedSince?: string;
}

/** The next step for one target, and the names to use. For `nothing`, `beside` is a free name for undoing it. */
export type TargetState = { readonly names: TargetNames } & (
  | {
      readonly next: 'restore';
      /**
       * What the name `beside` has now: nothing, an incomplete restore of this plan (`leftover`), an unused result of
       * an earlier restore (`earlier`), or a database without a mark (`unmarked`).
       */
      readonly beside: 'free' | 'leftover' | 'earlier' | 'unmarked';
    }
  /** The restored database is complete, but not in place yet. `old`: there is an old database to keep. */
  | { readonly next: 'switch'; readonly old: boolean }
  | { readonly next: 'nothing'; readonly old: boolean }
  /** All possible names are taken by databases that we must not touch. */
  | { readonly next: 'stop'; readonly taken: string; readonly why: string }
);

/**
 * Finds out from the server's databases how far a plan has got. Results of other restores do not matter: a taken name
 * gets a number. `used`: databases without a mark that have content.
 */
export function targetState(
  wished: TargetNames,
  mine: PlannedRestore,
  databases: readonly ListedDatabase[],
  used: ReadonlySet<string> = new Set(),
): TargetState {
  const found = new Map(databases.map((each) => [each.name, each]));
  const markOf = (name: string) => {
    const mark = markIn(found.get(name)?.comment);
    return mark !== undefined && isMarkOf(mark, mine) ? mark : undefined;
  };
  const [besides, kepts] = [numbered(wished.beside), numbered(wished.keptAs)];
  const isFree = (name: string) => !found.has(name);
  const live = found.get(wished.database);
  const replaced = kepts.find((name) => live !== undefined && markOf(name)?.by === live.oid);
  const inPlace = markOf(wished.database);
  if (replaced !== undefined || inPlace?.state === 'in-place') {
    // Earlier versions marked the new database and not the old one.
    const old = replaced !== undefined || (inPlace?.plan === undefined && found.has(wished.keptAs));
    const [beside = wished.beside, keptAs = wished.keptAs] = [besides.find(isFree), replaced];
    return { next: 'nothing', old, names: { ...wished, beside, keptAs } };
  }

  const keptAs = kepts.find(isFree);
  if (keptAs === undefined) return stop(wished, wished.keptAs);
  const named = (beside: string): TargetNames => ({ ...wished, beside, keptAs });
  const inState = (state: RestoreMark['state']) => besides.find((name) => markOf(name)?.state === state);
  const checked = inState('checked');
  if (checked !== undefined) return { next: 'switch', old: live !== undefined, names: named(checked) };
  const part = inState('restoring');
  if (part !== undefined) return { next: 'restore', beside: 'leftover', names: named(part) };
  for (const name of besides) {
    const beside = used.has(name) ? undefined : placeFor(found.get(name));
    if (beside !== undefined) return { next: 'restore', beside, names: named(name) };
  }
  return stop(wished, wished.beside);
}

const stop = (names: TargetNames, taken: string): TargetState => ({
  next: 'stop',
  taken,
  names,
  why: `so are the ${NUMBERS - 1} names after it`,
});

function placeFor(there: ListedDatabase | undefined): 'free' | 'earlier' | 'unmarked' | undefined {
  if (there === undefined) return 'free';
  if (there.comment === null) return 'unmarked';
  const state = markIn(there.comment)?.state;
  return state === 'restoring' || state === 'checked' ? 'earlier' : undefined;
}

export function isMarkOf(mark: RestoreMark, mine: PlannedRestore): boolean {
  if (mark.manifest !== mine.manifest || mark.artifact !== mine.artifact) return false;
  if (mark.plan !== undefined) return mark.plan === mine.plan;
  return mine.unnamedSince !== undefined && Date.parse(mark.at) >= Date.parse(mine.unnamedSince);
}

/** More restores of one set than anybody keeps. */
const NUMBERS = 20;

/** The name itself, then with `.2`, `.3` and so on. Each fits into PostgreSQL's 63 bytes. */
function numbered(name: string): string[] {
  const bytes = new TextEncoder().encode(name);
  return Array.from({ length: NUMBERS }, (_, index) => {
    const suffix = index === 0 ? '' : `.${index + 1}`;
    return `${firstBytes(bytes, NAME_BYTES - suffix.length)}${suffix}`;
  });
}

/** PostgreSQL silently cuts longer names (NAMEDATALEN − 1), so two names could become the same. */
export const NAME_BYTES = 63;

/** The first `count` bytes as text, without an incomplete character at the end. */
export const firstBytes = (bytes: Uint8Array, count: number): string =>
  new TextDecoder().decode(bytes.subarray(0, count), { stream: true });
