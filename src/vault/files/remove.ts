/**
 * The only module that deletes from a vault. The linter forbids other callers of a janitor, and `spec/retention.md` has
 * a row for each reason.
 */

import { SWEEP_GRACE_HOURS } from '#core/sets/leftovers.ts';
import type { VaultJanitor } from '#core/vault.ts';
import { type Attempt, getAttemptPrefix } from '../layout/layout.ts';
import { parseAttempt, parseKey, RUN_KINDS } from '../layout/parse-key.ts';

function isRunFile(key: string): boolean {
  const { kind } = parseKey(key);
  return RUN_KINDS.includes(kind) && kind !== 'receipt';
}

const isInFolder =
  (...folders: readonly string[]) =>
  (key: string): boolean =>
    folders.includes(parseKey(key).folder);

/** The reasons that destroy data of a backup or a run, each with the keys that it may delete. */
const RETENTION_REASONS = {
  expired: isRunFile,
  remains: isRunFile,
  'failed-run': isRunFile,
  'unused-chunk': (key: string) => parseKey(key).kind === 'chunk',
};

/** These lose nothing that a backup needs: the object is no part of one, or its correct content exists elsewhere. */
const OTHER_REASONS = {
  'stored-state': isInFolder('states'),
  'ledger-record': (key: string) => parseKey(key).kind === 'ledger file',
  'fill-ended': isInFolder('canary'),
  'copy-leftover': isInFolder('sets', 'chain'),
  repair: isInFolder('sets', 'chain'),
  'set-aside': (key: string) => !isInFolder('forks')(key),
};

const KEY_TESTS = { ...RETENTION_REASONS, ...OTHER_REASONS };

export const REMOVAL_CODES: readonly string[] = [...Object.keys(KEY_TESTS), 'unfinished-write'];

/** The attempts whose backups are on hold, or in use by a restore. */
export type HeldAttempts = readonly Attempt[];

export type RemovalReason =
  | { readonly code: keyof typeof RETENTION_REASONS; readonly held: HeldAttempts }
  | { readonly code: keyof typeof OTHER_REASONS };

/** Resolves to false if there was no such object, or if it belongs to a held backup and therefore stays. */
export async function removeObject(
  janitor: Pick<VaultJanitor, 'remove'>,
  key: string,
  reason: RemovalReason,
): Promise<boolean> {
  if (!KEY_TESTS[reason.code](key)) throw new TypeError(`${key} cannot be deleted for the reason ${reason.code}`);
  if ('held' in reason && isHeld(key, reason.held)) return false;

  return janitor.remove(key);
}

const toPrefix = ({ node, slot, fence }: Attempt): string => getAttemptPrefix(node, slot, fence);

function isHeld(key: string, held: HeldAttempts): boolean {
  const attempt = parseAttempt(key);
  return attempt !== undefined && held.some((each) => toPrefix(each) === toPrefix(attempt));
}

/** The reason `unfinished-write`. No reader can see what this removes. Resolves to the number of leftovers. */
export const removeUnfinishedWrites = (janitor: VaultJanitor, now: Date): Promise<number> =>
  janitor.sweepUnfinished(new Date(now.getTime() - SWEEP_GRACE_HOURS * 3_600_000));

/** For a pass that leaves the sweep, which covers the whole vault, to the passes of other nodes. */
export const withoutSweep = (janitor: VaultJanitor): VaultJanitor => ({
  remove: (key) => janitor.remove(key),
  sweepUnfinished: async () => 0,
});
