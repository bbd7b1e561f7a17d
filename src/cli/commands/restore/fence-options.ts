import { type Command, Option } from 'commander';
import type { FenceConfirmation } from '#features/restore/shared/fence-statement.ts';

export interface FenceFlags {
  readonly fenced?: boolean;
  readonly fencedBy?: string;
  readonly because?: string;
}

/** Adds the options with which a person confirms that the old node is stopped. */
export const addFenceOptions = (command: Command): Command =>
  command
    .option('--fenced', 'confirm that the node is stopped, on every host where a copy of it may run')
    .addOption(
      new Option('--because <reason>', 'why it cannot come back; recorded with the restore').implies({ fenced: true }),
    )
    .addOption(new Option('--fenced-by <name>', 'who confirms it; default: this user').implies({ fenced: true }));

export const toFenceConfirmation = ({ fenced, fencedBy, because }: FenceFlags): FenceConfirmation | undefined =>
  fenced === true ? { by: fencedBy, because } : undefined;
