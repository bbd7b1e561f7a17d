import { formatCount } from '#core/text/format-count.ts';
import type { ChainSchedule, ChainSchedules } from '#features/backup/chain/schedules-json.ts';

export const formatChainSchedules = ({ nodes }: ChainSchedules): string[] =>
  nodes.length === 0 ? ['The config has no Ethereum chain.'] : nodes.map(formatChainSchedule);

export function formatChainSchedule({ node, enabled, timesADay, by, at }: ChainSchedule): string {
  const frequency = enabled ? `is backed up ${formatCount(timesADay, 'time')} a day` : 'has no scheduled backups';
  return `${node} ${frequency} (${by === null ? 'set in the config' : `set by ${by} at ${at}`}).`;
}
