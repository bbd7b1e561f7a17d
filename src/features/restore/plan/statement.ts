import { hostname } from 'node:os';
import { type Command, Option } from 'commander';
import type { Statement } from '../../../core/restore/takeover.ts';
import { readUserName } from '../../../io/system/user.ts';

export interface FencedFlags {
  readonly fenced?: boolean;
  readonly fencedBy?: string;
  readonly because?: string;
}

/** The options with which a person says that the old node is stopped. */
export const withFenced = (command: Command): Command =>
  command
    .option('--fenced', 'confirm that the node is stopped, on every host where a copy of it may run')
    .addOption(
      new Option('--because <reason>', 'why it cannot come back; kept with the restore').implies({ fenced: true }),
    )
    .addOption(new Option('--fenced-by <name>', 'who confirms it; default: this user').implies({ fenced: true }));

/** Who runs this command. */
export const userHere = (): string => readUserName();
export const personHere = (): string => `${userHere()} on ${hostname()}`;

/** A named person still has a user here, who typed it. */
export function statementOf({ fenced, fencedBy, because }: FencedFlags): Statement | undefined {
  if (fenced !== true) return undefined;
  const user = personHere();
  return { by: fencedBy === undefined ? user : `${fencedBy}, as ${user}`, ...(because !== undefined && { because }) };
}
