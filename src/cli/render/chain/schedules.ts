import { formatCount } from '../../../core/format-count.ts';
import type { ChainSchedule, ChainSchedules } from '../../../features/backup/chain/schedules.ts';

export const formatChainSchedules = ({ nodes }: ChainSchedules): string[] =>
  nodes.length === 0 ? ['no chain in the configuration'] : nodes.map(formatChainSchedule);

export function formatChainSchedule({ node, enabled, timesADay, by, at }: ChainSchedule): string {
  const frequency = enabled ? `backed up ${formatCount(timesADay, 'time')} a day` : 'not enabled';
  return `${node}  ${frequency}, ${by === null ? 'as configured' : `set by ${by} at ${at}`}`;
}
