import type * as z from 'zod';
import { RecoveryRunJson } from '#features/restore/run/json.ts';
import type { CliResult } from '../cli/cli.ts';

type RunOutput = z.infer<typeof RecoveryRunJson>;

/** What the operator does at a step, by its id. Resolves to `skip` to go on without it. */
export type Operator = Readonly<Record<string, (step: NonNullable<RunOutput['step']>) => unknown>>;

/**
 * Runs `restore run` without a terminal until it has finished. Rejects at a step that `operator` does not expect, or
 * that comes back after the operator has done it. `asked` lists the steps at which it stopped.
 */
export async function recover(
  run: (args: string[]) => Promise<Pick<CliResult, 'exit' | 'stdout' | 'stderr'>>,
  args: readonly string[],
  operator: Operator = {},
): Promise<RunOutput & { readonly asked: string[] }> {
  const asked: string[] = [];
  for (let answer: string[] = []; ;) {
    const { exit, stdout, stderr } = await run(['restore', 'run', ...args, ...answer, '--fenced', '--json']);
    const output = RecoveryRunJson.safeParse(JSON.parse(stdout)).data;
    if (exit === 0 && output !== undefined) return { ...output, asked };
    const step = output?.step ?? undefined;
    const act = step && !asked.includes(step.id) ? operator[step.id] : undefined;
    if (step === undefined || act === undefined)
      throw new Error(
        `restore run exited with ${exit}:\n${step === undefined ? stdout : JSON.stringify(step)}\n${stderr}`,
      );
    asked.push(step.id);
    answer = [(await act(step)) === 'skip' ? '--skip' : '--done', step.id];
  }
}
