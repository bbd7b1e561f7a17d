import type { Command } from 'commander';
import { toSlot } from '../../core/time/schedule.ts';
import { ServeJson, toServeJson } from '../../features/serve/json.ts';
import { serveOnce, serveUntilAborted } from '../../features/serve/serve.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { getExitCode, pickWorstExitCode } from '../exit-codes.ts';
import { formatFindings } from '../render/assessment.ts';
import { toFailureJson } from '../render/failure.ts';
import { formatServedSlots, formatServeFailures } from '../render/serve.ts';
import { getCheckExitCode } from '../status-codes.ts';
import { BACKUP_EXITS } from './sets/backup.ts';

interface Options {
  readonly once?: boolean;
}

export function define(command: Command, act: HandlerFactory): void {
  command.option('--once', 'do only what is due now, for cron').action(act<Options>(runServe));
}

async function runServe(cli: CliContext, { once }: Options): Promise<CommandResult> {
  const ctx = await loadContext(withTimestampedLogLines(cli));
  if (once !== true) return serveUntilAborted(ctx);
  const result = await serveOnce(ctx);
  const { errors, shortcomings, assessment } = result;
  const alarming = assessment.findings.filter(({ alarm }) => alarm !== undefined);
  const exit = pickWorstExitCode([...errors.map(getExitCode), ...shortcomings.map((each) => BACKUP_EXITS[each])]);
  const mainError = errors.find((error) => getExitCode(error) === exit);
  const code = mainError === undefined ? (shortcomings[0] ?? 'SERVED') : toFailureJson(mainError).code;
  return {
    // A failure of the work keeps its own code, because the findings usually follow from it.
    ...(exit === 0 && alarming.length > 0
      ? { exit: getCheckExitCode(assessment), code: 'NEEDS_ATTENTION' }
      : { exit, code }),
    data: { ...toServeJson(result, mainError), assessment },
    schema: ServeJson,
    text: [...formatServedSlots(result.slots), ...formatServeFailures(result.failures), ...formatFindings(alarming)],
  };
}

/** Adds the time to each line on stderr, for the log of a service. */
function withTimestampedLogLines(cli: CliContext): CliContext {
  const prefixCurrentTime = (line: string) => `${toSlot(cli.clock.now())} ${line}`;
  return {
    ...cli,
    note: (line) => cli.note(prefixCurrentTime(line)),
    warn: (line) => cli.warn(prefixCurrentTime(line)),
  };
}
