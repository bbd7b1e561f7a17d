import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { defineError } from '#core/errors.ts';
import { maskArguments, maskCommand } from '#core/text/mask-command.ts';
import { splitShellWords } from '#io/process/shell-words.ts';

/** The deployment did not answer which database it uses. */
export const DeploymentSilent = defineError('DeploymentSilent', 'external');
export type DeploymentSilent = InstanceType<typeof DeploymentSilent>;

/** Enough for `kubectl exec` over a slow connection. */
const TIMEOUT_MS = 30_000;
/** A database name: PostgreSQL allows 63 bytes. */
const NAME = /^[A-Za-z0-9_.$-]{1,63}$/;

/** Runs a command without a shell, such as `docker exec NODE printenv NAME`, and returns the name that it prints. */
export async function queryDatabaseName(
  command: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<string> {
  const [program = '', ...args] = splitShellWords(command);
  const remedy = 'Run the command by hand; it must print the database’s name and nothing else.';
  const { stdout } = await promisify(execFile)(program, args, { env: { ...env }, timeout: TIMEOUT_MS }).catch(
    (cause: Error & { readonly code?: unknown; readonly stderr?: string }) => {
      const fallback = cause.code === 'ENOENT' ? 'there is no such program' : 'it failed without a message';
      const reason = cause.stderr?.trim().split('\n').at(-1) || fallback;
      const stopped = /no such container|is not running|not found/i.test(reason);
      throw new DeploymentSilent(
        `the deployment did not say which database it uses: ${maskCommand(command)}: ${maskArguments(reason, [program, ...args])}`,
        stopped ? 'Start the node, because the command asks its container. Then run this again.' : remedy,
        { cause },
      );
    },
  );
  const name = stdout.trim();
  if (NAME.test(name)) return name;
  throw new DeploymentSilent(`${maskCommand(command)} did not print the name of a database`, remedy);
}
