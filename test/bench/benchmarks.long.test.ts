import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { hasRclone } from '../../bench/support/requirements.ts';
import { findGeth } from '../support/chain/geth.ts';

const RUN = join(import.meta.dirname, '../../bench/run.ts');

async function runBench(...args: string[]): Promise<string[]> {
  const env = { ...process.env, LEDGERHOLD_FIXTURES: undefined };
  const { stdout } = await promisify(execFile)(process.execPath, [RUN, ...args], { env });
  return stdout.trimEnd().split('\n');
}

// JSON has null in place of NaN and Infinity, so a figure that was not measured is no number.
const Figure = z.strictObject({ name: z.string().min(1), value: z.number() });
const Result = z.strictObject({
  name: z.string(),
  unit: z.string().min(1),
  ours: z.number(),
  peer: Figure,
  ratio: z.number(),
  limit: Figure.optional(),
});

const lacksBesu = (name: string) => name.startsWith('besu-') && process.env['LEDGERHOLD_BESU'] === undefined;
const names = await runBench();
for (const name of names.filter(lacksBesu)) test.skip(`the benchmark ${name} (needs LEDGERHOLD_BESU)`, () => {});

const lacksGeth = (name: string) => name === 'chain-recovery' && findGeth('1.17.8') === undefined;
for (const name of names.filter(lacksGeth)) test.skip(`the benchmark ${name} (geth is not built)`, () => {});

const lacksRclone = (name: string) => name === 'far' && !hasRclone();
for (const name of names.filter(lacksRclone)) test.skip(`the benchmark ${name} (needs rclone)`, () => {});

test.each(names.filter((name) => !lacksBesu(name) && !lacksGeth(name) && !lacksRclone(name)))(
  'the benchmark %s runs at a tiny size, without recordings',
  async (name) => {
    const lines = await runBench(name, '--tiny', '--json');
    expect(Result.parse(JSON.parse(lines.at(-1) ?? '')).name).toBe(name);
  },
);
