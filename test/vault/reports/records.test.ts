import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { getReportPolicy } from '#config/reports/report-policy.ts';
import { listData } from '#core/kinds/kinds.ts';
import { toInstant } from '#core/names.ts';
import { formatReportHtml } from '#core/reports/html.ts';
import { type Control, OPTIONAL_CONTROLS, type Report, type ReportPolicy } from '#core/reports/report.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import type { VaultVersions } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { appendAuditRecord } from '#vault/audit/records.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { getRdsSnapshotId } from '#vault/sets/outside.ts';
import { placeUserHold, releaseBackup } from '#vault/sets/user-holds.ts';
import { createPruningNode, DAY_MS } from '../../support/history/node.ts';
import {
  createReportFixture,
  findRow,
  HOUR,
  listResults,
  POLICY,
  type ReportFixture,
  SET_NODE,
  START,
} from '../../support/reports/fixture.ts';
import { createTwoAccounts } from '../../support/snapshots/copies.ts';

const findControl = ({ controls }: Report, id: Control['id']) => controls.find((control) => control.id === id);

const withNode = (more: Partial<ReportPolicy['nodes'][number]>, rest: Partial<ReportPolicy> = {}) => ({
  policy: { ...POLICY, nodes: [{ ...SET_NODE, ...more }], ...rest },
});

async function createDay(hours = [0, 4, 8, 12, 16, 20]) {
  const fixture = await createReportFixture();
  await fixture.backUp(hours);
  return fixture;
}

const getPorts = ({ vault, keys, registry }: ReportFixture) => ({ vault, signer: keys.signer, clock: registry.clock });

const getPolicy = (more: string, vault = '{ folder: ./vault }', own = '') =>
  getReportPolicy(
    parseConfig(
      'ledgerhold.yaml',
      `network: acme\nvault: ${vault}\nencryption: none\nsigning: { keyFile: ./key.pem }\n${more}
nodes: [{ name: bank, protocol: canton, components: { participant: { postgres: { url: 'postgres://u@127.0.0.1:1/p' } } }${own} }]`,
    ),
  );

test('a config of release 0.6.0 adds no control to the JSON, and the page says that they are not configured', async () => {
  const { nodes, ...policy } = getPolicy('retention: { keepLast: 2, daily: 7, weekly: 4 }');
  const retention = nodes[0]?.retention;
  const report = await (await createDay()).report(withNode({ retention }, { ...policy, network: POLICY.network }));
  expect(report.controls.map(({ id }) => id).join()).toBe('integrity,rpo,encryption,second-copy,restore-tests,members');
  expect(formatReportHtml(report)).toContain(`not configured: ${Object.values(OPTIONAL_CONTROLS).join('; ')}.`);
});

test('each new key of the config asks for its control', () => {
  expect(getPolicy('retention: { monthly: 12 }').assessesRetention).toBe(true);
  expect(getPolicy('', undefined, ', retention: { daily: 1 }').assessesRetention).toBe(true);
  const locked = getPolicy('', '{ s3: { bucket: vault, objectLock: { artifacts: 7 days } } }');
  expect(locked.locks).toEqual({ days: 7, renew: true });
  const { nodes } = getPolicy(
    'objectives: { dataLoss: 6h, recoveryTime: 2h }',
    undefined,
    ', objectives: { dataLoss: 5h }',
  );
  expect(nodes[0]?.objectives).toEqual({ dataLoss: 5 * 3600, recoveryTime: 2 * 3600 });
});

test.each([
  [{ dataLoss: 9 * 3600 }, 'met'],
  [{ dataLoss: 7 * 3600 }, 'not-met'],
  [{ dataLoss: 7 * 3600, isContinuous: true }, 'unknown'],
  [{ recoveryTime: 300 }, 'met'],
  [{ recoveryTime: 250 }, 'not-met'],
] as const)('with a gap of 8 hours and tests of 200 and 280 s, objectives of %j are %s', async (objectives, result) => {
  const fixture = await createDay([0, 4, 12, 16, 20]);
  await fixture.testRestore(21, { rtoMilliseconds: 280_000 });
  await fixture.testRestore(22);
  expect(findControl(await fixture.report(withNode({ objectives })), 'objectives')?.result).toBe(result);
});

