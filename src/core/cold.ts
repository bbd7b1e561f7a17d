import { createUnknownFinding, type Finding } from './proof.ts';
import { quoteShellArg } from './shell-quote.ts';

/** How a cold object becomes readable. */
export interface Thaw {
  /** A shell command of the cloud's own tool, without its last argument, which is `name`. */
  readonly command: string;
  /** The object's full name in its bucket. */
  readonly name: string;
  /** The thaw has been requested, and has not finished. */
  readonly isUnderWay: boolean;
}

/** The code of a finding about an object that was not checked because it is cold. */
export const COLD = 'COLD';

export const createColdFinding = (key: string): Finding =>
  createUnknownFinding(COLD, key, `${key} is in cold storage, and was not checked`);

export const isColdFinding = ({ code }: Pick<Finding, 'code'>): boolean => code === COLD;

/** Shell commands that start the thaws which are not yet under way. Objects with the same options share a loop. */
export function listThawCommands(thaws: readonly Thaw[]): string[] {
  const unrequested = thaws.filter(({ isUnderWay }) => !isUnderWay);

  return [...Map.groupBy(unrequested, ({ command }) => command)].map(([command, group]) => {
    const names = group.map(({ name }) => quoteShellArg(name)).join(' ');
    return group.length === 1 ? `${command} ${names}` : `for name in ${names}; do ${command} "$name"; done`;
  });
}

/** The remedy for cold objects. */
export function explainThaw(thaws: readonly Thaw[]): string {
  const commands = listThawCommands(thaws);
  const wait = 'Run this again when the thaw has finished, which can take hours.';

  if (commands.length === 0) return `A thaw is under way. ${wait}`;
  return `Thaw ${thaws.length === 1 ? 'it' : 'them'} with \`${commands.join('; ')}\`. ${wait}`;
}
