import { tryParseJson } from '#core/parsing/json.ts';
import { runProgram } from '#io/process/program.ts';
import { DemoStepFailed } from './errors.ts';
import { PROGRAM } from './prerequisites.ts';
import type { Account } from './remove.ts';

/** The emulator, or a real account. */
export interface Target extends Account {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly cdk: (...args: readonly string[]) => Promise<unknown>;
  /** Set on the emulator, where the stack's trigger for this cannot run. */
  readonly fillsDatabases?: boolean;
  /** Why the restore test and the recovery are skipped, if they are. */
  readonly whySkipsRestores: string | undefined;
  readonly signal: AbortSignal;
  /** How often the deployment's progress is read. */
  readonly progressSeconds: number;
  /** A step has ended. `evidence`: what AWS has answered, a line each. */
  readonly report: (label: string, text: string, evidence?: readonly string[]) => void;
  /** A step that takes long on AWS begins. */
  readonly announce?: (text: string) => void;
}

/** A restore on AWS takes up to an hour. */
const COMMAND_TIMEOUT_SECONDS = 3 * 3600;

/** Resolves to the JSON result of a command that has succeeded, or that has ended with the code `accepted`. */
export async function runLedgerhold<Json>(
  { cwd, env, signal }: Target,
  args: readonly string[],
  accepted?: string,
): Promise<Json> {
  const command = { argv: [process.execPath, PROGRAM, ...args, '--json'], cwd, environment: env };
  const { status, stdout, stderr } = await runProgram(command, { signal, timeoutSeconds: COMMAND_TIMEOUT_SECONDS });
  const json = tryParseJson(stdout.toString()) as (Json & { code?: string }) | undefined;
  if (json !== undefined && (status === 0 || (accepted !== undefined && json.code === accepted))) return json;
  throw new DemoStepFailed(`ledgerhold ${args.join(' ')} exited with ${status}: ${stderr} ${stdout.toString()}`);
}