test.each([
  [{ name: 'restore the snapshots', data: 'cold-storage' }, 300, 'unknown'],
  [{ name: 'restore the snapshots' }, 300, 'unknown'],
  [{ name: 'restore the snapshots', data: 'loaded-storage' }, 300, 'met'],
  [{ name: 'restore participant', data: 'cold-storage' }, 100, 'not-met'],
])('after a test of 200 s with the step %j, a recovery time of %i s is %s', async (step, recoveryTime, result) => {
  const fixture = await createDay();
  await fixture.testRestore(22, { steps: [{ ...step, milliseconds: 200_000, outcome: 'passed', text: '' }] });
  const report = await fixture.report(withNode({ objectives: { recoveryTime } }));
  expect(findControl(report, 'objectives')?.result).toBe(result);
});

test('one test that has warmed the databases proves the recovery time, beside a cold one', async () => {
  const fixture = await createDay();
  const step = { milliseconds: 100_000, outcome: 'passed', text: '' } as const;
  const cold = { ...step, name: 'restore the snapshots', data: 'cold-storage' };
  await fixture.testRestore(21, { steps: [cold] });
  await fixture.testRestore(22, { steps: [cold, { ...step, name: 'warm the databases', data: 'loaded-storage' }] });
  const report = await fixture.report(withNode({ objectives: { recoveryTime: 300 } }));
  expect(findControl(report, 'objectives')?.result).toBe('met');
});

test('a recovery time that no test has measured is unknown', async () => {
  const report = await (await createDay()).report(withNode({ objectives: { recoveryTime: 60 } }));
  expect(findControl(report, 'objectives')?.result).toBe('unknown');
});

test('retention is not met if a backup that the policy keeps has expired since the period began', async () => {
  const fixture = await createDay();
  const judge = async (keepLast: number, from = START) => {
    const options = withNode({ retention: { keepLast } }, { assessesRetention: true });
    const report = await fixture.report({ ...options, period: { from, to: START + 24 * HOUR } });
    return findControl(report, 'retention')?.rows[0];
  };
  const stored = await requireSetBySelector(fixture.vault, 'toy-1/2');
  await expireSet({ stored, snapshots: new Map() }, ['a mistake'], { ...getPorts(fixture), janitor: fixture.vault });
  expect(await judge(4)).toMatchObject({ result: 'met', figures: { kept: 5 } });
  expect(await judge(5)).toMatchObject({
    result: 'not-met',
    details: [expect.stringMatching(/^toy-1\/2, one of the last 5/)],
  });
  expect(await judge(5, START + 21 * HOUR)).toMatchObject({ result: 'met', figures: { expiredEarlier: 1 } });
});

test('a backup that expired before the period does not hide the loss of the one that is kept for its day', async () => {
  const fixture = await createDay([-20, -16]);
  const stored = await requireSetBySelector(fixture.vault, 'toy-1/2');
  const ports = { ...getPorts(fixture), janitor: fixture.vault };
  await expireSet({ stored, snapshots: new Map() }, ['damaged: a file is missing or changed'], ports);
  await fixture.backUp([0]);

  const options = withNode({ retention: { daily: 2 } }, { assessesRetention: true });
  const judge = async () => findRow(await fixture.report(options), 'retention');
  expect(await judge()).toMatchObject({ result: 'met' });

  fixture.vault.objects.delete('sets/toy-1/runs/at--20/1/app.bin');
  expect(await judge()).toMatchObject({
    result: 'not-met',
    details: expect.arrayContaining([expect.stringMatching(/^toy-1\/1, .* is damaged$/)]),
  });
});

test('retention is not met if an imported dump that stands for its year is lost, or given up', async () => {
  const fixture = await createReportFixture();
  const node = createPruningNode(fixture.vault, fixture.vault, fixture.keys, START);
  for (const dumpedAt of [new Date('2024-12-31'), undefined]) await node.backUp({ bound: 0, end: 1, dumpedAt });
  const options = withNode({ node: 'bank', retention: { yearly: 7 } }, { assessesRetention: true });
  const judge = async () =>
    findControl(await fixture.report({ ...options, lookupProtocol: getProtocol }), 'retention')?.rows[0];
  expect(await judge()).toMatchObject({ result: 'met' });
  fixture.vault.objects.delete(node.getDumpKey(1));
  expect(await judge()).toMatchObject({ result: 'not-met', details: ['bank/1, the last of 2024, is damaged'] });
  await node.prune({ yearly: 7 }, { inspected: new Map() });
  expect(await judge()).toMatchObject({ result: 'not-met', details: [expect.stringMatching(/2024, was given up/)] });
});

