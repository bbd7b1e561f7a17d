import { appendFile, cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { RESTORE_TESTS_LINE } from '../../config/restore-tests.ts';
import { runVerify } from '../commands/verify-vault.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup, getMemberFolder } from './setup.ts';
import { assertExitCode, silenceProgress } from './steps.ts';

/** The problem that the console shows. Its "Add member" solves it. */
const UNREGISTERED_MEMBER = 'bank-d';

/** Leaves what a well-kept site has, such as a second vault, and one problem for the visitor of the console. */
export async function prepareForConsole({ cli, chain }: DemoSetup): Promise<void> {
  const { cwd } = cli;
  // With the config, so that the result is recorded.
  assertExitCode('verify', 0, await runVerify(silenceProgress(cli), { all: true }, []));
  const vault = join(cwd, DEMO_FILES.vault);
  // `serve` makes the same copy, but its flush of every file would take a third of the demo's time.
  const filter = (path: string) => path !== join(vault, 'evidence');
  await cp(vault, join(cwd, DEMO_FOLDER, 'second-vault'), { recursive: true, filter });
  const lines = ['secondVault: { folder: ./second-vault }', RESTORE_TESTS_LINE];
  if (chain !== undefined) {
    await mkdir(join(cwd, getMemberFolder(UNREGISTERED_MEMBER)));
    lines.push(`members: [{ id: ${UNREGISTERED_MEMBER}, folder: ./members/${UNREGISTERED_MEMBER} }]`);
  }
  await appendFile(join(cwd, DEMO_FILES.config), `${lines.join('\n')}\n`);
}
