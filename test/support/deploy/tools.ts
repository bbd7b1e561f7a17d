import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';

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

/** Returns the program's stdout. Throws with all of its output if it fails. */
export function runProgram([program = '', ...args]: readonly string[], input = '', cwd = ROOT): string {
  // Helm must never find a cluster.
  const env = { ...process.env, PATH: TOOLS_PATH, KUBECONFIG: '/dev/null' };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, input, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} exited with ${status}:\n${stdout}${stderr}`);
  return stdout;
}
