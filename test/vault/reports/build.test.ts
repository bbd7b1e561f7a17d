import { describe, expect, jest, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { getReportPolicy } from '#config/reports/report-policy.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Report } from '#core/reports/report.ts';
import type { Artifact, Captured } from '#core/sets/receipts.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { updateChainSettings } from '#vault/chain/settings.ts';
import { updateRecordedSchedule } from '#vault/checks/schedules.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { acceptGap } from '#vault/logs/gaps.ts';
import { readAllSetsOrThrow } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import {
  CHAIN,
  createCompliantDay,
  createReportFixture,
  findRow,
  HOUR,
  listResults,
  POLICY,
  type ReportFixture,
  SET_NODE,
  START,
  WITH_CHAIN,
} from '../../support/reports/fixture.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import { createTwoAccounts } from '../../support/snapshots/copies.ts';

const EVERY_4_HOURS = [0, 4, 8, 12, 16, 20];
const listMetRows = ({ controls }: Report) =>
  controls.flatMap(({ rows }) => rows.filter(({ result }) => result === 'met'));

function createUnreachableVault(): MemoryVault {
  const fail = () => {
    throw new VaultUnavailable('no answer', 'Wait.');
  };
  return Object.assign(new MemoryVault(), { get: fail, list: fail });
}

async function expire({ vault, keys, registry }: ReportFixture, count: number): Promise<void> {
  const ports = { vault, janitor: vault, signer: keys.signer, clock: registry.clock };
  for (const stored of (await Array.fromAsync(readAllSetsOrThrow(vault, 'toy-1'))).slice(0, count))
    await expireSet({ stored, snapshots: new Map() }, ['old'], ports);
}

describe('a report as a whole', () => {
  test('the compliance report for a fault-free day meets all requirements, and cites evidence by hash', async () => {
    const fixture = await createCompliantDay();
    const report = Report.parse(await fixture.report({ policy: WITH_CHAIN }));
    expect(report.result).toBe('met');
    expect(Object.values(listResults(report))).toEqual(Array(6).fill('met'));
    expect(listMetRows(report).map(({ basis }) => basis)).toEqual(Array(11).fill('verified'));
    for (const { evidence } of report.controls.flatMap(({ rows }) => rows)) {
      expect(evidence.some(({ key }) => key.includes('/manifests/'))).toBe(true);
      for (const { key, sha256: digest } of evidence)
        expect(sha256(fixture.vault.objects.get(key) as Uint8Array)).toBe(digest);
    }
  });

  test.each([
    ['no key', () => [], 'unknown'],
    ['another key', () => [generateKeys().publicKey], 'not-met'],
  ])('a compliance report shows no requirement as met if backups are verified with %s', async (_, getKeys, result) => {
    const report = await (await createCompliantDay()).report({ policy: WITH_CHAIN, publicKeys: getKeys() });
    expect([report.result, listMetRows(report)]).toEqual([result, []]);
  });

  test('a compliance report shows unmet requirements if any one file in the vault is truncated', async () => {
    const fixture = await createCompliantDay();
    const { objects } = fixture.vault;
    const kinds = [
      /^sets.*manifests.*1\.json/,
      /receipts.*end/,
      /\.bin$/,
      /\.rlp/,
      /records/,
      /^drills.*json/,
      /^deliveries.*1\.json/,
      /^members/,
      /^format/,
    ];
    for (const kind of kinds) {
      const [key = '', bytes = new Uint8Array()] = [...objects].find(([each]) => kind.test(each)) ?? [];
      objects.set(key, bytes.subarray(1));
      const report = await fixture.report({ policy: WITH_CHAIN });
      expect([key, report.result, listResults(report)['integrity']]).toEqual([key, 'not-met', 'not-met']);
      objects.set(key, bytes);
    }
  });

  test('a report fetches each manifest, receipt and agreement of the period once', async () => {
    const fixture = await createCompliantDay();
    const get = jest.spyOn(fixture.vault, 'get');
    await fixture.report({ policy: WITH_CHAIN, second: undefined });

    const keys = get.mock.calls.map(([key]) => key).filter((key) => /^(sets|chain)\/.*\/(manifests|runs)\//.test(key));
    expect(keys).toEqual(expect.arrayContaining([/\.end\.json$/, /agreement\.json$/].map(expect.stringMatching)));
    expect(keys.filter((key, index) => keys.indexOf(key) !== index)).toEqual([]);
  });

  test('an accepted gap in the manifests stays visible in the report', async () => {
    const fixture = await createCompliantDay();
    const { vault, keys, registry } = fixture;
    vault.objects.delete('sets/toy-1/manifests/00000002.json');
    expect(listResults(await fixture.report({ policy: WITH_CHAIN }))['integrity']).toBe('not-met');
    const ports = { vault, signer: keys.signer, clock: registry.clock };
    await acceptGap(
      ports,
      { node: 'toy-1', from: 2, to: 2 },
      (await readVaultFormat(vault))?.network ?? '',
      'operator',
    );
    expect(findRow(await fixture.report({ policy: WITH_CHAIN }), 'integrity', 'vault')).toMatchObject({
      result: 'met',
      text: expect.stringContaining('1 accepted gap'),
      details: [expect.stringMatching(/^GAP_ACCEPTED: .*toy-1\/2 .*operator/)],
    });
  });

  test.each([
    ['empty', undefined, undefined, 'unknown'],
    ['empty, with a config', undefined, POLICY, 'not-met'],
    ['of a newer format', '{"format":"ledgerhold/vault/2"}', POLICY, 'unknown'],
  ])('the compliance report shows no requirement as met for a vault that is %s', async (_, format, policy, result) => {
    const fixture = await createReportFixture();
    if (format !== undefined) fixture.vault.objects.set('format.json', Buffer.from(format));
    const report = await fixture.report({ policy });
    expect([report.result, listMetRows(report)]).toEqual([result, []]);
    expect(Object.values(listResults(report))).not.toContain('not-applicable');
  });

  test('no compliance report is written if the vault is unreachable or belongs to another network', async () => {
    const fixture = await createCompliantDay();
    await expect(fixture.report({ vault: createUnreachableVault() })).rejects.toThrow(VaultUnavailable);
    const policy = { ...POLICY, network: 'other' as never };
    await expect(fixture.report({ policy })).rejects.toMatchObject({ name: 'ForeignVault' });
  });

  test('a compliance report is inconclusive if backups were disabled and nothing else can be assessed', async () => {
    const fixture = await createReportFixture();
    await fixture.backUp([-5]);
    expect((await fixture.report({ policy: { ...POLICY, nodes: [{ ...SET_NODE, enabled: false }] } })).result).toBe(
      'unknown',
    );
  });
});

describe('the RPO', () => {
  const assess = async (hours: number[], change?: (fixture: ReportFixture) => unknown) => {
    const fixture = await createReportFixture();
    await fixture.backUp(hours);
    await change?.(fixture);
    return findRow(await fixture.report(), 'rpo');
  };

  test.each([
    ['a backup is missed', [0, 4, 12, 16, 20], 8, 2],
    ['backups stop', [0, 4, 8], 16, 10],
    ['the gap began before the period', [-10, 4, 8, 12, 16, 20], 14, 4],
    ['there is no backup in the period', [-1], 25, 19],
  ])('the compliance report shows the data loss limit (RPO) as exceeded if %s', async (_, hours, worst, exceeded) => {
    expect(await assess(hours)).toMatchObject({
      result: 'not-met',
      figures: { worstLossSeconds: worst * 3600, exceededSeconds: exceeded * 3600, objectiveSeconds: 6 * 3600 },
    });
  });

  test('the reported data loss window ignores a damaged backup, and names the last good one before it', async () => {
    const row = await assess(EVERY_4_HOURS, ({ vault }) => vault.objects.delete('sets/toy-1/runs/at-8/1/app.bin'));
    expect(row?.details).toEqual(['2026-11-01 10:00 to 2026-11-01 12:00: exceeded, after toy-1/2']);
    expect(row?.evidence.map(({ key }) => key)).toContain('sets/toy-1/manifests/00000002.json');
  });

  test('backups that later expired still count toward meeting the data loss limit (RPO)', async () => {
    expect(await assess(EVERY_4_HOURS, (fixture) => expire(fixture, 4))).toMatchObject({ result: 'met' });
  });

  test.each([
    ['before a late first backup', [12, 16, 20]],
    ['if a gap is filled by a backup from a wrong clock', [0, 12, 4, 8, 16, 20]],
  ])('the compliance report shows the recovery point objective (RPO) as unknown %s', async (_, hours) => {
    expect(await assess(hours)).toMatchObject({ result: 'unknown' });
  });

  test('a compliance report without a start date measures possible data loss from the first backup on', async () => {
    const fixture = await createReportFixture();
    await fixture.backUp([12, 16, 20]);
    const report = await fixture.report({ skipsTimeBeforeFirstBackup: true });
    expect([report.from, findRow(report, 'rpo')?.result]).toEqual(['2026-11-01T12:00:00.000Z', 'met']);
  });

  test('the data loss limit (RPO) for a past period comes from the schedule then in force, not today’s', async () => {
    const fixture = await createReportFixture();
    const schedule = toRecordedSchedule({ enabled: true, everySeconds: 4 * 3600, timeZone: 'UTC' });
    await fixture.backUp([0, 4, 8], undefined, undefined, undefined, { schedule });
    const policies = [[{ ...SET_NODE, enabled: false }], [{ ...SET_NODE, everySeconds: 86_400 }], []];
    for (const policy of [undefined, ...policies.map((nodes) => ({ ...POLICY, nodes }))])
      expect(findRow(await fixture.report({ policy }), 'rpo')?.figures).toMatchObject({ exceededSeconds: 10 * 3600 });
    fixture.setHour(16);
    const trust = await resolveTrustedKeys(fixture.vault, [fixture.keys.publicKey]);
    const writer = { ...fixture.registry, trust, signer: fixture.keys.signer };
    await updateRecordedSchedule(writer, 'toy-1', () => ({ ...schedule, enabled: false }));
    expect(findRow(await fixture.report(), 'rpo')).toMatchObject({ gaps: [{ kind: 'exceeded' }, { kind: 'off' }] });
  });

  test.each([
    ['off', { enabled: false, everySeconds: 4 * 3600 }, 'unknown'],
    ['daily', { enabled: true, everySeconds: 86_400 }, 'not-met'],
  ])('a machine’s record that its schedule was %s excuses no missed backup', async (_, recorded, ofDataLoss) => {
    const fixture = await createReportFixture();
    await fixture.backUp([0, 4, 8]);
    fixture.setHour(9);
    const trust = await resolveTrustedKeys(fixture.vault, [fixture.keys.publicKey]);
    const writer = { ...fixture.registry, trust, signer: fixture.keys.signer };
    await updateRecordedSchedule(writer, 'toy-1', () => toRecordedSchedule({ ...recorded, timeZone: 'UTC' }));

    const assess = async (more: object) => {
      const nodes = [{ ...SET_NODE, objectives: { dataLoss: 6 * 3600 }, ...more }];
      const report = await fixture.report({ policy: { ...POLICY, nodes } });
      return [findRow(report, 'rpo')?.result, findRow(report, 'objectives')?.result];
    };
    expect((await assess({}))[0]).toBe('met');
    expect(await assess({ hasMachine: true })).toEqual(['unknown', ofDataLoss]);
  });

  test('the report is told which nodes have a machine', () => {
    const node = {
      name: 'shop',
      protocol: 'canton',
      components: { participant: { postgres: { url: { env: 'DB' } } } },
    };
    const nodes = [node, { ...node, name: 'cafe', machine: { role: 'cafe' } }];
    const document = { network: 'acme', aws: { account: '111111111111', region: 'eu-central-1' }, nodes };
    const policy = getReportPolicy(parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document)));

    expect(policy.nodes.map(({ hasMachine }) => hasMachine)).toEqual([undefined, true]);
  });

  test('without a config, the compliance report cannot say whether the data loss limit (RPO) was met', async () => {
    const row = findRow(await (await createCompliantDay()).report({ policy: undefined }), 'rpo');
    expect(row).toMatchObject({ result: 'unknown', text: expect.stringMatching(/would have lost 4 h/) });
  });

  test('time during which a chain’s backups were disabled does not count against its data loss limit', async () => {
    const fixture = await createReportFixture();
    await fixture.runChain(0, 6);
    const assessChain = async () => findRow(await fixture.report({ policy: WITH_CHAIN }), 'rpo', 'consortium');
    expect(await assessChain()).toMatchObject({ result: 'not-met', figures: { exceededSeconds: 9 * 3600 } });
    fixture.setHour(7);
    await updateChainSettings(fixture.registry, 'consortium', CHAIN.chain, { enabled: false });
    expect(await assessChain()).toMatchObject({ result: 'met', basis: 'recorded', gaps: [{ kind: 'off' }] });
  });
});

