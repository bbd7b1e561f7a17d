import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { BackupPlanJson } from '#features/status/plan/json.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { startAwsFixture } from '#test/support/cli/on-aws.ts';

const EXAMPLES = resolve(import.meta.dirname, '../../../../examples/sizing');

let on: Awaited<ReturnType<typeof startAwsFixture>>;
beforeEach(async () => {
  on = await startAwsFixture();
});
afterEach(() => on[Symbol.asyncDispose]());

async function estimate(...args: string[]): Promise<NonNullable<ReturnType<typeof BackupPlanJson.parse>['cost']>> {
  const { json } = await runCli(['plan', ...args, '--json'], { cwd: on.cwd });
  const { cost } = BackupPlanJson.parse(json());
  if (!cost) throw new Error('there is no estimate');
  return cost;
}

function useExample(name: string): void {
  const text = readFileSync(join(EXAMPLES, name), 'utf8').replaceAll(/(\w+)\.example\.com/g, 'localhost/$1');
  writeFileSync(join(on.cwd, 'ledgerhold.yaml'), text);
}

test('the validator of the sizing guide costs what the guide says, although its bucket does not exist', async () => {
  useExample('validator.yaml');

  expect((await estimate('--size', '500GB', '--backup-size', '200GB')).total).toBeCloseTo(1380, -1);
  expect((await estimate('--size', '500 GB')).assumptions).toContainEqual(expect.stringContaining('--backup-size'));
});

test('the size of a chain counts for the vaults and for the members', async () => {
  useExample('consortium.yaml');
  const { lines, members } = await estimate('--size', '47GB', '--backup-size', '11MB');

  expect(lines.find(({ what }) => what === 'Chains in S3')?.how).toContain('48.3 GB');
  expect(JSON.stringify(members)).toContain('48.3 GB');
});

test('ten times the size costs ten times as much in snapshots', async () => {
  const price = async (size: string): Promise<number> =>
    (await estimate('--size', size)).lines.find(({ what }) => what === 'RDS snapshots')?.dollars ?? 0;

  expect((await price('1000GiB')) / (await price('100GiB'))).toBeCloseTo(10, 1);
});

test.each(['500', '0GB', '1.5TB', 'large'])('the size %s is refused with an example', async (size) => {
  const result = await runCli(['plan', '--size', size], { cwd: on.cwd });
  expect(result).toMatchObject({ exit: 2, stderr: expect.stringContaining('such as 500GB') });
});
