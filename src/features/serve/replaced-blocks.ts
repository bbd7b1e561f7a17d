import { describeReplacedFinalBlocks, type Replacement } from '../../core/chain/observations.ts';
import { getErrorMessage } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import type { ServedNode } from './node-schedule.ts';
import type { SlotPorts } from './slot-work.ts';

/** Raises or clears BLOCKS_REPLACED. Leaves the alarm unchanged if the vault cannot be read. */
export async function updateBlocksReplacedAlarm(
  { name, findReplacement }: ServedNode,
  { alarms, clock, log }: Pick<SlotPorts, 'alarms' | 'log'> & { readonly clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  if (findReplacement === undefined) return;
  let found: Replacement | undefined;
  try {
    found = await findReplacement(clock.now());
  } catch (error) {
    return log(`${name}: its newest runs cannot be read: ${getErrorMessage(error)}`);
  }
  if (found === undefined) return alarms.clear('BLOCKS_REPLACED', name, 'no run of the last day has found any', signal);
  await alarms.raise('BLOCKS_REPLACED', name, found.set, { what: describeReplacedFinalBlocks(found) }, signal);
}
