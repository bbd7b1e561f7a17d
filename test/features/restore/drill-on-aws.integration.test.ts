import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { getDrillMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import { drillOnAwsIfConfigured } from '#features/restore/drill/drill-on-aws.ts';
import { DrillJson, toDrillJson } from '#features/restore/drill/json.ts';
import { runDrill } from '#features/restore/drill/run-drill.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { type FakeStepFunctions, startFakeStepFunctions } from '../../fakes/aws/step-functions.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { createDrillFixture } from '../../support/drills/fixture.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

const aws = { account: '111111111111', region: 'eu-central-1' };
const configOf = (drills: string) => `network: toy-net
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
aws: { account: '111111111111', region: eu-central-1${drills} }
nodes:
  - { name: toy-1, protocol: canton, components: { participant: { rds: p } } }
`;

let folder: string;
let fake: FakeStepFunctions;
const before = { ...process.env };
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-drill-on-aws-'));
  await writeFile(join(folder, 'ledgerhold.yaml'), configOf(', drills: { every: 30 days }'));
  fake = await startFakeStepFunctions(buildStateMachineArn(aws, getDrillMachineName('toy-net')));
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_SFN: fake.endpoint,
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
});
afterEach(async () => {
  process.env = { ...before };
  await fake[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

/** As the deployed step records it. */
const record = (outcome: DrillRecord['outcome'], rtoMilliseconds = 1_200_000) => {
  const at = '2026-11-01T00:00:00.000Z';
  const steps = [{ name: 'restore the snapshots', milliseconds: 1_200_000, outcome, text: 'any' }];
  return recordDrill(createFolderVault(join(folder, 'vault')), generateKeys().signer, {
    format: 'ledgerhold/drill/1',
    network: 'toy-net',
    node: 'toy-1',
    set: 'toy-1/1',
    manifest: 'a'.repeat(64),
    startedAt: at,
    endedAt: at,
    outcome,
    steps,
    rtoMilliseconds,
  } as Parameters<typeof recordDrill>[2]);
};

const drilled = async ({ vault, ...request }: { node?: string; set?: string; vault?: string } = {}) =>
  drillOnAwsIfConfigured(
    await loadTestContext({ cwd: folder, env: {} }, vault === undefined ? {} : { vault }),
    request,
  );

test.each([
  ['passed', 0],
  ['failed', 1],
  ['unknown', 3],
] as const)('a restore test on AWS with the outcome %s is reported like a local one', async (outcome, exit) => {
  fake.onStart = async (execution) => {
    execution.enter('Restore');
    execution.succeed({ drillCheck: { outcome, record: await record(outcome), text: 'any' } });
  };
  const events: ProgressEvent[] = [];
  const report = await runDrill(await loadTestContext({ cwd: folder, env: {}, events }), {});
  expect(report).toMatchObject({ result: { set: 'toy-1/1', outcome }, record: 'drills/toy-1/00000001.json' });
  assertMatchesSchema(DrillJson, toDrillJson(report));
  expect(events).toContainEqual({ type: 'progress', message: 'Restore' });
  const [started] = fake.executions.values();
  expect(JSON.parse(started?.input ?? '')).toEqual({ asked: { node: 'toy-1', by: 'person' } });
  fake.executions.clear();
  const printed = await runCli(['drill'], { cwd: folder });
  expect(printed.exit).toBe(exit);
  if (outcome === 'passed') expect(printed.stdout).toContain('on AWS');
  expect(printed.stdout.includes('pg_prewarm')).toBe(outcome === 'passed');
  fake.executions.clear();
  const { json } = await runCli(['drill', '--json'], { cwd: folder });
  expect(json()).toMatchObject({ code: `DRILL_${outcome.toUpperCase()}`, set: 'toy-1/1', outcome });
  expect(json()['isStorageCold'] === true).toBe(outcome === 'passed');
});

test('`--start` is refused for a restore test on AWS, where it would have no effect', async () => {
  fake.onStart = (execution) => execution.end('ABORTED');
  const stderr = expect.stringContaining('--start has no effect');
  expect(await runCli(['drill', '--start', 'true'], { cwd: folder })).toMatchObject({ exit: 2, stderr });
  expect(fake.executions.size).toBe(0);
});

test.each(['--dir', '--identity', '--jobs', '--binary'])(
  'a restore test on AWS warns about %s, and still runs',
  async (option) => {
    fake.onStart = (execution) => execution.end('ABORTED');
    expect((await runCli(['drill', option, '2'], { cwd: folder })).stderr).toContain(`${option} has no effect`);
    expect(fake.executions.size).toBe(1);
  },
);

test('a restore test warns about blockchain options given for a node that is not a chain', async () => {
  const vault = createFolderVault(join(folder, 'vault'));
  const keys = generateKeys();
  await writeFile(join(folder, 'key.pem'), keys.privateKey, { mode: 0o600 });
  await runToyBackup({ vault, keys }, '2026-11-01T00:00:00Z');
  const { stderr } = await runCli(['drill', '--vault', 'vault', '--binary', 'geth'], { cwd: folder });
  expect(stderr).toContain('--binary has no effect');
});

test('a restore test that only decrypted files reports no recovery time', async () => {
  fake.onStart = async (execution) =>
    execution.succeed({ drillCheck: { outcome: 'passed', record: await record('passed', 0), text: 'any' } });
  expect((await runCli(['drill'], { cwd: folder })).stdout).toContain('Nothing was restored');
});

test('if a restore test’s Step Functions execution fails, the caller gets its error name and message', async () => {
  fake.onStart = (execution) => execution.fail('DrillRunning', '{"errorMessage":"a restore test is running already"}');
  await expect(drilled()).rejects.toMatchObject({
    name: 'DrillRunning',
    message: 'a restore test is running already',
  });
});

test('aborting a restore test on AWS gives an error that says to run the restore test again', async () => {
  fake.onStart = (execution) => execution.end('ABORTED');
  await expect(drilled()).rejects.toMatchObject({
    name: 'ExecutionAborted',
    message: expect.stringContaining('aborted before the restore test was recorded'),
    remedy: expect.stringContaining('Run the restore test again'),
  });
});

async function storeSnapshotBackups(...days: string[]): Promise<void> {
  const fixture = createDrillFixture();
  for (const day of days) await fixture.seal(`2026-11-${day}T00:00:00Z`);
  const vault = createFolderVault(join(folder, 'vault'));
  for await (const { key } of fixture.vault.list(''))
    await vault.putOnce(key, (await fixture.vault.get(key)) ?? new Uint8Array());
}

test('`--set` asks AWS for an older backup by its number', async () => {
  await storeSnapshotBackups('01', '02');
  const readAsked = () => JSON.parse([...fake.executions.values()].at(-1)?.input ?? '').asked;
  fake.onStart = (execution) => execution.fail('States.Timeout', '');

  await expect(drilled({ set: '1' })).rejects.toThrow();
  expect(readAsked()).toEqual({ node: 'toy-1', by: 'person', seq: 1 });

  fake.executions.clear();
  await expect(drilled({ set: 'toy-1/2' })).rejects.toThrow();
  expect(readAsked()).toEqual({ node: 'toy-1', by: 'person' });
});

test('a local restore test refuses a backup made of RDS snapshots, and says how to test it on AWS', async () => {
  await storeSnapshotBackups('01');
  const refused = {
    name: 'UsageError',
    message: expect.stringContaining('toy-1/1 has snapshots of RDS (app, ledger)'),
  };
  await expect(drilled({ vault: './vault' })).rejects.toMatchObject(refused);
  await writeFile(join(folder, 'ledgerhold.yaml'), configOf(''));
  await expect(drilled()).rejects.toMatchObject({ ...refused, remedy: expect.stringContaining('aws.drills') });
});

test('a restore test runs locally if the AWS deployment does not cover the requested backup', async () => {
  for (const asked of [{ set: 'toy-1/1' }, { vault: './other' }, { node: 'another' }]) {
    expect(await drilled(asked)).toBeUndefined();
  }
  await writeFile(join(folder, 'ledgerhold.yaml'), configOf(''));
  expect(await drilled({ node: 'toy-1' })).toBeUndefined();
  expect(fake.executions.size).toBe(0);
});