describe('encryption and the second copy', () => {
  test('the compliance report flags even a single unencrypted backup', async () => {
    const fixture = await createReportFixture();
    await fixture.backUp([0], ['zstd']);
    await fixture.backUp([4], ['zstd', 'kms-envelope-v1']);
    expect(findRow(await fixture.report(), 'encryption')).toMatchObject({
      result: 'not-met',
      text: '1 of 2 backups encrypted, with AWS KMS.',
      details: ['toy-1/1 is not encrypted'],
    });
  });

  test('the compliance report shows whether a dump stored in chunks is encrypted', async () => {
    const fixture = await createReportFixture();
    const toChunks = async (captured: Captured): Promise<Captured> => {
      const [whole] = captured.artifacts as [Artifact];
      const piece = { ...whole, key: whole.key.replace('/runs/', '/pieces/') };
      await fixture.vault.putOnce(piece.key, fixture.vault.objects.get(whole.key) as Uint8Array);
      const list = toCanonicalBytes({ format: 'ledgerhold/pieces/1', recipients: whole.sha256, pieces: [piece] });
      const key = `${whole.key}.pieces.json`;
      await fixture.vault.putOnce(key, list);
      return { ...captured, artifacts: [{ ...whole, key, size: list.length, sha256: sha256(list), encodings: [] }] };
    };
    await fixture.backUp([0], [], 'toy-1', toChunks);
    await fixture.backUp([4], ['age'], 'toy-1', toChunks);
    expect(findRow(await fixture.report(), 'encryption')?.figures).toMatchObject({ encrypted: 1, plain: 1 });
    await expire(fixture, 1);
    expect(findRow(await fixture.report(), 'encryption')?.figures).toMatchObject({
      encrypted: 1,
      plain: 0,
      expired: 1,
    });
  });

  test('the compliance report shows a volume snapshot’s encryption as unknown, and no off-site copy', async () => {
    const fixture = await createReportFixture();
    await fixture.backUp([0], ['age'], 'toy-1', async (captured) => ({
      ...captured,
      notes: { volumeSnapshot: 'ns/one' },
    }));
    await fixture.copy();
    expect(listResults(await fixture.report())).toMatchObject({ encryption: 'unknown', 'second-copy': 'not-met' });
  });

  test('the compliance report shows whether each RDS snapshot is encrypted and copied off-site', async () => {
    const rds = createTwoAccounts();
    const { vault, second, keys } = rds;
    const report = async () => (await createReportFixture()).report({ vault, second, publicKeys: [keys.publicKey] });
    await rds.seal('first');
    await copyMissingVaultObjects(vault, second);
    const before = await report();
    expect(findRow(before, 'encryption')?.figures).toMatchObject({ encrypted: 1, plain: 0 });
    expect(findRow(before, 'second-copy')?.details).toEqual(['toy-1/1: the snapshot of app is not copied']);
    await rds.seal('second', null);
    expect(findRow(await report(), 'encryption')?.details).toEqual(['toy-1/2 is not encrypted']);
  });

  test.each([
    ['toy-1', /manifests\/00000006\.json/, /toy-1\/6: not copied/],
    ['toy-1', /at-4\/1\/app\.bin/, /toy-1\/2: in the second vault/],
    ['consortium', /\.rlp/, /consortium\/1: in the second vault/],
  ])('the compliance report flags node %s if the off-site vault lacks its file %s', async (node, missing, detail) => {
    const fixture = await createCompliantDay();
    for (const key of fixture.second.objects.keys()) if (missing.test(key)) fixture.second.objects.delete(key);
    const row = findRow(await fixture.report({ policy: WITH_CHAIN }), 'second-copy', node);
    expect([row?.result, row?.details[0]]).toEqual(['not-met', expect.stringMatching(detail)]);
  });

  test('the compliance report shows a fresh backup’s off-site copy as pending, and skips expired ones', async () => {
    const fixture = await createCompliantDay();
    await fixture.backUp([23]);
    await expire(fixture, 2);
    const row = findRow(await fixture.report(), 'second-copy');
    expect(row).toMatchObject({ result: 'met', figures: { copied: 4, pending: 1 } });
  });

  test.each([
    ['unreachable', { second: createUnreachableVault() }, 'unknown'],
    ['empty', { second: new MemoryVault() }, 'not-met'],
    ['not configured', { second: undefined, policy: { ...POLICY, hasSecondVault: false } }, 'not-met'],
    ['not known', { second: undefined, policy: undefined }, 'unknown'],
  ])('an off-site vault that is %s fails the compliance report’s off-site requirement', async (_, changes, result) => {
    expect(listResults(await (await createCompliantDay()).report(changes))['second-copy']).toBe(result);
  });
});

