import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { planAssessedRestore } from '#features/checks/restore-plan.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { loadTestContext } from '../../support/context.ts';
import { listTimesUpTo, writeToyBackups } from '../../support/growth/long-histories.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const NOW = new Date('2026-12-01T00:00:00Z');
const TIMES = listTimesUpTo(NOW, 300, 1);
const keys = generateKeys();
const vault = new CountingVault();
let folder = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-plan-'));
  const describe = (role: string) => ({ postgres: { url: `postgres://canton@localhost/${role}?host=${folder}` } });
  const components = { app: describe('app'), participant: describe('participant') };
  const config = { network: 'toy-net', vault: { folder: '.' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  const nodes = [{ name: 'bank', protocol: 'canton', components }];
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes }));
  await writeFile(join(folder, 'key.pem'), keys.privateKey, { mode: 0o600 });
  await writeToyBackups({ vault, keys, node: 'bank' }, TIMES);
});
afterAll(() => rm(folder, { recursive: true }));

test.each<[string, RestorePlanRequest]>([
  ['bank/300', {}],
  ['bank/10', { set: 'bank/10' }],
  ['bank/20', { to: TIMES[19]?.toISOString() ?? '' }],
])('`restore plan` of %s makes at most 255 requests with its checks, among 300 backups', async (set, request) => {
  const base = await loadTestContext({ cwd: folder, clock: { now: () => NOW } });
  const ctx = { ...base, openVault: async () => vault };
  const before = vault.requests;

  expect((await planAssessedRestore(ctx, request)).result).toMatchObject({ plan: { set } });
  expect(vault.requests - before).toBeLessThanOrEqual(255);
});
