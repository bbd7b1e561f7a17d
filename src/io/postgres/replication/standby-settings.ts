import type { StandbySettings } from '#core/replication/standby-settings.ts';
import type { Connection } from '../connection.ts';
import { openSession, queryRequiredValue } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';

/** `pg_settings` has the times in milliseconds. */
const toSettingSql = (name: string): string => `(SELECT setting FROM pg_settings WHERE name = '${name}')`;

const SETTINGS = `SELECT EXISTS (SELECT FROM pg_stat_wal_receiver), ${toSettingSql('hot_standby_feedback')},
  ${toSettingSql('max_standby_streaming_delay')}, ${toSettingSql('max_standby_archive_delay')},
  ${toSettingSql('recovery_min_apply_delay')}`;

const IS_REPLAY_AWAITED = `SELECT current_setting('synchronous_commit') = 'remote_apply'
  AND btrim(current_setting('synchronous_standby_names')) <> ''`;

export async function queryStandbySettings(
  primary: Connection,
  standby: Connection,
  options: ToolOptions,
): Promise<StandbySettings> {
  await using onStandby = await openSession(standby, options);
  const [[streams, feedback, streamingDelay, archiveDelay, applyDelay] = []] = await onStandby.queryRows(SETTINGS);

  await using onPrimary = await openSession(primary, options);
  const isReplayAwaited = (await queryRequiredValue(onPrimary, IS_REPLAY_AWAITED)) === 't';

  const isStreaming = streams === 't';
  return {
    isStreaming,
    hasFeedback: feedback === 'on',
    maxDelayMs: Number(isStreaming ? streamingDelay : archiveDelay),
    applyDelayMs: Number(applyDelay),
    isReplayAwaited,
  };
}
