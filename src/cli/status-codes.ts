import type { ErrorKind } from '../core/errors.ts';
import type { Status } from '../vault/verify/verify.ts';
import type { CommandResult } from './command.ts';
import type { ExitCode } from './exit-codes.ts';

/** The exit code and the JSON code for each result of a verification. */
export const STATUS_CODES: Readonly<Record<Status, Pick<CommandResult, 'exit' | 'code'>>> = {
  proven: { exit: 0, code: 'PROVEN' },
  violated: { exit: 1, code: 'VIOLATED' },
  unknown: { exit: 3, code: 'UNKNOWN' },
};

export const KIND_EXIT_CODES: Readonly<Record<ErrorKind, ExitCode>> = {
  violation: 1,
  usage: 2,
  unknown: 3,
  external: 4,
  refused: 5,
};
