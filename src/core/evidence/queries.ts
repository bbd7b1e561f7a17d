import { type BackupData, findBase, isInRepository } from '../kinds/kinds.ts';
import { hasAllRecipients } from '../sets/recipients.ts';
import { isInFuture } from '../time/future.ts';
import { DAY_SECONDS } from '../time/schedule.ts';
import type { Damage, Evidence, Extent, KeyTest, RestoreTest, VaultRole } from './record.ts';

/** After these times, a result should be renewed. */
export const STALE_SECONDS = {
  read: 7 * DAY_SECONDS,
  chainRead: 30 * DAY_SECONDS,
  key: 90 * DAY_SECONDS,
  restore: 90 * DAY_SECONDS,
} as const;

/** Leaves out good results that are dated in the future. Bad ones count whatever their date. */
export function omitFutureResults(evidence: Evidence, now: Date): Evidence {
  const { read, repositoryRead, verified, keys, restores } = evidence;
  const isPast = ({ at }: { readonly at: string }) => !isInFuture(new Date(at), now);
  return {
    ...evidence,
    read: { first: read.first.filter(isPast), second: read.second.filter(isPast) },
    ...(repositoryRead && { repositoryRead: repositoryRead.filter(isPast) }),
    ...(verified && { verified: verified.filter(isPast) }),
    keys: keys.filter((test) => !test.opened || isPast(test)),
    restores: restores.filter((test) => test.failure !== undefined || isPast(test)),
  };
}

/** When a backup's files were read, or the least recently read of these blocks. Undefined if any part was not read. */
export function getReadAt({ read }: Evidence, extent: Extent, vault: VaultRole = 'first'): Date | undefined {
  const [from, to] = 'seq' in extent ? [extent.seq, extent.seq] : extent.blocks;
  const ranges = read[vault].filter((range) => range.from <= to && range.to >= from);
  const covered = ranges.reduce((sum, range) => sum + Math.min(range.to, to) - Math.max(range.from, from) + 1, 0);
  return covered > to - from ? new Date(Math.min(...ranges.map(({ at }) => Date.parse(at)))) : undefined;
}

export function getRepositoryReadAt({ repositoryRead = [] }: Evidence, seq: number): Date | undefined {
  const range = repositoryRead.find(({ from, to }) => from <= seq && seq <= to);
  return range && new Date(range.at);
}

/** Like `getReadAt`, but for all data: reading the file that refers to it says nothing about data outside the vault. */
export function getDataReadAt(
  evidence: Evidence,
  extent: Extent,
  data: readonly BackupData[],
  vault: VaultRole = 'first',
): Date | undefined {
  const files = getReadAt(evidence, extent, vault);
  const readers = data.map(({ kind }) => kind.readBy);
  if (readers.includes('nobody')) return undefined;
  if (!readers.includes('repository') || !('seq' in extent)) return files;
  const rest = getRepositoryReadAt(evidence, extent.seq);
  return files && rest && (files < rest ? files : rest);
}

export const findRepositoryDamage = ({ damage }: Evidence, seq: number): Damage | undefined =>
  damage.find((each) => each.seq === seq && isInRepository(each.file));

/** The damage of a backup. `files` finds that of the chunks which it shares with other backups. */
export const listDamage = (
  { damage }: Evidence,
  { seq, files = [] }: { readonly seq: number; readonly files?: readonly string[] },
  vault: VaultRole = 'first',
): Damage[] => damage.filter((each) => each.vault === vault && (each.seq === seq || files.includes(each.file)));

/** The newest try of an operator's key on this backup, or on another with the same recipients. */
export const findKeyTest = (
  { keys }: Evidence,
  { seq, recipients }: Pick<KeyTest, 'seq' | 'recipients'>,
): KeyTest | undefined => keys.find((each) => (each.recipients ?? each.seq) === (recipients ?? seq));

/**
 * Whether a known key opens a backup: one that has opened it, or a backup whose recipients are all among its own.
 * False only if there is none, and a key has failed. Undefined if nothing is known.
 */
export function canKeyOpen(evidence: Evidence, backup: Pick<KeyTest, 'seq' | 'recipients'>): boolean | undefined {
  const appliesToBackup = ({ seq, recipients }: KeyTest) =>
    recipients === undefined ? seq === backup.seq : hasAllRecipients(backup.recipients, recipients);
  if (evidence.keys.some((test) => test.opened && appliesToBackup(test))) return true;
  return findKeyTest(evidence, backup)?.opened;
}

export const findRestoreTest = ({ restores }: Evidence, seq: number): RestoreTest | undefined =>
  restores.find((each) => each.seq === seq);

/** The failed tests of data with the same base as this. Older records name only the base's label, in their text. */
export function listFailuresOnBase({ restores }: Evidence, id: string): RestoreTest[] {
  const base = findBase(id);
  if (base === undefined) return [];
  const label = base.slice(base.lastIndexOf('/') + 1);
  return restores.filter(({ failure, data }) =>
    data === undefined ? failure?.includes(label) : findBase(data) === base,
  );
}

/** The test of the newest backup that has loaded. */
export const findLastGoodRestore = ({ restores }: Evidence): RestoreTest | undefined =>
  restores.findLast(({ failure }) => failure === undefined);