test('holds and releases are listed, also without a control for retention, and their reasons stay text', async () => {
  const fixture = await createDay();
  const read = async (id: string) => (await requireSetBySelector(fixture.vault, id)).manifest.value;
  const fields = { reason: '<b>case 7</b>', by: 'ann' };
  await placeUserHold(getPorts(fixture), await read('toy-1/1'), fields);
  const id = await placeUserHold(getPorts(fixture), await read('toy-1/2'), fields);
  fixture.setHour(21);
  await releaseBackup(getPorts(fixture), await read('toy-1/2'), { reason: 'closed', by: 'bob' }, [id]);
  const report = await fixture.report();
  const rows = findControl(report, 'integrity')?.rows.filter(({ text }) => text.includes('on hold'));
  expect(rows?.toSorted((a, b) => a.text.localeCompare(b.text))).toMatchObject([
    { result: 'met', text: 'toy-1/1 is on hold.', details: [expect.stringContaining('held by ann: <b>case 7</b>')] },
    { result: 'not-applicable', details: [expect.stringContaining('released by bob: closed'), expect.any(String)] },
  ]);
  expect(formatReportHtml(report)).not.toContain('<b>case');
  const withRetention = await fixture.report(withNode({}, { assessesRetention: true }));
  expect(findControl(withRetention, 'retention')?.rows).toHaveLength(3);
});

test.each([
  [10, 'met'],
  [15, 'not-met'],
  ['unknown', 'unknown'],
] as const)('after a backup up to offset 10, the history of one with the bound %s is %s', async (bound, result) => {
  const fixture = await createReportFixture();
  const node = createPruningNode(fixture.vault, fixture.vault, fixture.keys, START);
  await node.backUp({ bound: 2, end: 10 });
  node.time.ms += DAY_MS / 2;
  await node.backUp({ bound, end: 20 });
  const options = withNode({ node: 'bank', retention: { daily: 1, history: 'forever' } });
  const report = await fixture.report({ ...options, lookupProtocol: getProtocol });
  expect(findControl(report, 'history')?.result).toBe(result);
});

test.each([
  ['all are locked', () => ({ mode: 'compliance', until: new Date(START + 99 * HOUR) }), 'met'],
  ['a lock has ended', () => ({ mode: 'compliance', until: new Date(START) }), 'not-met'],
  ['the store does not say', () => undefined, 'unknown'],
  ['no file has one', () => 'none', 'not-met'],
])('the control for locks asks the store: if %s', async (_, readLock, result) => {
  const fixture = await createDay();
  const versions = { canList: async () => false, readLock: async () => readLock() } as unknown as VaultVersions;
  const options = withNode({}, { locks: { days: 14, renew: true } });
  const report = await fixture.report({ ...options, vault: { ...forwardVault(fixture.vault), versions } });
  expect(findControl(report, 'locks')?.result).toBe(result);
});

test('if one backup is locked in governance mode, the report does not say compliance', async () => {
  const { vault, report } = await createDay([0, 4, 8]);
  const readLock = async (key: string) => ({
    mode: key === 'sets/toy-1/manifests/00000002.json' ? 'governance' : 'compliance',
    until: new Date(START + 99 * HOUR),
  });
  const versions = { canList: async () => false, readLock } as unknown as VaultVersions;
  const options = {
    ...withNode({}, { locks: { days: 14, renew: true } }),
    vault: { ...forwardVault(vault), versions },
  };

  expect(JSON.stringify(findControl(await report(options), 'locks'))).toContain('in governance mode');
});

const LOCKED = {
  canList: async () => false,
  readLock: async () => ({ mode: 'compliance', until: new Date(8e15) }),
} as unknown as VaultVersions;

test.each([2, 3])('retention and locks are unknown if manifest %i of three is missing', async (seq) => {
  const { vault, report } = await createDay([0, 4, 8]);
  const options = {
    ...withNode({ retention: { keepLast: 3 } }, { assessesRetention: true, locks: { days: 14, renew: true } }),
    vault: { ...forwardVault(vault), versions: LOCKED },
  };
  expect(listResults(await report(options))).toMatchObject({ retention: 'met', locks: 'met' });
  await vault.remove(`sets/toy-1/manifests/0000000${seq}.json`);
  expect(listResults(await report(options))).toMatchObject({ retention: 'unknown', locks: 'unknown' });
});