describe('restore tests', () => {
  test.each([
    ['none', [], undefined, 'not-met'],
    [
      'the last test failed',
      [
        [1, {}],
        [2, { outcome: 'failed' }],
      ],
      undefined,
      'not-met',
    ],
    [
      'a failure was followed by a pass',
      [
        [1, { outcome: 'failed' }],
        [2, {}],
      ],
      undefined,
      'met',
    ],
    ['the test restored nothing', [[1, { rtoMilliseconds: 0 }]], undefined, 'unknown'],
    ['the only test is after the period', [[24.5, {}]], undefined, 'not-met'],
    ['the only test is before the period', [[-100, {}]], undefined, 'not-met'],
    ['a test before the period, and none due since', [[-100, {}]], 30, 'met'],
    ['a test before the period, and the next one overdue', [[-100, {}]], 2, 'not-met'],
  ] as const)(
    'the compliance report counts only a successful, timely restore test as meeting the requirement: %s',
    async (_, tests, restoreTestDays, result) => {
      const fixture = await createReportFixture();
      await fixture.backUp([-101, 0]);
      for (const [hour, changes] of tests) await fixture.testRestore(hour, changes);
      expect(findRow(await fixture.report({ policy: { ...POLICY, restoreTestDays } }), 'restore-tests')?.result).toBe(
        result,
      );
    },
  );
});

