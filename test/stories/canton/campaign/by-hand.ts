import { execFile } from 'node:child_process';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as z from 'zod';
import { isByHand, ListedStep } from '#core/restore/steps.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { PROGRAM } from '#scripts/demo-aws/prerequisites.ts';

/** What a person does at a manual step, by its id. */
export type ManualSteps = Readonly<Record<string, () => unknown>>;

/** Runs a command line that must succeed, and resolves to its stdout. */
export type Shell = (command: string) => Promise<string>;

/** Resolves to `env` with these shell scripts on its `PATH`, by name, and with the built `ledgerhold`. */
export async function installPrograms(
  parent: string,
  env: NodeJS.ProcessEnv,
  scripts: Readonly<Record<string, string>> = {},
): Promise<NodeJS.ProcessEnv> {
  const folder = await mkdtemp(join(parent, 'bin-'));
  for (const [name, script] of Object.entries({ ledgerhold: formatNodeScript(PROGRAM), ...scripts }))
    await writeFile(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

  return { ...env, PATH: `${folder}:${env['PATH']}` };
}

export const formatNodeScript = (file: string): string =>
  `exec ${[process.execPath, file].map(quoteShellArg).join(' ')} "$@"`;

export const openShell =
  (cwd: string, env: NodeJS.ProcessEnv): Shell =>
  async (command) => {
    try {
      return (await promisify(execFile)('sh', ['-ec', command], { cwd, env })).stdout;
    } catch (error) {
      const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
      throw new Error(`"${command}" has failed:\n${stdout}${stderr}`, { cause: error });
    }
  };

/** Runs a `restore plan`, and follows its steps: first what a person must do at each, and then its commands. */
export async function followPlan(planCommand: string, shell: Shell, manualSteps: ManualSteps): Promise<void> {
  const { steps } = z.object({ steps: z.array(ListedStep) }).parse(JSON.parse(await shell(`${planCommand} --json`)));

  for (const step of steps) {
    const perform = manualSteps[step.id];
    if (perform === undefined && step.by === 'person') throw new Error(`an unexpected step: ${JSON.stringify(step)}`);

    await perform?.();
    for (const direction of step.directions) if (!isByHand(direction)) await shell(direction.run);
  }
}
