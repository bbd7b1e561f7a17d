import { existsSync } from 'node:fs';
import { toFailFinding } from '#core/checks/results.ts';
import type { Deployment } from '#core/restore/deployments.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { type Asker, askShell, type LiveDeployment, type Obstacle, toLocalObstacle } from './deployment.ts';

export const openCommands = (
  ctx: Asker,
  { dir, start, stop, postgres }: NonNullable<Deployment['commands']>,
): LiveDeployment => ({
  listObstacles: () =>
    checkCommands(ctx, dir, { start, stop, 'postgres.start': postgres?.start, 'postgres.stop': postgres?.stop }),
  listServices: async () => [],
});

/** The first program of a command, unless the shell computes it. A script that a recovery writes is not there yet. */
const PROGRAM = /^\s*(?!\S*ledgerhold-start\.sh)([\w./-]+)(?=[\s;]|$)/;

/** Checks commands, by their keys in the config, without running them. Their text may hold a secret, and is not shown. */
export async function checkCommands(
  ctx: Asker,
  dir: string,
  commands: Readonly<Record<string, string | undefined>>,
): Promise<Obstacle[]> {
  if (!existsSync(dir))
    return [
      toFailFinding(
        'DEPLOYMENT_FOLDER_MISSING',
        `the folder ${dir} does not exist`,
        'Put it back, or correct `dir` of the `deployment`.',
      ),
    ];
  const succeeds = async (command: string) => (await askShell(ctx, command, dir)).isOk;
  const found: Obstacle[] = [];
  for (const [key, command] of Object.entries(commands)) {
    if (command === undefined) continue;
    const program = PROGRAM.exec(command)?.[1] ?? ':';
    const remedy = `Correct \`${key}\` of the \`deployment\`.`;
    if (!(await succeeds(`${program.includes('/') ? 'test -x' : 'command -v'} ${program}`)))
      found.push(
        toFailFinding(
          'PROGRAM_MISSING',
          `\`${key}\` calls ${program}, which is missing or not executable in ${dir}`,
          remedy,
        ),
      );
    else if (!(await succeeds(`sh -nc ${quoteShellArg(command)}`)))
      found.push(toFailFinding('COMMAND_INVALID', `\`${key}\` is not a valid shell command`, remedy));
    else if (program === 'sudo' && !(await succeeds('sudo -n -l')))
      found.push(
        toLocalObstacle(`\`${key}\` calls sudo, which wants a password`, 'Run the recovery itself with sudo.'),
      );
  }
  return found;
}
