import { defineError } from '#core/errors.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { createLineBasedProgressView } from '../render/progress.ts';
import type { RunDemoStep } from './results.ts';

/** A part of the demo did not end as expected. */
export const DemoFailed = defineError('DemoFailed', 'violation');

const ignoreLine = (): void => {};

/** A context whose commands print nothing while they run, not even the warnings that the demo provokes. */
export const silenceProgress = (cli: CliContext): CliContext => ({
  ...cli,
  note: ignoreLine,
  warn: ignoreLine,
  progress: async (names) => createLineBasedProgressView(ignoreLine, names),
});

export function createPrintingStepRunner(cli: CliContext): RunDemoStep {
  return async (title, exit, command) => {
    cli.note('');
    cli.note(`— ${title}`);
    const result = await command();
    for (const line of result.text) cli.note(`  ${line}`);
    return assertExitCode(title, exit, result);
  };
}

export function assertExitCode(title: string, expectedExitCode: number, result: CommandResult): CommandResult {
  if (result.exit === expectedExitCode) return result;
  throw new DemoFailed(
    `"${title}" exited with ${result.exit} (${result.code}), not with ${expectedExitCode}: ${result.text.join(' ')}`,
    'Run it again with --verbose. If it fails again, please report it with its output.',
  );
}
