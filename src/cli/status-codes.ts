import type { Status } from '../vault/verify/verify.ts';
import type { CommandResult } from './command.ts';

/** The exit code and the JSON code for each result of a verification. */
export const STATUS_CODES: Readonly<Record<Status, Pick<CommandResult, 'exit' | 'code'>>> = {
  proven: { exit: 0, code: 'PROVEN' },
  violated: { exit: 1, code: 'VIOLATED' },
  unknown: { exit: 3, code: 'UNKNOWN' },
};
