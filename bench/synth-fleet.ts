import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildFleetDocument } from '#test/support/fleet/config.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const ROOT = join(import.meta.dirname, '..');
const VALIDATORS = chooseSize(100, 2);

/** The CPU time in which this repository's app synthesizes a provider's fleet, bundles and validations included. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-synth-fleet-'));
  try {
    const one = measureCpuSeconds(folder, 1);
    const ours = measureCpuSeconds(folder, VALIDATORS);
    return {
      name: 'synth-fleet',
      unit: 'CPU s',
      ours,
      ratio: ours / one,
      peer: { name: 'one validator', value: one },
      limit: { name: `${VALIDATORS} validators within`, value: 3 * one },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The shell's `time` includes child processes, which Node cannot measure. */
function measureCpuSeconds(folder: string, count: number): number {
  const config = join(folder, `${count}.yaml`);
  writeFileSync(config, JSON.stringify(buildFleetDocument(count)));

  const cdk = { CDK_CONTEXT_JSON: JSON.stringify({ config }), CDK_OUTDIR: join(folder, `out-${count}`) };
  const env = { ...process.env, ...cdk, TIMEFORMAT: '%U %S', LC_ALL: 'C' };
  const args = ['-c', 'time "$0" bin/app.ts 2>&1', process.execPath];
  const { status, stdout, stderr } = spawnSync('bash', args, { cwd: ROOT, env, encoding: 'utf8' });
  if (status !== 0) throw new Error(`the synthesis of ${count} validators exited with ${status}: ${stdout}`);

  return stderr.split(' ').reduce((sum, seconds) => sum + Number(seconds), 0);
}
