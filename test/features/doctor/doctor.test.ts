import { expect, jest, test } from '@jest/globals';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { DEPLOY_CHECKS } from '#features/doctor/deploy/registry.ts';
import { runDoctor, runPreDeployChecks } from '#features/doctor/doctor.ts';
import { DoctorJson, toDoctorJson } from '#features/doctor/json.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const DISABLED_NODE = SET_NODE.replace('every: 4 hours', 'enabled: false');

test('doctor reports healthy if there are only warnings', async () => {
  const report = await runDoctor(await folder.load([DISABLED_NODE]));
  expect(report).toMatchObject({ status: 'HEALTHY', problemKinds: [] });
  expect(report.findings.slice(0, 2).map(({ severity }) => severity)).toEqual(['ok', 'warn']);
  assertMatchesSchema(DoctorJson, toDoctorJson(report));
});

test('a doctor check that throws is reported with its kind of error, and the later checks still run', async () => {
  const report = await runDoctor(await folder.load([DISABLED_NODE], { more: 'notify: { command: [./missing] }' }));
  expect(report).toMatchObject({ status: 'UNHEALTHY', problemKinds: ['violation'] });
  expect(report.findings.filter(({ check }) => check.id === 'notify')).toMatchObject([
    { severity: 'fail' },
    { severity: 'warn', remedy: expect.stringMatching(/deadMansSwitch/) },
  ]);
  expect(report.findings.map(({ check }) => check.id)).toContain('machine');
});

test('doctor advises no backup while a restore has paused backups', async () => {
  await folder.sealSet('one');
  const readAdvice = async () =>
    JSON.stringify(toDoctorJson(await runDoctor(await folder.load([SET_NODE], { hours: 48 }))).findings);
  expect(await readAdvice()).toContain('ledgerhold backup');
  const names = { network: NetworkName.parse('toy-net'), node: NodeName.parse('toy-1'), user: 'ada', by: 'ada' };
  const entry = { ...names, plan: sha256(new Uint8Array()), at: toInstant(BACKED_UP_AT), act: 'begun' } as const;
  await appendRestoreEntry(folder.openVault(), folder.keys.signer, entry);
  const advice = await readAdvice();
  expect(advice).not.toContain('ledgerhold backup');
  expect(advice).toContain('Backups of toy-1 are paused.');
});

test('doctor warns before deployment about a node that no Lambda can back up', async () => {
  const report = await runPreDeployChecks(await folder.load([SET_NODE]));
  expect(toDoctorJson(report).findings).toMatchObject([
    { check: 'config', level: 'ok', text: 'ledgerhold.yaml is valid' },
    { check: 'aws-config', level: 'warn', text: expect.stringContaining('no Lambda can back up') },
    { check: 'aws-config', level: 'warn', text: expect.stringContaining('notifies nobody') },
  ]);
});

test.each([
  ['has not chosen', '', '', [/of bank.*no test restores/]],
  ['has declined only the probe', ', probe: false', '', [/^no test restores/]],
  ['has declined both', ', probe: false', ', drills: false', []],
])('before deployment, doctor refuses like synthesis if a config file %s', async (_, ofNode, ofAws, texts) => {
  using spies = new DisposableStack();
  for (const check of DEPLOY_CHECKS.filter(({ id }) => id !== 'aws-config'))
    spies.use(jest.spyOn(check, 'run').mockResolvedValue([]));

  const node = `{ name: bank, protocol: canton, components: { participant: { rds: ledger } }${ofNode} }`;
  const ctx = await folder.load([node], { more: `aws: { account: '111111111111', region: eu-central-1${ofAws} }` });
  const listRefusals = async (stack?: string) =>
    toDoctorJson(await runPreDeployChecks({ ...ctx, stack })).findings.filter(({ level }) => level === 'fail');

  expect(await listRefusals()).toMatchObject(texts.map((text) => ({ text: expect.stringMatching(text) })));
  expect(await listRefusals('Ledger')).toEqual([]);
});
