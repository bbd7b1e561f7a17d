import { CreateAccessKeyCommand, CreateUserCommand, IAMClient, PutUserPolicyCommand } from '@aws-sdk/client-iam';
import * as rds from '@aws-sdk/client-rds';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ACCOUNT, REGION } from '#scripts/emulator/ministack.ts';
import { createDatabase } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';

const OTHER_ACCOUNT = '222222222222';
const toArn = (resource: string): string => `arn:aws:rds:${REGION}:${ACCOUNT}:${resource}`;

describeWithEmulator('ministack', 'access to the emulator’s RDS', (python) => {
  let emulator: Ministack;
  let root: rds.RDSClient;

  beforeAll(async () => {
    emulator = await startMinistack(python, { enforced: true });
    root = new rds.RDSClient(emulator.connection);
    await createDatabase(root, 'live');
  });
  afterAll(() => emulator?.stop());

  test('another account copies a snapshot only while it is shared', async () => {
    const DBSnapshotIdentifier = 'original';
    await root.send(new rds.CreateDBSnapshotCommand({ DBInstanceIdentifier: 'live', DBSnapshotIdentifier }));
    const credentials = { ...emulator.connection.credentials, accessKeyId: OTHER_ACCOUNT };
    const other = new rds.RDSClient({ ...emulator.connection, credentials });
    const SourceDBSnapshotIdentifier = toArn('snapshot:original');
    const copy = (TargetDBSnapshotIdentifier: string) =>
      other.send(new rds.CopyDBSnapshotCommand({ SourceDBSnapshotIdentifier, TargetDBSnapshotIdentifier }));
    const share = (change: object) =>
      root.send(
        new rds.ModifyDBSnapshotAttributeCommand({ DBSnapshotIdentifier, AttributeName: 'restore', ...change }),
      );

    await expect(copy('early')).rejects.toThrow('not found');
    await share({ ValuesToAdd: [OTHER_ACCOUNT] });
    await expect(copy('shared')).resolves.toBeDefined();
    await share({ ValuesToRemove: [OTHER_ACCOUNT] });
    await expect(copy('late')).rejects.toThrow('not found');
  });

  const CREATE = 'rds:CreateDBSnapshot';
  const ON_DATABASE = { Action: CREATE, Resource: toArn('db:live') };
  const ON_SNAPSHOT = { Action: CREATE, Resource: toArn('snapshot:*') };
  const TAGGING = { Action: 'rds:AddTagsToResource', Resource: toArn('snapshot:*') };

  test.each([
    ['nothing', true, [ON_DATABASE, ON_SNAPSHOT, TAGGING]],
    ['database', false, [ON_SNAPSHOT, TAGGING]],
    ['snapshot', false, [ON_DATABASE, TAGGING]],
    ['tags', false, [ON_DATABASE, ON_SNAPSHOT]],
  ])('a user whose policy omits %s takes a snapshot: %s', async (UserName, isAllowed, statements) => {
    const iam = new IAMClient(emulator.connection);
    const Statement = statements.map((each) => ({ Effect: 'Allow', ...each }));
    const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
    await iam.send(new CreateUserCommand({ UserName }));
    await iam.send(new PutUserPolicyCommand({ UserName, PolicyName: 'snapshots', PolicyDocument }));
    const { AccessKey } = await iam.send(new CreateAccessKeyCommand({ UserName }));
    const credentials = {
      accessKeyId: AccessKey?.AccessKeyId ?? '',
      secretAccessKey: AccessKey?.SecretAccessKey ?? '',
    };

    const request = { DBInstanceIdentifier: 'live', DBSnapshotIdentifier: UserName, Tags: [{ Key: 'a', Value: 'b' }] };
    const outcome = await new rds.RDSClient({ ...emulator.connection, credentials })
      .send(new rds.CreateDBSnapshotCommand(request))
      .then(
        () => 'allowed',
        (error: Error) => error.name,
      );

    expect(outcome).toMatch(isAllowed ? /^allowed$/ : /^AccessDenied/);
  });
});
