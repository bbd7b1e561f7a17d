/** Nothing may block a recovery, so for a limited time after `recoveryStarted`, synthesis and `doctor` refuse nothing. */

import { DAY_MS } from '#core/time/day.ts';
import type { Config } from '../schema.ts';

const RECOVERY_DAYS = 14;

/** How synthesis and `doctor` treat the problems that they refuse by default. */
export interface RefusalPolicy {
  readonly refuses: boolean;
  /** A sentence that follows each such problem's remedy. */
  readonly note?: string;
}

/** The value of `recoveryStarted` for a recovery that starts at this time. */
export const toRecoveryMark = (time: Date): string => time.toISOString().slice(0, 10);

export function decideRefusals(config: Config, now: Date): RefusalPolicy {
  if (!hasAdoptedVault(config)) return { refuses: true };

  const end = findRecoveryEnd(config, now);
  if (end !== undefined)
    return { refuses: false, note: `Because of the recovery, this is only a warning until ${toRecoveryMark(end)}.` };

  const line = `recoveryStarted: '${toRecoveryMark(now)}'`;
  return {
    refuses: true,
    note: `If you are recovering a lost deployment, set the config key \`${line}\` or the prop \`settings: { ${line} }\`, which makes this a warning for ${RECOVERY_DAYS} days.`,
  };
}

export const appendRefusalNote = (text: string, { note }: RefusalPolicy): string =>
  note === undefined ? text : `${text} ${note}`;

/** A stored config is read by a later recovery, to which the mark does not apply, and by releases without that key. */
export const omitRecoveryMark = (document: object): object =>
  Object.fromEntries(Object.entries(document).filter(([key]) => key !== 'recoveryStarted'));

/** Undefined if no recovery is in progress. */
export function findRecoveryEnd({ recoveryStarted }: Pick<Config, 'recoveryStarted'>, now: Date): Date | undefined {
  if (recoveryStarted === undefined) return undefined;

  const start = Date.parse(recoveryStarted);
  const end = start + RECOVERY_DAYS * DAY_MS;
  // The writer's time zone may be a day ahead. Any later date would extend the exemption.
  const hasStarted = now.getTime() >= start - DAY_MS;
  return hasStarted && now.getTime() < end ? new Date(end) : undefined;
}

/** Whether a config may continue with the vault of a lost deployment or machine. A rotated signing key looks the same. */
function hasAdoptedVault({ aws, vault: { s3 }, signing }: Config): boolean {
  const isFromInit = s3 !== undefined && (signing.earlier !== undefined || s3.asOf !== undefined);
  return isFromInit || aws?.retained?.bucket !== undefined;
}