const listOwnSnapshots = async (manifest: Manifest) =>
  new Set(listData(manifest, 'aws').map(({ key }) => getRdsSnapshotId(manifest, key)));
const deny = () => Promise.reject(new SnapshotsUnavailable('AccessDenied', 'Allow it.'));

test.each([
  ['lists them', listOwnSnapshots, 'met', 'not-applicable', /1 cannot be locked/],
  ['has lost them', async () => new Set<string>(), 'not-met', 'not-met', /SNAPSHOT_MISSING/],
  ['denies its listing', deny, 'unknown', 'not-applicable', /AccessDenied/],
])(
  'snapshots are never counted as locked, and are intact only if RDS lists them: it %s',
  async (_, listAvailable, result, locks, text) => {
    const { vault, keys, seal } = createTwoAccounts();
    await seal('first');
    const report = await (await createReportFixture()).report({
      ...withNode({ retention: { keepLast: 1 } }, { assessesRetention: true, locks: { days: 14, renew: true } }),
      vault: { ...forwardVault(vault), versions: LOCKED },
      publicKeys: [keys.publicKey],
      openListings: () => ({ listAvailable }),
    });
    expect(listResults(report)).toMatchObject({ integrity: result, retention: result, locks });
    expect(JSON.stringify(report.controls)).toMatch(text);
  },
);

test('a held backup is not gone while the second vault has it, and a loss that was accepted stays in the report', async () => {
  const fixture = await createDay([0, 4]);
  await fixture.copy();
  const stored = await requireSetBySelector(fixture.vault, 'toy-1/1');
  const ports = { ...getPorts(fixture), janitor: fixture.vault };
  await expireSet({ stored, snapshots: new Map() }, ['damaged: a file is missing or changed'], ports);
  await placeUserHold(ports, stored.manifest.value, { reason: 'case 7', by: 'ann' });
  const findHold = async () => findControl(await fixture.report(), 'integrity')?.rows.at(-1);
  expect(await findHold()).toMatchObject({ result: 'met', text: expect.stringContaining('only the second vault') });
  fixture.second.objects.delete('sets/toy-1/runs/at-0/1/app.bin');
  expect(await findHold()).toMatchObject({ result: 'not-met', text: expect.stringContaining('damaged or gone') });
  expect(findRow(await fixture.report(), 'integrity')).toMatchObject({
    result: 'met',
    details: [expect.stringMatching(/^toy-1\/1 was given up as damaged on/)],
  });
});

test('a copy that a read has found damaged is no second copy', async () => {
  const fixture = await createDay([0]);
  await fixture.copy();
  const trust = await resolveTrustedKeys(fixture.vault, [fixture.keys.publicKey]);
  const file = 'sets/toy-1/runs/at-0/1/app.bin';
  await recordResults({ ...getPorts(fixture), network: POLICY.network, trust, by: 'test' }, 'toy-1', [
    { kind: 'damaged', vault: 'second', seq: 1, file, text: 'rot' },
  ]);
  expect(listResults(await fixture.report())).toMatchObject({ integrity: 'met', 'second-copy': 'not-met' });
});

const AUDITED_AT = toInstant(new Date(START + 20 * HOUR));
const LOSS = { code: 'RECORD_MISSING', key: 'configs/00000001.json' } as const;

test.each([
  [undefined, 'not-applicable', /^No daily audit/],
  [[], 'met', /last completed on 2026-11-01/],
  [[LOSS], 'not-met', /has found 1 loss/],
  [[{ ...LOSS, acceptedAt: AUDITED_AT }], 'met', /RECORD_MISSING: .* accepted on/],
])('the report shows the last daily audit, with its losses %j', async (losses, result, text) => {
  const fixture = await createDay([0]);
  const audit = losses && { completedAt: AUDITED_AT, seenUntil: 0, logs: {}, nodes: {}, losses };
  if (audit) await appendAuditRecord({ vault: fixture.vault, role: 'first' }, { audit }, fixture.keys.signer);
  const row = findRow(await fixture.report(), 'integrity', 'audit');
  expect([row?.result, `${row?.text} ${row?.details.join()}`]).toEqual([result, expect.stringMatching(text)]);
});
