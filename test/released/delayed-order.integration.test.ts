import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { StoredRestorePlan } from '#core/restore/stored-plan.ts';
import { runCli } from '../support/cli/cli.ts';
import { getTimeAfterReleases, unpackRelease } from '../support/released.ts';

let cwd: string;
beforeAll(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
  unpackRelease('twelfth', cwd, 'delayed-order');
});
afterAll(() => rmSync(cwd, { recursive: true }));

test('a backup that the twelfth release took in a delayed order keeps its verdict', async () => {
  const args = ['verify', '--json', '--vault', 'vault', '--public-key', 'public-key.pem'];
  const result = await runCli(args, { cwd, now: getTimeAfterReleases });

  expect(result.json()).toMatchObject({ sets: [{ set: 'net/1', status: 'proven' }] });
});

test('the twelfth release’s plan for RDS snapshots is still read with all its fields', () => {
  const plan = JSON.parse(readFileSync(join(cwd, 'restore.json'), 'utf8')) as Record<string, unknown>;

  expect(StoredRestorePlan.parse(plan)).toMatchObject(plan);
});
