import type { Assessment } from '#core/checks/findings.ts';
import type { Status } from '#core/verify/verify-report.ts';
import type { CommandResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

/** The exit code and the JSON code for each result of a verification. */
export const STATUS_CODES: Readonly<Record<Status, Pick<CommandResult, 'exit' | 'code'>>> = {
  proven: { exit: 0, code: 'PROVEN' },
  violated: { exit: 1, code: 'VIOLATED' },
  unknown: { exit: 3, code: 'UNKNOWN' },
};

/** The exit code for an assessment that needs attention. */
export function getCheckExitCode({ state, recovery }: Assessment): ExitCode {
  const isCertain = state === 'fail' || recovery.some(({ restorable }) => restorable === 'no');
  return isCertain ? 1 : 3;
}
