import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import { canton } from '#protocols/canton/canton.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildReading, buildToyRun, createToySteps, generateKeys } from '../../support/sets/toy-sets.ts';

const toKeyArn = (name: string) => `arn:aws:kms:eu-west-1:111122223333:key/${name}`;
const USUAL = toKeyArn('usual');
const DISABLED = toKeyArn('disabled');

jest.unstable_mockModule('#aws/open.ts', () => ({
  openKeyInspector: () => async (key: string) => (key === DISABLED ? { fault: 'Disabled' } : {}),
}));
const { createPlanChecks, planAssessedRestore } = await import('#features/checks/restore-plan.ts');
const { choosePlan } = await import('#features/restore/run/choose-plan.ts');
const { loadTestContext } = await import('../../support/context.ts');

const toTime = (hour: number) => new Date(Date.parse('2026-11-01T00:00:00Z') + hour * 3_600_000);
const keys = generateKeys();
const vault = new CountingVault();
let folder = '';

async function backUp(hour: number, sealedWith: string): Promise<void> {
  const components = [{ component: ComponentName.parse('participant'), role: 'participant' }];
  const run = buildToyRun(toSlot(toTime(hour)), { node: NodeName.parse('bank'), protocol: 'canton', components });
  const readings = { participant: buildReading('participant', 'ledger-end', hour) };
  const steps = createToySteps({ vault, keys, protocol: canton, now: () => toTime(hour) }, run, readings);
  const plain = { ...steps.ports.captures };
  steps.ports.captures.finish = async (...args) => ({ ...(await plain.finish(...args)), notes: { sealedWith } });

  await steps.claim();
  await steps.capture();
  await steps.seal();
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-keys-'));
  const components = { participant: { postgres: { url: `postgres://canton@localhost/participant?host=${folder}` } } };
  const config = { network: 'toy-net', vault: { folder: '.' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  const nodes = [{ name: 'bank', protocol: 'canton', components }];
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes }));
  await writeFile(join(folder, 'key.pem'), keys.privateKey, { mode: 0o600 });
  for (let hour = 1; hour <= 9; hour += 1) await backUp(hour, hour === 3 ? DISABLED : USUAL);
});
afterAll(() => rm(folder, { recursive: true }));

async function openContext() {
  const base = await loadTestContext({ cwd: folder, clock: { now: () => toTime(10) } });
  const report = jest.fn<typeof base.report>();
  return { ...base, openVault: async () => vault, report };
}

const LOSS = `${DISABLED} is in danger (Disabled): bank/3 cannot be restored without it`;
const WARNING = { type: 'warning', message: expect.stringContaining(`${LOSS}. Cancel its deletion`) };

test('`restore plan` reports a disabled key that only its backup needs', async () => {
  const ctx = await openContext();
  const { assessment } = await planAssessedRestore(ctx, { set: 'bank/3' });

  expect(ctx.report.mock.calls).toContainEqual([WARNING]);
  expect(assessment.findings.map(({ message }) => message)).toContainEqual(expect.stringContaining(LOSS));
});

test('`restore run` warns of a disabled key that only its backup needs', async () => {
  const ctx = await openContext();
  const choice = { set: 'bank/3' };
  await choosePlan(ctx, { choice, ...createPlanChecks(ctx, choice) }, folder);

  expect(ctx.report.mock.calls).toContainEqual([WARNING]);
});
