import { appendFile, cp } from 'node:fs/promises';
import { join } from 'node:path';
import { RESTORE_TESTS_LINE } from '../../config/restore-tests.ts';
import { runVerify } from '../commands/verify-vault.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup } from './setup.ts';
import { assertExitCode, silenceProgress } from './steps.ts';

/** Leaves what a well-kept site has, such as a second vault. */
export async function prepareForConsole({ cli }: DemoSetup): Promise<void> {
  const { cwd } = cli;
  // With the config, so that the result is recorded.
  assertExitCode('verify', 0, await runVerify(silenceProgress(cli), { all: true }, []));
  const vault = join(cwd, DEMO_FILES.vault);
  // `serve` makes the same copy, but its flush of every file would take a third of the demo's time.
  const filter = (path: string) => path !== join(vault, 'evidence');
  await cp(vault, join(cwd, DEMO_FOLDER, 'second-vault'), { recursive: true, filter });
  await appendFile(join(cwd, DEMO_FILES.config), `secondVault: { folder: ./second-vault }\n${RESTORE_TESTS_LINE}\n`);
}
