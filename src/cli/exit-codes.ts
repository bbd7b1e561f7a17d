import type { ErrorKind } from '#core/errors.ts';
import { getErrorKind } from '#features/shared/errors/describe-error.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';

/** All exit codes. Every `--help` and `docs/cli.md` print this table. */
export const EXIT_CODES = [
  { code: 0, means: 'success' },
  { code: 1, means: 'a check failed: damage or a violation was found' },
  { code: 2, means: 'wrong usage, config or password; nothing was changed' },
  { code: 3, means: 'unknown: a check could not be completed; never treat this as success' },
  { code: 4, means: 'an external failure (network, AWS, node, database, disk): a retry may succeed' },
  { code: 5, means: 'refused for safety: the old node may still run, or newer data would be lost' },
  { code: 70, means: 'a bug in Ledgerhold: please report it' },
  { code: 129, means: 'its terminal was closed (SIGHUP), and it stopped cleanly' },
  { code: 130, means: 'interrupted by Ctrl-C, and stopped cleanly' },
  { code: 143, means: 'terminated by SIGTERM, and stopped cleanly' },
] as const;

export type ExitCode = (typeof EXIT_CODES)[number]['code'];

export const KIND_EXIT_CODES: Readonly<Record<ErrorKind, ExitCode>> = {
  violation: 1,
  usage: 2,
  unknown: 3,
  external: 4,
  refused: 5,
};

/** The signals that end the process cleanly, with their exit codes. */
export const SIGNAL_CODES = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

/** The exit code of an error. One without a kind is a bug. */
export function getExitCode(error: unknown): ExitCode {
  if (error instanceof Interrupted) return SIGNAL_CODES[error.signal];
  const kind = getErrorKind(error);
  return kind === undefined ? 70 : KIND_EXIT_CODES[kind];
}

/** When several exit codes apply, the one that comes first here wins. */
export const WORST_FIRST = [70, 1, 2, 5, 3, 4, 0] as const;

export const pickWorstExitCode = (codes: readonly ExitCode[]): ExitCode =>
  WORST_FIRST.find((code) => codes.includes(code)) ?? 0;