describe('a member in the report', () => {
  const assess = async (story: (fixture: ReportFixture) => Promise<unknown>) => {
    const fixture = await createReportFixture();
    await fixture.join(0, 'bank-a');
    await fixture.runChain(1);
    await story(fixture);
    const report = await fixture.report({ policy: WITH_CHAIN, now: new Date(START + 25 * HOUR) });
    return (member = 'bank-a') => findRow(report, 'members', member);
  };

  test('the compliance report flags a consortium member that got a backup late or never', async () => {
    expect((await assess((fixture) => fixture.deliver(9)))()).toMatchObject({
      result: 'not-met',
      details: ['consortium/1: late by 2 h'],
    });
    expect((await assess(async () => {}))()).toMatchObject({ result: 'not-met', figures: { delivered: 0, late: 1 } });
  });

  test('the compliance report expects no uploads before a member joined or after it paused', async () => {
    const row = await assess(async (fixture) => {
      await fixture.deliver(2);
      await fixture.act(3, 'bank-a', { what: 'set', environmentBackupTarget: false });
      await fixture.runChain(7);
      await fixture.join(20, 'bank-b');
      await fixture.deliver(21);
      await fixture.join(22, 'bank-c');
    });
    expect(row()).toMatchObject({ result: 'met', figures: { due: 1, longestWaitSeconds: 3600 } });
    expect(row('bank-b')).toMatchObject({ result: 'met', figures: { delivered: 2 } });
    expect(row('bank-c')).toMatchObject({ result: 'unknown', figures: { delivered: 0 } });
  });
});
