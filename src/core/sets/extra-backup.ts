import * as z from 'zod';
import { isUnderWay, type Maintenance } from '../alarms/maintenance.ts';
import { defineError } from '../errors.ts';
import { isInFuture } from '../time/future.ts';
import { getIdentitiesState } from './absent-identities.ts';
import type { Manifest } from './manifest.ts';
import { isUnanswered } from './unanswered.ts';

/** Why the scheduler takes a backup between two scheduled ones. */
export const ExtraCause = z.enum(['sources', 'identities', 'standstill', 'changes', 'readers', 'maintenance']);
export type ExtraCause = z.infer<typeof ExtraCause>;

/** The manifest's fact with the cause of an extra backup. */
export const EXTRA_FACT = 'extra';

export const isExtraBackup = ({ facts }: Pick<Manifest, 'facts'>): boolean => EXTRA_FACT in facts;

/** An extra backup would have taken the place of one with more data. */
export const NodeNotContinued = defineError(
  'NodeNotContinued',
  'refused',
  (node: string, what: string, by?: 'machine') => [
    `no ${by === undefined ? 'extra ' : ''}backup was stored, because ${node} does not continue its newest backup: ${what}`,
    `If it has lost data, run \`ledgerhold restore run --node ${node}\`. If the config names the wrong database, correct it. Afterwards, or if this state is intended, run \`ledgerhold backup --node ${node}\`${by === undefined ? '' : ' on its machine, with a role that has `grantRestore`'}.`,
  ],
);

/** The database may be empty, or merely changed by an upgrade. */
export const IdentityUnread = defineError('IdentityUnread', 'refused', (node: string, component: string) => [
  `no extra backup was stored, because the identity of ${node}/${component} can no longer be read`,
  `Find the cause with \`ledgerhold doctor --node ${node}\`. If the database has its data, run \`ledgerhold backup --node ${node}\`.`,
]);

/** Something that the next backup ends. For `missed`, that is the scheduled backup itself, taken late. */
export interface BackupNeed {
  readonly cause: ExtraCause | 'missed';
  readonly text: string;
}

/** A node's newest backup, and how it differs from the config and the running node. Each list has phrases for people. */
export interface NewestBackup {
  readonly manifest: Pick<Manifest, 'sealedAt' | 'components' | 'facts'>;
  /** The databases of the config that it lacks, or has taken from another address. */
  readonly sources: readonly string[];
  /** Its components that had stood still for long. */
  readonly standstill: readonly string[];
  /** The keys and packages that it lacks. */
  readonly changes?: readonly string[];
  /** What the node's readers have stored since. Their backups fit only with a later one of their source. */
  readonly readers?: readonly string[];
}

/** Lists why a node needs a backup before its next scheduled one. `due`: the latest scheduled time. */
export function listBackupNeeds(
  newest: NewestBackup | undefined,
  maintenance: Maintenance | undefined,
  due: Date,
  now: Date,
): BackupNeed[] {
  if (maintenance !== undefined && isUnderWay(maintenance, now)) return [];
  if (newest === undefined) return [{ cause: 'missed', text: 'the first backup' }];
  const sealedAt = new Date(newest.manifest.sealedAt);
  if (sealedAt < due) return [{ cause: 'missed', text: 'the missed backup' }];
  // Until the clock is right, nothing says what came after that backup.
  if (isInFuture(sealedAt, now)) return [];
  const identities = getIdentitiesState(newest.manifest);
  // A participant that gave out its keys once, and no longer does, is set up as the manual advises.
  const isWithheld = identities?.error === 'KeysNotGivenOut' && identities.lastIn !== undefined;
  const found: Record<ExtraCause, readonly string[]> = {
    sources: newest.sources,
    changes: newest.changes ?? [],
    readers: newest.readers ?? [],
    maintenance: maintenance && sealedAt < new Date(maintenance.until) ? ['the end of its maintenance'] : [],
    identities: identities?.state === 'missing' && !isWithheld ? ['its identities'] : [],
    standstill: newest.standstill.map((component) => `${component}, which stood still`),
  };
  return ExtraCause.options.flatMap((cause) => found[cause].map((text) => ({ cause, text })));
}

/** What has been tried for a node since its latest scheduled time. */
export interface BackupAttempts {
  /** A run is under way, or the node is being recovered, has gone back, or may be empty. */
  readonly isHeld: boolean;
  /** The extra backups, newest first. */
  readonly taken: readonly { readonly cause: string; readonly sealedAt: Date }[];
  /** The runs that have failed since the newest backup: their number, and the last one's slot, end and error. */
  readonly failed?: {
    readonly count: number;
    readonly slot: string;
    readonly at: Date;
    readonly error: string | undefined;
  };
}

const MAX_FAILURES = 6;
const MAX_REPEATS = 3;
const MAX_WAIT_SECONDS = 3600;

/** How often a cause may be new within one interval. Readers are bounded by their own causes. */
const NEW_TIMES: Partial<Record<BackupNeed['cause'], number>> = { changes: 6, maintenance: 3, readers: Infinity };

/** Another attempt would meet the same guard. */
const FINAL_ERRORS: readonly unknown[] = [
  NodeNotContinued.name,
  IdentityUnread.name,
  'IdentityChanged',
  'SetShrunk',
  'QuotaReached',
  'StoppedTooOften',
];

/**
 * Chooses the need for which a backup starts now, if any. The wait after a failure, or after a backup that has not ended
 * its cause, starts at `paceSeconds` and doubles. A node that did not answer is tried at that pace until it does.
 */
export function chooseBackupNeed(
  needs: readonly BackupNeed[],
  { isHeld, taken, failed }: BackupAttempts,
  paceSeconds: number,
  now: Date,
): BackupNeed | undefined {
  const hasWaited = (since: Date, count: number) =>
    now.getTime() - since.getTime() >= Math.min(paceSeconds * 2 ** (count - 1), MAX_WAIT_SECONDS) * 1000;
  if (isHeld) return undefined;
  if (failed !== undefined) {
    const count = isUnanswered(failed.error) ? 1 : failed.count;
    if (FINAL_ERRORS.includes(failed.error) || count >= MAX_FAILURES || !hasWaited(failed.at, count)) return undefined;
  }
  return needs.find(({ cause }) => {
    const own = taken.filter((each) => each.cause === cause);
    const repeats = own.length - (NEW_TIMES[cause] ?? 0);
    return own[0] === undefined || repeats <= 0 || (repeats < MAX_REPEATS && hasWaited(own[0].sealedAt, repeats));
  });
}
