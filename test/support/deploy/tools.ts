import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';

export const ROOT = join(import.meta.dirname, '../../..');

/** Where `scripts/install-chart-tools.sh` installs. */
export const CHART_TOOLS = join(process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache/ledgerhold'), 'chart-tools');

/** The second folder is that of `scripts/install-conda-servers.sh`. */
const PATH = [
  join(CHART_TOOLS, 'bin'),
  join(CHART_TOOLS, '../conda-servers/bin'),
  ...(process.env['PATH'] ?? '').split(delimiter),
];
export const TOOLS_PATH = PATH.join(delimiter);

/** `describe`, skipped by name without these programs, except in CI, where that is a failure. */
export function describeWithPrograms(programs: readonly string[], name: string, tests: () => void): void {
  const missing = programs.filter((program) => !PATH.some((folder) => existsSync(join(folder, program))));
  const without = `${name} (not installed: ${missing.join(', ')})`;
  if (missing.length === 0) describe(name, tests);
  else if (process.env['CI'] === undefined) describe.skip(without, () => test.todo('needs them'));
  else test(without, () => expect(missing).toEqual([]));
}

/** Returns the program's stdout. Throws with all of its output if it fails. */
export function runProgram([program = '', ...args]: readonly string[], input = '', cwd = ROOT): string {
  // Helm must never find a cluster.
  const env = { ...process.env, PATH: TOOLS_PATH, KUBECONFIG: '/dev/null' };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, input, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} exited with ${status}:\n${stdout}${stderr}`);
  return stdout;
}
