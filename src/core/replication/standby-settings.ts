import { formatSeconds } from '../time/format-seconds.ts';

/** The settings that decide whether a standby and a long dump disturb each other. */
export interface StandbySettings {
  /** False if it gets the log only from an archive, and so sends no feedback. */
  readonly isStreaming: boolean;
  readonly hasFeedback: boolean;
  /** How long replay waits for a conflicting query. -1: for ever. */
  readonly maxDelayMs: number;
  readonly applyDelayMs: number;
  /** Whether the primary's commits wait until a standby has replayed them. */
  readonly isReplayAwaited: boolean;
}

export interface StandbyRisk {
  readonly code: 'STANDBY_CANCELS_DUMPS' | 'STANDBY_DELAYED' | 'STANDBY_BLOCKS_COMMITS';
  /** Follows the standby's name. */
  readonly text: string;
  readonly remedy: string;
}

/** No dump may take longer than `everySeconds`, so replay that waits as long cancels none. */
export function listStandbyRisks(settings: StandbySettings, everySeconds: number): StandbyRisk[] {
  const { isStreaming, hasFeedback, maxDelayMs, applyDelayMs, isReplayAwaited } = settings;
  const risks: StandbyRisk[] = [];

  const outlastsDumps = maxDelayMs < 0 || maxDelayMs >= everySeconds * 1000;
  if (!outlastsDumps && !(isStreaming && hasFeedback)) {
    const cause = isStreaming ? '`hot_standby_feedback` is off' : 'it does not stream from the primary';
    risks.push({
      code: 'STANDBY_CANCELS_DUMPS',
      text: `cancels a dump ${formatSeconds(maxDelayMs / 1000)} after a vacuum on the primary, because ${cause}`,
      remedy: isStreaming
        ? 'Set `hot_standby_feedback = on` there, which delays the primary’s vacuum during a dump. Or set `max_standby_streaming_delay = -1`, which delays the standby’s replay.'
        : 'Connect it to the primary, and set `hot_standby_feedback = on`. Or set `max_standby_archive_delay = -1`, which delays its replay.',
    });
  }

  if (applyDelayMs > 0) {
    risks.push({
      code: 'STANDBY_DELAYED',
      text: `replays each commit ${formatSeconds(applyDelayMs / 1000)} late, and every dump waits for that`,
      remedy: 'Use a standby without `recovery_min_apply_delay`.',
    });
  }

  if (isReplayAwaited) {
    risks.push({
      code: 'STANDBY_BLOCKS_COMMITS',
      text: 'may hold up the node’s commits while its replay waits for a dump, because `synchronous_commit` is `remote_apply`',
      remedy: 'Set `synchronous_commit = on`, or use a standby that is not in `synchronous_standby_names`.',
    });
  }

  return risks;
}
