import { setTimeout as sleep } from 'node:timers/promises';
import { CancelKeyDeletionCommand, EnableKeyCommand, ScheduleKeyDeletionCommand } from '@aws-sdk/client-kms';
import { CreateDBSnapshotCommand, DeleteDBSnapshotCommand, DescribeDBSnapshotsCommand } from '@aws-sdk/client-rds';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { findNewestSetSeq, readManifest } from '#vault/logs/manifests.ts';
import { type RunbookReader, runLookSection, runShellCommand } from '../support/alarms/runbook.ts';
import { createAwsCli, createWatchedNetwork, type WatchedNetwork } from '../support/alarms/watched-network.ts';
import {
  COMMON_CONFIG,
  createDatabase,
  type DeployedNetwork,
  deployNetwork,
} from '../support/emulators/deployed-network.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { testInLongRun } from '../support/seeds.ts';

/** A run each minute, so that a set is too old after a minute and a half; and a node whose identities need a secret. */
const nodesWith = (secret: string) => `
  - name: synchronizer-1
    protocol: canton
    every: 1 minute
    components:
      participant: { rds: acme-participant }
      mediator: { rds: acme-mediator }
    probe: false
  - name: validator-1
    protocol: splice
    every: 1 week
    identities:
      url: https://validator.example.com/api/validator
      auth:
        tokenUrl: https://auth.example.com/token
        clientId: backup
        clientSecret: { secretsManager: '${secret}' }
    components:
      validator-app: { rds: acme-validator-app }
      participant: { rds: acme-validator-participant }
    probe: false
`;

/** Raised from the beginning, as they should be: nothing runs for the second node. */
const NEVER_BACKED_UP = [
  'validator-1_SCHEDULE_SILENT',
  ...['identities', 'validator-app', 'participant'].map((each) => `validator-1_${each}_RPO_EXCEEDED`),
];

