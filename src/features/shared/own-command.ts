import { type CliContext, DEFAULT_CONFIG } from '../../cli/command.ts';
import { quoteShellArg, quoteShellPath } from '../../core/shell-quote.ts';

/** Options of this command that the next one needs too. */
export interface Given {
  /** The value of `--vault`. */
  readonly vault?: string;
  readonly publicKey?: readonly string[];
  /** The file of the age identity, or a placeholder. Absent if nothing is encrypted. */
  readonly identity?: string;
}

/** A command for people to paste, with the options of this one. `words` are already quoted. */
export function ownCommand(
  { flags }: Pick<CliContext, 'flags'>,
  words: readonly string[],
  { vault, publicKey = [], identity }: Given = {},
): string {
  return [
    'ledgerhold',
    ...words,
    ...(flags.config === DEFAULT_CONFIG ? [] : ['--config', quoteShellPath(flags.config)]),
    ...(vault === undefined ? [] : ['--vault', quoteShellArg(vault)]),
    ...(publicKey.length === 0 ? [] : ['--public-key', ...publicKey.map(quoteShellPath)]),
    ...(identity === undefined ? [] : ['--identity', quoteShellPath(identity)]),
  ].join(' ');
}
