import { decideBackups } from '../decision/decide.ts';
import type { Backup } from '../decision/facts.ts';
import { RDS } from '../kinds/rds.ts';
import { createCalendar } from '../time/calendar.ts';

/** Backups of a node in RDS, each by its age: the number of backups after it. */
export interface ProvenBackups {
  /** The newest that has passed a restore test. */
  readonly tested?: number | undefined;
  /** The newest whose files were read back. */
  readonly read?: number | undefined;
  /** The one that a running restore test holds. */
  readonly held?: number | undefined;
}

const NEWEST_SEQ = 10_000_000;

/** Asks the rules of retention which of these backups stay, whatever the policy says. Returns their ages. */
export function listProtectedAges({ tested, read, held }: ProvenBackups): number[] {
  const now = new Date(0);
  const ages = new Set([0, tested, read, held].filter((age) => age !== undefined));

  const backups = Array.from(
    ages,
    (age): Backup => ({
      seq: NEWEST_SEQ - age,
      sealedAt: now.toISOString(),
      reason: 'schedule',
      verdict: 'proven',
      condition: 'whole',
      readers: [RDS.readBy],
      passedRestoreTest: age === tested,
      wereFilesRead: age === read,
      neededBy: age === held ? 'a restore test' : undefined,
    }),
  );

  const { sets } = decideBackups({
    place: 'first-vault',
    backups,
    policy: { keepLast: 1 },
    calendar: createCalendar('UTC'),
    now,
  });
  return sets.flatMap(({ set, keep }) => (keep ? NEWEST_SEQ - set.seq : []));
}
