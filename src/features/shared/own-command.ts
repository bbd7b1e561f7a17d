import { DEFAULT_CONFIG, type Shell } from '../../cli/shell.ts';
import { pathWord, shellWord } from '../../core/shell-word.ts';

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
  { flags }: Pick<Shell, 'flags'>,
  words: readonly string[],
  { vault, publicKey = [], identity }: Given = {},
): string {
  return [
    ...['ledgerhold', ...words],
    ...(flags.config === DEFAULT_CONFIG ? [] : ['--config', pathWord(flags.config)]),
    ...(vault === undefined ? [] : ['--vault', shellWord(vault)]),
    ...(publicKey.length === 0 ? [] : ['--public-key', ...publicKey.map(pathWord)]),
    ...(identity === undefined ? [] : ['--identity', pathWord(identity)]),
  ].join(' ');
}
