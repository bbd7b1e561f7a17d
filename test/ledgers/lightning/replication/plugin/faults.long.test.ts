import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';

const SCRIPT = join(import.meta.dirname, '../../../../../scripts/lightning-faults.ts');

interface Total {
  readonly restores: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly harm: Readonly<Record<string, number>>;
}

/** In a process of its own, because it limits the size of files to fill the disk. */
function run(...args: string[]): Total {
  const { stdout, stderr } = spawnSync(process.execPath, [SCRIPT, ...args], { encoding: 'utf8' });
  if (stdout === '') throw new Error(stderr);
  return JSON.parse(stdout) as Total;
}

test('under fault injection, the Lightning plugin neither loses nor replays a write', () => {
  const { restores, faults, harm } = run('--times', '600');
  expect(harm).toEqual({ lost: 0, replayed: 0, older: 0, different: 0, unstopped: 0, twice: 0 });
  expect(Object.keys(faults)).toHaveLength(18);
  expect(restores).toBeGreaterThan(3);
});

test('the Lightning crash test reports lost writes if the plugin is made to confirm them too early', () => {
  expect(run('--times', '100', '--careless').harm['lost']).toBeGreaterThan(0);
});
