/** The first question: should a backup be in this vault? */

/** What a listing shows of a backup's files. `changed`: all exist, but one has another size or is known to be damaged. */
export type FilesLeft = 'whole' | 'changed' | 'some' | 'none';

export interface PresenceFacts {
  /** The first vault's record that the backup has expired. `given-up`: as damaged. `forged`: no trusted key signed it. */
  readonly tombstone: 'none' | 'expired' | 'given-up' | 'forged';
  readonly files: FilesLeft | 'not-checked';
  /** It has snapshots or pgBackRest data, which the first vault's retention deletes for both vaults. */
  readonly sharesDataWithFirst?: boolean;
  /** A user's hold is in force, and the backup was in this vault under that hold or before it. */
  readonly isHeldHere?: boolean;
  /** Given if this is a second vault. */
  readonly copy?: CopyFacts | undefined;
}

/** What is on record about a backup in a second vault. A file's date is no such fact. A flag that is absent is false. */
export interface CopyFacts {
  /** An audit, a read or an earlier version shows that it was in this vault. */
  readonly hadArrived?: boolean;
  /** This vault's retention has recorded its removal, in a record that the reader trusts. */
  readonly isRemovalRecorded?: boolean;
  /** A person has accepted its damage in this vault. */
  readonly isGivenUp?: boolean;
  /** Its damage or loss is on record, and raises an alarm. */
  readonly hasOpenLoss?: boolean;
  /** The vault is a bucket without `secondVault.retention`. */
  readonly allowsLifecycleRule?: boolean;
  /** As `wasEmptied` in `losses.ts` answers. */
  readonly wasVaultEmptied?: boolean;
  /** As `findWantedCopies` in `losses.ts` answers. Undefined: not checked. */
  readonly isWanted?: boolean | undefined;
}

/**
 * - `yes`: whatever it lacks is a loss.
 * - `no`: its absence is explained, and retention deletes any file that is left.
 * - `optional`: what it lacks raises no alarm, and the keep rules decide about the rest.
 * - `if-wanted`: the answer needs `isWanted`. The audit reads that and asks again.
 */
export type Presence =
  | {
      readonly answer: 'yes';
      readonly why: 'kept' | 'forged-tombstone' | 'files-remain' | 'held' | 'emptied' | 'no-record';
    }
  | { readonly answer: 'no'; readonly why: 'expired' | 'removed' | 'never-arrived' | 'lifecycle-rule' | 'not-wanted' }
  | { readonly answer: 'optional'; readonly why: 'given-up' | 'remains' }
  | { readonly answer: 'if-wanted'; readonly why: 'no-record' };

export function decidePresence(facts: PresenceFacts): Presence {
  const { tombstone, files, sharesDataWithFirst, isHeldHere, copy } = facts;
  if (tombstone === 'none') return { answer: 'yes', why: 'kept' };
  if (tombstone === 'forged') return { answer: 'yes', why: 'forged-tombstone' };
  if (sharesDataWithFirst || files === 'not-checked') return { answer: 'no', why: 'expired' };

  // Neither a policy nor a lifecycle rule excuses the absence of a held backup. Only a person can give it up.
  const isGivenUp = copy === undefined ? tombstone === 'given-up' : copy.isGivenUp;
  if (isHeldHere && files !== 'whole' && !isGivenUp) return { answer: 'yes', why: 'held' };
  if (copy !== undefined) return decideCopyPresence(files, copy);

  // The tombstone may be that of a lost vault, whose second vault this one was.
  if (files === 'whole') return { answer: 'yes', why: 'files-remain' };
  if (files === 'none' || tombstone === 'given-up') return { answer: 'no', why: 'expired' };

  return { answer: 'optional', why: 'remains' };
}

/** For a backup that has expired in the first vault. In the second, a tombstone does not mean gone. */
function decideCopyPresence(files: FilesLeft, copy: CopyFacts): Presence {
  if (copy.isGivenUp) return { answer: 'optional', why: 'given-up' };
  if (files === 'whole' || files === 'changed') return { answer: 'yes', why: 'files-remain' };
  if (copy.isRemovalRecorded) return { answer: 'no', why: 'removed' };

  // An earlier release, which recorded no removals, may rightly have deleted it.
  if (copy.isWanted === false) return { answer: 'no', why: 'not-wanted' };

  // Unless it had arrived, this may be a copy that was interrupted.
  if (files === 'some')
    return copy.hadArrived ? { answer: 'yes', why: 'no-record' } : { answer: 'optional', why: 'remains' };
  if (!copy.hadArrived) return { answer: 'no', why: 'never-arrived' };

  if (copy.allowsLifecycleRule)
    return copy.wasVaultEmptied ? { answer: 'yes', why: 'emptied' } : { answer: 'no', why: 'lifecycle-rule' };

  return { answer: copy.isWanted || copy.hasOpenLoss ? 'yes' : 'if-wanted', why: 'no-record' };
}

interface ListedFile {
  readonly key: string;
  readonly size: number;
}

/** Compares a backup's artifacts with a listing. Chunks alone are no remains, because other backups share them. */
export function findFilesLeft(
  artifacts: readonly ListedFile[],
  chunks: readonly ListedFile[],
  sizes: ReadonlyMap<string, number>,
  isKnownDamaged = false,
): FilesLeft {
  if (!artifacts.some(({ key }) => sizes.has(key))) return 'none';

  const files = [...artifacts, ...chunks];
  if (!files.every(({ key }) => sizes.has(key))) return 'some';

  return isKnownDamaged || files.some(({ key, size }) => sizes.get(key) !== size) ? 'changed' : 'whole';
}
