import type { Command } from 'commander';
import type { CliContext } from '../../../cli/command.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { Seconds } from '../../../protocols/values.ts';
import { loadedIfThere } from '../../shared/config.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { StartOrder } from '../apply/drill-start.ts';

export interface StartFlags {
  readonly start?: string;
  readonly healthy?: string;
  readonly stay?: string;
}

export const withStart = (command: Command): Command =>
  command
    .option(
      '--start <command>',
      'then start the node’s software on the restored databases: they are in the variables DRILL_<COMPONENT>_URL and so on',
    )
    .option(
      '--healthy <url>',
      'with --start: answers with 2xx when the node is healthy; default: the command ends with 0',
    )
    .option('--stay <time>', 'with --healthy: how long it must stay healthy; default: 60 seconds');

/** What a drill starts at its end. Undefined without `--start`. */
export async function startOf(
  shell: CliContext,
  { start, healthy, stay }: StartFlags,
): Promise<StartOrder | undefined> {
  if (start === undefined) {
    if (healthy === undefined && stay === undefined) return undefined;
    throw new UsageError('--healthy and --stay are about what --start starts', 'Add --start COMMAND.');
  }
  if (stay !== undefined && healthy === undefined) {
    throw new UsageError(
      '--stay needs --healthy',
      'Without it, the command itself says how long it looks: it ends with 0.',
    );
  }
  if (healthy !== undefined && !/^https?:$/.test(URL.parse(healthy)?.protocol ?? '')) {
    throw new UsageError(
      `${healthy} is not the address of a health check`,
      'Write it as http://127.0.0.1:7000/health.',
    );
  }
  const seconds = Seconds.safeParse(stay ?? '60 seconds');
  if (!seconds.success) throw new UsageError(`--stay ${stay} is not a time`, 'Write it as 90 seconds or 5 minutes.');
  const loaded = await loadedIfThere(shell);
  const environment = loaded === undefined ? shell.env : omitSecretVariables(shell.env, loaded.config);
  return { command: start, ...(healthy && { healthy }), staySeconds: seconds.data, cwd: shell.cwd, environment };
}
