import { afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { awsAlarms, getCloudWatchAlarmRule } from '#core/alarms/alarms.ts';
import { ComponentName, Fence, toInstant } from '#core/names.ts';
import { buildCommitmentsNote } from '#core/sets/commitments.ts';
import { run as failRun } from '#lambdas/fail-run/run.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { openRetentionLog, updateVaultState } from '#vault/policy/state.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';
import {
  type AlarmProperties,
  type Datapoint,
  evaluateAlarm,
  matchesAlarmMetric,
  OTHER_STACK_SCOPES,
  parseAlarmKind,
} from '../../support/alarms/cloudwatch.ts';
import {
  IDENTITIES,
  IDENTITIES_KEY,
  KEYS,
  startWatchdogFixture,
  WATCHED_PROTOCOL,
  type WatchdogFixture,
} from '../../support/alarms/watchdog-fixture.ts';
import { CREDENTIALS, createWatchedStack } from '../../support/alarms/watched-stack.ts';
import { recordOverdueRead } from '../../support/read-back/overdue.ts';
import {
  buildReading,
  buildToyRun,
  createToySteps,
  healthy,
  runToyBackup,
  WITH_IDENTITIES,
} from '../../support/sets/toy-sets.ts';

const NETWORK = 'ledgerhold-toy-net_';
let alarms: ReadonlyMap<string, AlarmProperties>;

beforeAll(() => {
  const { alarms: all } = createWatchedStack('toy-net', { 'toy-1': ['app', 'ledger'] });
  // What AWS counts itself is watched in test/lib/copies/second-vault.slow.test.ts and test/lib/alarms/retention-and-copies.slow.test.ts.
  const seen = all.filter(({ AlarmName }) => !/(SECOND_VAULT_BEHIND|RETENTION_SILENT)$/.test(AlarmName));
  alarms = new Map(seen.map((alarm) => [alarm.AlarmName.slice(NETWORK.length), alarm]));
});

let fixture: WatchdogFixture;
beforeEach(async () => {
  fixture = await startWatchdogFixture();
});
afterEach(() => fixture.stop());

const slotOf = (hour: number) => `2026-11-01T${String(hour).padStart(2, '0')}:00:00Z`;
const sealAt = async (hour: number, readings = healthy) => {
  const now = () => new Date(Date.parse(slotOf(hour)) + 60_000);
  return runToyBackup({ vault: fixture.vault, keys: fixture.keys, now }, slotOf(hour), {}, readings);
};

/** A run at this slot that ends with an error, as the workflow ends it. */
async function failAt(hour: number, error: string) {
  const now = () => new Date(Date.parse(slotOf(hour)) + 60_000);
  const run = buildToyRun(slotOf(hour));
  const steps = createToySteps({ vault: fixture.vault, keys: fixture.keys, now }, run);
  const { fence } = await steps.claim();
  await failRun({ run, fence, failure: { Error: error, Cause: '{"errorMessage":"said so"}' } }, steps.ports);
}

/** What is raised when the watchdog goes on seeing this. */
const raisedBy = (metrics: readonly Datapoint[]): string[] =>
  [...alarms]
    .filter(([, alarm]) => evaluateAlarm(alarm, Array(alarm.EvaluationPeriods).fill(metrics)) === 'ALARM')
    .map(([name]) => name)
    .sort();

const RPO = ['toy-1_app_RPO_EXCEEDED', 'toy-1_ledger_RPO_EXCEEDED'];

/**
 * Those of chains and of members are in stacks of their own, and driven in `chain.long` and in `test/lambdas/delivery`. Those
 * of a declared replication are driven in `replication.long.test.ts`.
 */
const ofSets = awsAlarms.filter(
  (name) => ![...OTHER_STACK_SCOPES, 'replicated node'].includes(getCloudWatchAlarmRule(name).each),
);

/** Each fault, by what it is, with every alarm that it raises and no other. */
const faults: readonly (readonly [string, readonly string[], () => Promise<void> | void])[] = [
  [
    'runs fail until the newest backup is too old',
    [...RPO, 'toy-1_RUN_FAILED_FailedRuns'],
    async () => {
      await failAt(12, 'VaultUnavailable');
      fixture.now = new Date('2026-11-01T14:05:00Z');
    },
  ],
  [
    'an execution was stopped without recording a result',
    ['toy-1_RUN_FAILED_FailedRuns'],
    async () => {
      const now = () => new Date(slotOf(12));
      await createToySteps({ vault: fixture.vault, keys: fixture.keys, now }, buildToyRun(slotOf(12))).claim();
      fixture.now = new Date('2026-11-01T12:35:00Z');
    },
  ],
  [
    'the node has gone back',
    ['toy-1_NODE_WENT_BACK'],
    async () => {
      await sealAt(12, { app: buildReading('app', 'seen', 1), ledger: buildReading('ledger', 'end', 2) });
      fixture.now = new Date('2026-11-01T12:10:00Z');
    },
  ],
  [
    'the newest backup is dated in the future',
    ['CHECK_FAILED'],
    async () => {
      await runToyBackup(
        { vault: fixture.vault, keys: fixture.keys, now: () => new Date('2026-11-02T08:00:00Z') },
        'ahead',
      );
    },
  ],
  [
    'a scheduled backup is 20 minutes late to start',
    ['toy-1_SCHEDULE_SILENT'],
    () => {
      fixture.now = new Date('2026-11-01T12:20:00Z');
    },
  ],
  [
    'a backup fails because its ledger positions are inconsistent',
    ['toy-1_ORDER_VIOLATED'],
    async () => {
      const now = () => new Date('2026-11-01T12:01:00Z');
      const run = buildToyRun(slotOf(12));
      const steps = createToySteps({ vault: fixture.vault, keys: fixture.keys, now }, run, {
        ...healthy,
        app: buildReading('app', 'seen', 9),
      });
      await steps.claim();
      await steps.capture();
      const error = await steps.seal().then(
        () => undefined,
        (refusal: Error) => refusal,
      );
      const failure = { Error: String(error?.name), Cause: JSON.stringify({ errorMessage: error?.message }) };
      await failRun({ run, fence: Fence.parse(1), failure }, steps.ports);
      fixture.now = new Date('2026-11-01T12:10:00Z');
    },
  ],
  [
    'the newest backup was taken in the wrong order',
    ['toy-1_ORDER_VIOLATED'],
    async () => {
      const head = await readManifest(fixture.vault, 'toy-1', 2);
      if (head === undefined) throw new Error('there is no backup');
      const { value, sha256 } = head;
      const reversed = { ...value, seq: 3, previous: sha256, waves: [...value.waves].reverse() };
      await putSigned(fixture.vault, fixture.keys.signer, getManifestKey('toy-1', 3), reversed);
    },
  ],
  [
    'the newest backup has no ledger positions',
    ['toy-1_SET_UNPROVEN'],
    async () => {
      await sealAt(12, { ...healthy, app: { status: 'unknown', reason: 'a new schema' } });
      fixture.now = new Date('2026-11-01T12:10:00Z');
    },
  ],
  [
    'the newest backup has the databases and no identities',
    ['toy-1_IDENTITIES_MISSING'],
    async () => {
      const now = () => new Date('2026-11-01T12:01:00Z');
      await runToyBackup({ vault: fixture.vault, keys: fixture.keys, now }, slotOf(12), WITH_IDENTITIES);
      fixture.now = new Date('2026-11-01T12:10:00Z');
    },
  ],
  [
    'the recipients were replaced, and no key has opened a backup since',
    ['KEY_UNCONFIRMED'],
    async () => {
      const now = () => new Date('2026-11-01T08:05:00Z');
      for (const recipients of ['ann', 'bob']) {
        const steps = createToySteps({ vault: fixture.vault, keys: fixture.keys, now }, buildToyRun(recipients));
        const { finish } = steps.ports.captures;
        Object.assign(steps.ports.captures, {
          finish: async (handle: string) => ({ ...(await finish(handle)), notes: { recipients } }),
        });
        await steps.claim();
        await steps.capture();
        await steps.seal();
      }
    },
  ],
  [
    'a counterparty has disagreed for three hours',
    ['COUNTERPARTY_DISAGREES'],
    async () => {
      const now = () => new Date('2026-11-01T08:05:00Z');
      const seenAt = now().getTime();
      const open = [{ id: 'quarry', synchronizer: 1, since: seenAt - 3 * 3_600_000, until: seenAt, seenAt }];
      const components = ['app', 'ledger', 'participant'].map((role) => ({
        component: ComponentName.parse(role),
        role,
      }));
      const steps = createToySteps(
        { vault: fixture.vault, keys: fixture.keys, protocol: WATCHED_PROTOCOL, now },
        buildToyRun('forked', { components }),
        { ...healthy, participant: buildReading('participant', 'end', 7) },
      );
      const { finish } = steps.ports.captures;
      Object.assign(steps.ports.captures, {
        finish: async (handle: string) => ({ ...(await finish(handle)), notes: buildCommitmentsNote({ open }) }),
      });
      await steps.claim();
      await steps.capture();
      await steps.seal();
    },
  ],
  [
    'the policy was shortened',
    ['POLICY_SHORTENED'],
    async () => {
      const { vault, keys, now } = fixture;
      const log = openRetentionLog(vault, 'toy-1', { signer: keys.signer, trust: new Map() });
      await updateVaultState(log, 'first', (state, record) => ({
        ...state,
        rules: { yearly: 1 },
        earlier: [{ rules: { yearly: 7 }, record, at: toInstant(now), backups: 1 }],
      }));
    },
  ],
  [
    'a backup was not read back for five weeks',
    ['READ_BACK_OVERDUE'],
    () => recordOverdueRead(fixture.vault, fixture.keys, 'toy-1', fixture.now),
  ],
  [
    'a file of the newest backup is gone',
    ['toy-1_SET_DAMAGED'],
    () => {
      fixture.s3.memory.objects.delete(`toy-net/sets/toy-1/runs/${slotOf(8)}/1/app.bin`);
    },
  ],
  [
    'the newest manifest was changed by one bit',
    ['toy-1_SET_DAMAGED'],
    () => damage('sets/toy-1/manifests/00000002.json', 'spreadSeconds'),
  ],
  [
    'the newest backup’s metadata was changed',
    ['toy-1_SET_DAMAGED'],
    () => damage(`sets/toy-1/runs/${slotOf(8)}/1/receipts/ledger.end.json`, 'size'),
  ],
  [
    'a secret that backups sign in with is being deleted',
    ['toy-1_IDENTITY_UNREADABLE'],
    () => {
      fixture.account.secrets.set(CREDENTIALS, { deleted: new Date(), versions: { one: ['AWSCURRENT'] } });
    },
  ],
  [
    'the secret of the identities is gone',
    ['toy-1_IDENTITY_UNREADABLE'],
    () => {
      fixture.account.secrets.delete(IDENTITIES);
    },
  ],
  [
    'secrets cannot be inspected',
    ['toy-1_IDENTITY_UNREADABLE'],
    () => {
      fixture.account.denied.add('DescribeSecret');
    },
  ],
  [
    'the envelope key is pending deletion',
    ['KEY_ENDANGERED'],
    () => {
      fixture.account.keys.set(KEYS[1] ?? '', { state: 'PendingDeletion', deletion: new Date('2026-11-08T00:00:00Z') });
    },
  ],
  ...[{ state: 'Disabled' }, { state: 'PendingDeletion', deletion: new Date('2026-11-08T00:00:00Z') }].map(
    (as): (typeof faults)[number] => [
      `the key of the secrets that hold identities is ${as.state}`,
      ['KEY_ENDANGERED'],
      () => {
        fixture.account.keys.set(IDENTITIES_KEY, as);
      },
    ],
  ),
  [
    'the key of a snapshot is disabled',
    ['KEY_ENDANGERED'],
    () => {
      const key = 'arn:aws:kms:eu-central-1:111111111111:key/database';
      fixture.account.keys.set(key, { state: 'Disabled' });
      // More than a page of others', and of another kind.
      for (let n = 1; n <= 120; n += 1) addSnapshot(`theirs-${String(n).padStart(3, '0')}`, {});
      addSnapshot('ledgerhold-7-toy-net-x', { KmsKeyId: key });
      fixture.rds.state.quota = 1000;
    },
  ],
  [
    'KMS keys cannot be inspected',
    ['KEY_ENDANGERED'],
    () => {
      fixture.account.denied.add('DescribeKey');
    },
  ],
  [
    '71 of 100 snapshots of clusters are used',
    ['SNAPSHOT_QUOTA'],
    () => {
      const { clusterSnapshots } = fixture.rds.state;
      for (let n = 1; n <= 71; n += 1) {
        clusterSnapshots.set(`c-${n}`, { shape: {}, madeAt: 0, course: holdStatus('available') });
      }
    },
  ],
  [
    'the snapshot quota cannot be read',
    ['CHECK_FAILED'],
    () => {
      fixture.rds.onCall(({ action }) =>
        action === 'DescribeAccountAttributes' ? { code: 'AccessDenied' } : undefined,
      );
    },
  ],
  [
    'the signing key is pending deletion, so that nothing can be verified',
    ['KEY_ENDANGERED'],
    () => {
      fixture.account.keys.set(KEYS[0] ?? '', { state: 'PendingDeletion' });
    },
  ],
  [
    'the bucket’s key is disabled, so that nothing can be read',
    ['KEY_ENDANGERED'],
    () => {
      fixture.account.keys.set(KEYS[2] ?? '', { state: 'Disabled' });
      fixture.s3.plan('GetObject', { status: 400, code: 'KMS.DisabledException' }, 1000);
    },
  ],
  [
    'the vault denies reads while the envelope key is disabled',
    ['KEY_ENDANGERED', 'WATCHDOG_SILENT'],
    () => {
      fixture.account.keys.set(KEYS[1] ?? '', { state: 'Disabled' });
      fixture.s3.plan('GetObject', { status: 403, code: 'AccessDenied' }, 1000);
    },
  ],
  [
    'the vault denies reads',
    ['WATCHDOG_SILENT'],
    () => {
      for (const operation of ['ListObjectsV2', 'GetObject'] as const) {
        fixture.s3.plan(operation, { status: 403, code: 'AccessDenied' }, 1000);
      }
    },
  ],
];

const addSnapshot = (id: string, shape: object) =>
  fixture.rds.state.snapshots.set(id, {
    shape: { DBSnapshotIdentifier: id, SnapshotType: 'manual', ...shape },
    madeAt: 0,
    course: holdStatus('available'),
  });

/** Flips the last bit of the first digit of a member. */
function damage(key: string, member: string): void {
  const stored = fixture.s3.memory.objects.get(`toy-net/${key}`);
  const body = Buffer.from(stored?.body ?? '');
  const at = body.indexOf(`"${member}":`) + member.length + 3;
  if (stored === undefined || at < member.length + 3) throw new Error(`there is no ${member} in ${key}`);
  body.writeUInt8(body.readUInt8(at) ^ 1, at);
  fixture.s3.memory.objects.set(`toy-net/${key}`, { ...stored, body });
}

describe('the watchdog, with the alarms as they are deployed', () => {
  test('the monitoring Lambda publishes a metric for every alarm, and none fires while backups are healthy', async () => {
    await sealAt(4);
    await sealAt(8);
    const { metrics } = await fixture.turn();
    expect(raisedBy(metrics)).toEqual([]);
    const blind = [...alarms].filter(([, alarm]) => !metrics.some((point) => matchesAlarmMetric(alarm, point)));
    // These metrics have a value only while there is a finding. The faults below show them.
    expect(blind.filter(([, { Namespace }]) => Namespace === 'Ledgerhold').map(([name]) => name)).toEqual([
      'POLICY_SHORTENED',
      'READ_BACK_OVERDUE',
    ]);
  });

  test.each(faults)('if %s, monitoring of a node’s backups on AWS raises the alarms %j', async (_, expected, fault) => {
    await sealAt(4);
    await sealAt(8);
    await fault();
    const { metrics } = await fixture.turn();
    expect(raisedBy(metrics)).toEqual([...expected].sort());
    expect(await fixture.listWithoutMessage(expected)).toEqual([]);
  });

  test('a node without any backup raises an alarm', async () => {
    fixture.now = new Date('2026-11-01T08:20:00Z');
    const { metrics } = await fixture.turn();
    expect(raisedBy(metrics)).toEqual([...RPO, 'toy-1_SCHEDULE_SILENT'].sort());
  });

  test('if the monitoring Lambda stops publishing metrics, only its own alarm fires', () => {
    expect(raisedBy([])).toEqual(['WATCHDOG_SILENT']);
  });

  test('a backup that is too old notifies once, however many components it has', () => {
    expect(RPO.filter((name) => Object(alarms.get(name)).ActionsEnabled !== false)).toHaveLength(1);
  });

  test('a chain whose backups are disabled raises no alarm', async () => {
    const idle = await startWatchdogFixture([]);
    try {
      const { metrics } = await idle.turn();
      const silent = [...alarms].find(([name]) => name === 'WATCHDOG_SILENT')?.[1];
      expect(silent && evaluateAlarm(silent, [metrics, metrics, metrics])).toBe('OK');
    } finally {
      await idle.stop();
    }
  });

  test('a single late run of the monitoring Lambda raises no alarm', async () => {
    await sealAt(8);
    const { metrics } = await fixture.turn();
    for (const alarm of alarms.values()) expect(evaluateAlarm(alarm, [metrics, [], metrics])).toBe('OK');
  });

  test('every alarm that the monitoring Lambda can raise has a test that triggers it', () => {
    const driven = new Set(faults.flatMap(([, raised]) => raised.map(parseAlarmKind)));
    const watched = ofSets.filter((name) => getCloudWatchAlarmRule(name).metric.namespace === 'Ledgerhold');
    expect(driven).toEqual(new Set(watched));
  });
});
