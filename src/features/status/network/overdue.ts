import { RPO_FACTOR } from '../../../core/alarms/alarms.ts';
import type { Lease } from '../../../core/sets/manifest.ts';

/** When a node's newest set or history was sealed, and how often a backup is due. */
export interface BackupTiming {
  readonly everySeconds: number;
  readonly enabled: boolean;
  readonly last: { readonly value: { readonly sealedAt: string } } | undefined;
  /** For a chain: the time up to which its history has every block. It counts instead of the time of the seal. */
  readonly recoveryPoint?: string | undefined;
  readonly lastFailure: Lease | undefined;
  /** When the config was last changed. For a node without any backup, the age counts from then. */
  readonly configuredAt: Date;
}

/** Whether the newest backup is older than the RPO alarm allows, or the very first run has failed. */
export function isOverdue(
  { last, recoveryPoint, lastFailure, configuredAt, everySeconds, enabled }: BackupTiming,
  now: Date,
): boolean {
  if (!enabled) return false;
  if (last === undefined && lastFailure !== undefined) return true;
  const since = last === undefined ? configuredAt.getTime() : Date.parse(recoveryPoint ?? last.value.sealedAt);
  return (now.getTime() - since) / 1000 > everySeconds * RPO_FACTOR;
}

export const getAgeSeconds = (instant: string, now: Date): number =>
  Math.round((now.getTime() - Date.parse(instant)) / 1000);
