import type { Command } from 'commander';
import { toSlot } from '../../core/schedule.ts';
import { SHORTCOMINGS, type Shortcoming } from '../../features/backup/backup-outcome.ts';
import { served } from '../../features/serve/ports.ts';
import { serve as serveLoop, serveOnce } from '../../features/serve/serve.ts';
import type { RunEnd } from '../../features/serve/slot-work.ts';
import { loadConfig } from '../../features/shared/config.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { getExitCode, pickWorstExitCode } from '../exit-codes.ts';
import { toFailureJson } from '../render/failure.ts';
import { type ServedSlot, servedNouns, servedText } from '../render/serve.ts';

interface Options {
  readonly once?: boolean;
}

export function define(command: Command, act: HandlerFactory): void {
  command.option('--once', 'do only what is due now, for cron').action(act<Options>(serve));
}

export async function serve(given: CliContext, { once }: Options): Promise<CommandResult> {
  const shell = timed(given);
  const loaded = await loadConfig(shell);
  const { nodes, ports } = await served(shell, loaded);
  if (once === true) return outcomeOf(await serveOnce(nodes, ports, shell.signal));
  const now = shell.clock.now();
  for (const { name, schedule, expect } of nodes) {
    if (expect !== undefined)
      shell.note(`${name}: ${(await expect(now)).enabled ? 'enabled' : 'not enabled'} (\`ledgerhold nodes\`)`);
    shell.note(`${name}: last due ${toSlot(schedule.last(now))}, next ${toSlot(schedule.next(now))}`);
  }
  return serveLoop(nodes, ports, shell.signal);
}

/** Adds the time to each line, for the log of a service. */
function timed(shell: CliContext): CliContext {
  const at = (line: string) => `${toSlot(shell.clock.now())} ${line}`;
  return { ...shell, note: (line) => shell.note(at(line)), warn: (line) => shell.warn(at(line)) };
}

function outcomeOf(slots: readonly ServedSlot[]): CommandResult {
  const errors = slots.flatMap(({ end }) => (end.state === 'failed' ? end.errors : []));
  const found = (Object.keys(SHORTCOMINGS) as Shortcoming[]).filter((each) =>
    slots.some(({ end }) => end.state === 'done' && hasShortcoming(end.run, each)),
  );
  const exit = pickWorstExitCode([...errors.map(getExitCode), ...found.map((each) => SHORTCOMINGS[each])]);
  // The error that the exit code belongs to.
  const [worst] = errors.filter((error) => getExitCode(error) === exit);
  return {
    exit,
    code: worst !== undefined ? toFailureJson(worst).code : (found[0] ?? 'SERVED'),
    data: { ...servedNouns(slots), ...(worst !== undefined && { error: toFailureJson(worst).error }) },
    text: servedText(slots),
  };
}

const hasShortcoming = (run: RunEnd, which: Shortcoming): boolean =>
  run.outcome === 'sealed' &&
  (which === 'SEALED_UNPROVEN' ? run.verdict === 'unknown' : run.identities?.state === 'missing');
