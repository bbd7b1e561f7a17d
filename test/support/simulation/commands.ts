import type { Assessment } from '#core/checks/findings.ts';
import { LedgerholdError } from '#core/errors.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { type Context, createContext } from '#features/shared/context.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { loadConfig } from './config.ts';
import { switchToProcess } from './ports.ts';
import { KILLED, Process } from './process.ts';
import type { Simulation } from './simulation.ts';

export function createSimulatedContext(sim: Simulation, clock: Process<Simulation>, signal: AbortSignal): Context {
  const loaded = sim.config ?? loadConfig(sim.setup, sim.configKey);
  return createContext(
    {
      actor: 'operator',
      ledgers: LEDGERS,
      clock,
      signal,
      childEnv: {},
      report: ({ message }) => void (sim.isVerbose && sim.log(`    ${message}`)),
      resolvePath: loaded.path,
      formatCommand: (argv) => ['ledgerhold', ...argv].join(' '),
    },
    loaded,
  );
}

/** Runs a use case as a new process. An error that it reports is a result; any other one is a bug, and rejects. */
export async function runCommand<T>(
  sim: Simulation,
  useCase: (ctx: Context) => Promise<T>,
  killAfterChanges?: number,
): Promise<T | LedgerholdError | typeof KILLED> {
  const process = sim.machine ?? new Process(sim, killAfterChanges);
  switchToProcess(process);
  const ctx = createSimulatedContext(sim, process, new AbortController().signal);
  return process.drive(
    useCase(ctx).catch((error: unknown) => {
      if (error instanceof LedgerholdError) return error;
      throw error;
    }),
  );
}

export const hasSucceeded = <T>(result: T | LedgerholdError | typeof KILLED): result is T =>
  result !== KILLED && !(result instanceof LedgerholdError);

export const describeFailure = (result: LedgerholdError | typeof KILLED): string =>
  result === KILLED ? 'killed' : `${result.name}: ${result.message}`;

/** Runs `status --check`. */
export async function readStatus(sim: Simulation): Promise<Assessment> {
  const assessment = await runCommand(sim, assessNetwork);
  return hasSucceeded(assessment) ? assessment : sim.fail('status answers', describeFailure(assessment));
}
