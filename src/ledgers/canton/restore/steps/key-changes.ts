import type { Command } from '#core/restore/plan.ts';
import { byHand } from '#core/restore/steps.ts';
import { describeKeyChange, type KeyChange } from '#core/rotation/key-log.ts';

interface ChangedComponent {
  readonly component: string;
  readonly keyLog?: readonly KeyChange[] | undefined;
}

/** One direction for each key change that a restored node has forgotten, in the order in which to repeat them. */
export const listKeyChangeDirections = ({ component, keyLog = [] }: ChangedComponent): Command[] =>
  keyLog.map((change, index) =>
    byHand(
      `in the console of ${component}: topology.owner_to_key_mappings.${describeKeyChange(change)}`,
      `key change ${index + 1} of ${keyLog.length}`,
    ),
  );