describeWithEmulator('ministack', 'an alarm, followed through its runbook in a deployed network', (python) => {
  let network: DeployedNetwork;
  let watched: WatchedNetwork;
  let secret: string;

  beforeAll(async () => {
    network = await deployNetwork(python, {
      // Synthesis refuses a run each minute, whose snapshots would exceed the quota within an hour.
      deployArgs: ['--ignore-errors'],
      config: async (ministack) => {
        const made = await createAwsCli(ministack)<{ ARN: string }>(
          'secretsmanager',
          'create-secret',
          '--name',
          'validator-client',
          '--secret-string',
          'of-this-test',
        );
        secret = made.ARN;
        return `${COMMON_CONFIG}nodes:${nodesWith(secret)}`;
      },
    });
    const { ministack } = network;
    await fetch(`${ministack.endpoint}/_ministack/config`, {
      method: 'POST',
      body: JSON.stringify({ 'cloudtrail._recording_enabled': 'true' }),
    });
    watched = await createWatchedNetwork(network, nodesWith(secret));
  });

  afterAll(async () => {
    await network?.[Symbol.asyncDispose]();
  });

  const follow = (
    alarm: Parameters<typeof runLookSection>[0],
    finds: RunbookReader['finds'] = {},
    NODE = 'synchronizer-1',
  ) =>
    runLookSection(alarm, {
      ...watched.reader,
      knows: { NETWORK: 'acme', NODE },
      finds: { ...finds, LOG_GROUP: /^(\S*Watchdog\S*)$/m },
    });
  const raised = async () => (await watched.raised()).filter((each) => !NEVER_BACKED_UP.includes(each));
  /** Its schedule is paused from the first test on: its age is told as soon as the machine has taken that long. */
  const raisedNow = async () => (await raised()).filter((each) => !each.endsWith('_RPO_EXCEEDED'));
  const head = () => findNewestSetSeq(network.vault, 'synchronizer-1');
  const executions = async (status: string) => {
    const { Arn } = (await backupSchedule()).Target;
    const asked = ['list-executions', '--state-machine-arn', Arn, '--status-filter', status];
    return (await watched.aws<{ executions: unknown[] }>('stepfunctions', ...asked)).executions;
  };
  const backupSchedule = async () => {
    const all = await watched.schedules();
    const found = all.find(
      ({ Target }) => Target.Input.includes('"node":"synchronizer-1"') && Target.Arn.includes(':states:'),
    );
    if (found === undefined) throw new Error('nothing starts runs of synchronizer-1');
    return found;
  };

  test('the EventBridge schedule starts the deployed state machine, which takes the scheduled backup', async () => {
    await pollUntilDefined(async () => (await head()) || undefined, 'a backup by schedule', 1000);
    const set = await readManifest(network.vault, 'synchronizer-1', 1);
    expect(set?.value).toMatchObject({ reason: 'schedule', slot: expect.stringMatching(/^2\d{3}-.*:00Z$/) });
    await watched.setSchedule(await backupSchedule(), 'DISABLED');
    // The next minute may have begun meanwhile.
    while ((await executions('RUNNING')).length > 0) await sleep(500);
    expect((await executions('SUCCEEDED')).length).toBe(await head());
  });

  test('the commands documented for the SNAPSHOT_QUOTA alarm show which database has the most snapshots', async () => {
    expect(await raisedNow()).toEqual([]);
    await createDatabase(network.rds, 'acme-reports');
    const theirs = Array.from({ length: 70 }, (_, n) => `reports-${n}`);
    for (const DBSnapshotIdentifier of theirs) {
      const DBInstanceIdentifier = 'acme-reports';
      await network.rds.send(new CreateDBSnapshotCommand({ DBSnapshotIdentifier, DBInstanceIdentifier }));
    }
    expect(await raisedNow()).toEqual(['SNAPSHOT_QUOTA']);
    const seen = await follow('SNAPSHOT_QUOTA');
    const sets = await head();
    expect(seen).toMatch(new RegExp(`^ManualSnapshots\\s+${70 + 2 * sets}\\s+100$`, 'm'));
    expect(seen).toMatch(new RegExp(`^ *70 acme-reports\n *${sets} acme-(mediator|participant)$`, 'm'));
    expect(seen.match(/^ledgerhold-4-acme-\S+$/gm)).toHaveLength(2 * sets);
    for (const DBSnapshotIdentifier of theirs) {
      await network.rds.send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier }));
    }
    expect(await raisedNow()).toEqual([]);
  });

  // The gate follows two runbooks. test/lambdas/watchdog raises the next three alarms there.
  testInLongRun(
    'the commands documented for the KEY_ENDANGERED alarm show the KMS key and its scheduled deletion',
    async () => {
      const KeyId = watched.watched['ENVELOPE_KEY'] ?? '';
      await network.kms.send(new ScheduleKeyDeletionCommand({ KeyId, PendingWindowInDays: 7 }));
      expect(await raisedNow()).toEqual(['KEY_ENDANGERED']);
      const seen = await follow('KEY_ENDANGERED', { KEY_ARN: /the KMS key (arn:\S+)/ });
      expect(seen).toMatch(
        new RegExp(`${KeyId} is in danger \\(PendingDeletion, due \\d{4}-.*: synchronizer-1/\\S+ cannot be restored`),
      );
      expect(seen).toMatch(new RegExp(`^${KeyId}\\s+PendingDeletion\\s+\\d+`, 'm'));
      expect(seen).toMatch(/"eventName": ?"ScheduleKeyDeletion"/);
      await network.kms.send(new CancelKeyDeletionCommand({ KeyId }));
      await network.kms.send(new EnableKeyCommand({ KeyId }));
      expect(await raisedNow()).toEqual([]);
    },
  );

  testInLongRun(
    'the commands documented for the IDENTITY_UNREADABLE alarm show which secret was deleted, and when',
    async () => {
      await watched.aws('secretsmanager', 'delete-secret', '--secret-id', secret, '--recovery-window-in-days', '7');
      expect(await raisedNow()).toEqual(['validator-1_IDENTITY_UNREADABLE']);
      const seen = await follow('IDENTITY_UNREADABLE', { SECRET: /the secret (\S+): / }, 'validator-1');
      expect(seen).toContain(`the secret ${secret}: it is being deleted since 2`);
      expect(seen).toContain('validator-client');
      expect(seen).toContain('AWSCURRENT');
      expect(seen).toMatch(/"eventName": ?"DeleteSecret"/);
      await watched.aws('secretsmanager', 'restore-secret', '--secret-id', secret);
      expect(await raisedNow()).toEqual([]);
    },
  );

  testInLongRun(
    'the commands documented for the RPO_EXCEEDED alarm show that the backup schedule is disabled',
    async () => {
      while ((await raised()).length < 2) await sleep(5_000);
      expect(await raised()).toEqual([
        'synchronizer-1_mediator_RPO_EXCEEDED',
        'synchronizer-1_participant_RPO_EXCEEDED',
      ]);
      const seen = await follow('RPO_EXCEEDED', { BACKUP_ARN: /^(arn:aws:states:\S+:stateMachine:\S+)$/m });
      const { Name } = await backupSchedule();
      expect(seen).toMatch(new RegExp(`${Name}\\s+DISABLED`));
      expect(seen.match(/DISABLED/g)).toHaveLength(1);
      const before = await head();
      expect(await runShellCommand('ledgerhold backup --node synchronizer-1', watched.reader)).toContain(
        `synchronizer-1/${before + 1}`,
      );
      expect(await raised()).toEqual([]);
    },
  );

  test('the commands documented for the SET_DAMAGED alarm show the missing RDS snapshot and its deletion', async () => {
    const { DBSnapshots = [] } = await network.rds.send(
      new DescribeDBSnapshotsCommand({ DBInstanceIdentifier: 'acme-mediator' }),
    );
    const { DBSnapshotIdentifier } =
      DBSnapshots.toSorted((a, b) => Number(b.SnapshotCreateTime) - Number(a.SnapshotCreateTime))[0] ?? {};
    await network.rds.send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier }));
    expect(await raised()).toContain('synchronizer-1_SET_DAMAGED');
    const seen = await follow('SET_DAMAGED');
    expect(seen).toMatch(
      new RegExp(`"code":"SNAPSHOT_MISSING",.*synchronizer-1/${await head()}: .*${DBSnapshotIdentifier}`),
    );
    expect(seen).toMatch(/"eventName": ?"DeleteDBSnapshot"/);
  });
});
