import { formatIsoSeconds } from '../names.ts';
import { isOlderVersion } from '../parsing/versions.ts';
import { OutsideLog } from './points.ts';

/** Before PostgreSQL 10, a major version had two numbers. */
export function getMajorVersion(version: string): string {
  const numbers = version.split('.');
  return numbers.slice(0, Number(numbers[0]) < 10 ? 2 : 1).join('.');
}

export const isSameMajorVersion = (a: string, b: string): boolean => getMajorVersion(a) === getMajorVersion(b);

/** Such as `-limitless`: a cluster cannot change between variants. */
const getVariant = (version: string): string => version.replace(/^[\d.]+/, '');

/** The version itself if RDS offers it, else the lowest later minor version. Undefined if there is none. */
export function chooseOfferedVersion(version: string, offered: readonly string[]): string | undefined {
  const candidates = offered.filter(
    (each) =>
      isSameMajorVersion(each, version) && getVariant(each) === getVariant(version) && !isOlderVersion(each, version),
  );
  return candidates.find((each) => !candidates.some((other) => isOlderVersion(other, each)));
}

/** The family of the parameter groups that RDS accepts for a version, such as `aurora-postgresql15`. */
export const getGroupFamily = (engine: string, version: string): string => `${engine}${getMajorVersion(version)}`;

/** A database had this version at this time, in milliseconds since 1970. */
export interface DatedVersion {
  /** Infinite for the present. */
  readonly at: number;
  readonly version: string;
  /** One of RDS's own snapshots, one of our backups, or the database as it is now. */
  readonly source: 'pre-upgrade' | 'automated' | 'backup' | 'present';
}

export interface VersionHistory {
  readonly versions: readonly DatedVersion[];
  readonly createdAt: number | undefined;
  /** A major upgrade is in progress. */
  readonly isUpgrading: boolean;
}

/** The version that a restored database will have. */
export interface RestoredVersion {
  /** Undefined if it could be that from before an upgrade, or that from after it. */
  readonly version: string | undefined;
  /** False if the version is only the most likely one. */
  readonly isCertain: boolean;
  readonly note?: string;
}

export interface LogPoint {
  readonly database: string;
  readonly at: number;
  readonly isLogEnd: boolean;
  readonly isAurora: boolean;
}

/**
 * A point-in-time restore has the major version of that time. RDS restores neither during a major upgrade, nor to a time
 * between its snapshots before and after one (RDS User Guide, "How to perform a major version upgrade"). Throws
 * `OutsideLog` in both cases.
 */
export function findVersionAt(point: LogPoint, { versions, isUpgrading }: VersionHistory): RestoredVersion {
  if (isUpgrading)
    throw new OutsideLog(
      `RDS cannot restore ${point.database} from its log during a major upgrade`,
      'Wait until the upgrade has ended, or restore a backup with --set latest.',
    );

  const sorted = versions.toSorted((a, b) => a.at - b.at);
  const before = sorted.findLast(({ at }) => at <= point.at);
  const after = sorted.find(({ at }) => at >= point.at);
  if (before === undefined || after === undefined) return { version: (before ?? after)?.version, isCertain: false };
  if (isSameMajorVersion(before.version, after.version)) return { version: before.version, isCertain: true };

  return findVersionNearUpgrade(point, before, after);
}

function findVersionNearUpgrade(point: LogPoint, before: DatedVersion, after: DatedVersion): RestoredVersion {
  const upgrade = `upgrade of ${point.database} from ${before.version} to ${after.version}`;
  const began = formatIsoSeconds(before.at);

  // Aurora's next snapshot may come a day after the upgrade, so it does not mark the end.
  const areBothByRds = [before, after].every(({ source }) => source === 'automated' || source === 'pre-upgrade');
  if (areBothByRds && !point.isAurora)
    throw new OutsideLog(
      `RDS cannot restore to ${formatIsoSeconds(point.at)}, which is during the ${upgrade}`,
      `Give --at ${began} for the old version, or a time some minutes after ${formatIsoSeconds(after.at)} for the new one.`,
    );

  if (before.source === 'pre-upgrade') {
    const note = `not checked: whether the ${upgrade} had ended by this time. RDS refuses a time during an upgrade. For the old version, give --at ${began}`;
    return { version: after.version, isCertain: true, note };
  }

  if (point.isLogEnd && after.source === 'present') return { version: after.version, isCertain: false };
  return { version: undefined, isCertain: false, note: `not checked: whether this time is before the ${upgrade}` };
}
