import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { runProgram } from '#io/process/program.ts';
import { ADMIN_USER, formatConsole } from './config.ts';
import type { Programs } from './daemon.ts';
import { createToken } from './wallet-api.ts';

/** Canton's console, connected to the validator's participant. */
export interface ParticipantConsole {
  /** The folder of the DARs in Splice's release. */
  readonly dars: string;
  /** Runs Scala statements about `participant` once it answers, and resolves to what they print. */
  run(...statements: readonly string[]): Promise<string>;
}

const TIMEOUT_SECONDS = 900;

export function createConsole(programs: Programs, parent: string): ParticipantConsole {
  const folder = join(parent, 'console');

  return {
    dars: join(dirname(programs.splice), '../dars'),
    async run(...statements) {
      await mkdir(folder, { recursive: true });
      await writeFile(join(folder, 'console.conf'), formatConsole(await createToken(ADMIN_USER)), { mode: 0o600 });
      const script = ['participant.health.wait_for_initialized()', ...statements].join('\n');
      await writeFile(join(folder, 'script.canton'), script);

      const argv = [programs.canton, 'run', 'script.canton', '-c', 'console.conf'];
      const program = { argv, cwd: folder, environment: process.env };
      const { status, stdout, stderr } = await runProgram(program, { timeoutSeconds: TIMEOUT_SECONDS });
      if (status !== 0) throw new Error(`the console has failed at:\n${script}\n${stdout.toString()}\n${stderr}`);
      return stdout.toString();
    },
  };
}
