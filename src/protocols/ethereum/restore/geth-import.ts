import type { ClientContainer } from '#core/restore/client-container.ts';
import { runProgram } from '#io/process/program.ts';
import { buildDockerRun } from './docker-run.ts';

export interface ImportCommand {
  /** Ends with the file. */
  readonly argv: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * After an import geth compacts its whole database, which takes the longer the older the chain is. Without that, it
 * exits with 0 after an error, so the caller must read its log. 1.13 has the option only as a global one, which a
 * variable sets, and 1.17 only for `import`.
 */
export async function skipCompaction(
  { argv, environment }: ImportCommand,
  container?: ClientContainer,
): Promise<ImportCommand> {
  const askHelp = [...argv.slice(0, 1), 'import', '--help'];
  const help = await runProgram(
    { argv: container === undefined ? askHelp : buildDockerRun({ image: container.image }, askHelp), environment },
    { timeoutSeconds: 30 },
  );
  return help.stdout.includes('--nocompaction')
    ? { argv: argv.toSpliced(-1, 0, '--nocompaction'), environment }
    : { argv, environment: { ...environment, GETH_NOCOMPACTION: 'true' } };
}
