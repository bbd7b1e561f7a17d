import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import {
  CloudFormationClient,
  DeleteStackCommand,
  UpdateTerminationProtectionCommand,
  waitUntilStackDeleteComplete,
} from '@aws-sdk/client-cloudformation';
import { KMSClient } from '@aws-sdk/client-kms';
import { InvokeCommand, LambdaClient, ListFunctionsCommand } from '@aws-sdk/client-lambda';
import { RDSClient } from '@aws-sdk/client-rds';
import { GetSecretValueCommand, PutSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createKmsSigner } from '#aws/kms/kms-signer.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { fetchInstance } from '#aws/snapshots/describe.ts';
import { parseConfig } from '#config/parse.ts';
import { getKeyAlias, getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { toSlot } from '#core/time/schedule.ts';
import { run as storeConfig } from '#lambdas/store-config/run.ts';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { listSchedules } from '#scripts/emulator/scheduler.ts';
import { watchStack } from '../support/alarms/watched-network.ts';
import { runStateMachine } from '../support/emulators/deployed-app.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { encryptBucket, runLedgerhold } from '../support/emulators/operator.ts';
import { deleteDatabasesAndSnapshots, fillSecondVault } from '../support/emulators/second-account.ts';
import { destroySite, openEmulatorSite } from '../support/emulators/site.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

/*
 * IAM is enforced, PostgreSQL is behind each instance, and the role of `grantRestore` runs the commands from outside the
 * VPC. The example asks for its probe and its restore tests. What is not real:
 * - The node is a toy, which the test starts and stops.
 * - The test calls the watchdog, and evaluates the template's alarms on its metrics. No topic gets a message.
 * - The test fills the second vault, and starts the scheduled run with the schedule's input.
 * - The test sets the bucket's encryption, which the emulator's CloudFormation ignores.
 */
describeWithEmulator('ministack', 'the life of a team’s stack, from the example app', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    let emulator: Ministack;
    let example: ExampleApp;
    const run = async (...args: string[]) => JSON.parse((await runLedgerhold(example.ministack, ...args)).stdout);
    const runOnCall = (...args: string[]) => example.runOnCall(...args);
    const readConfig = async () => JSON.parse(await example.app.output('LedgerholdConfig'));

    async function deleteStack(): Promise<void> {
      await example.node.stop();
      const client = new CloudFormationClient(example.ministack.connection);
      const stack = { StackName: 'Ledger' };
      await client.send(new UpdateTerminationProtectionCommand({ ...stack, EnableTerminationProtection: false }));
      await client.send(new DeleteStackCommand(stack));
      await waitUntilStackDeleteComplete({ client, maxWaitTime: 600, minDelay: 1, maxDelay: 2 }, stack);
    }

    /** Resolves to the restored offset. */
    async function recover(...args: string[]): Promise<number> {
      const { offset, result } = await example.recover(...args);
      expect(result).toMatchObject({ code: 'RECOVERED' });
      const steps: { id: string; outcome: string }[] = result.steps;
      const unchecked = steps.filter(({ outcome }) => outcome !== 'ran' && outcome !== 'seen').map(({ id }) => id);
      expect(unchecked).toEqual(['additions-canton-1']);
      expect(steps.map(({ id }) => id)).toEqual(expect.arrayContaining(['compare', 'moving-canton-1']));
      assertNothingDenied(emulator);
      return offset;
    }

    /** After a failed restore, an untested backup of the same vault is `unknown`. */
    const expectRestorableFrom = async (backup: string, restorable = 'yes') =>
      expect((await runOnCall('status')).assessment.recovery).toMatchObject([{ restorable, backup }]);

    /** Of the instances that have the names in the stack. */
    async function describeDatabases() {
      const { participant, app } = (await readConfig()).nodes[0].components;
      const client = new RDSClient(example.ministack.connection);
      return Promise.all([participant.rds, app.rds].map((name) => fetchInstance(client, name)));
    }

    beforeAll(async () => {
      emulator = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      example = await ExampleApp.deploy(emulator);
    });
    afterAll(async () => {
      await example?.node.stop().catch(() => {});
      await emulator?.stop();
    });

    test('a participant that has lost its tables is recovered from its snapshot, and the probe makes every check', async () => {
      await example.node.stop();
      const backedUp = await example.node.readOffset();
      expect(await runOnCall('backup')).toMatchObject({ ok: true });
      await example.node.start();
      await example.node.destroyParticipant();
      expect(await runOnCall('backup')).toMatchObject({ error: { name: 'WrongDatabase' } });
      // The log has the loss too.
      expect(await runOnCall('restore', 'run', '--fenced')).toMatchObject({
        error: { name: 'ConditionFailed', remedy: expect.stringContaining('--set latest') },
      });
      const { checks } = await runOnCall('restore', 'run', '--dry-run', '--set', 'latest');
      expect(checks.map(({ id, state }: Record<string, string>) => `${id} ${state}`)).toEqual(
        [
          'verify',
          'probe-canton-1',
          'rds-clients-canton-1',
          'other-databases',
          'permissions',
          'access-canton-1-app',
          'access-canton-1-participant',
        ].map((id) => `${id} done`),
      );

      expect(await recover('--set', 'latest')).toBe(backedUp);
      await expectRestorableFrom('canton-1/2');
    }, 1_800_000);

    test('the transaction log also recovers the commits after the last backup', async () => {
      await example.node.start();
      await example.node.stop();
      const committed = await example.node.readOffset();
      // RDS restores to whole seconds, and the app goes back one more.
      const at = (Math.floor(Date.now() / 1000) + 2) * 1000;
      const isLogged = async () =>
        (await describeDatabases()).every((each) => Number(each?.LatestRestorableTime) > at + 1000) || undefined;
      await pollUntilDefined(isLogged, 'the transaction logs', 1000);
      await example.node.destroyParticipant();

      expect(await recover('--at', new Date(at).toISOString(), '--apart', '1')).toBe(committed);
    }, 1_800_000);

    test('snapshots are taken while the probe fails, and a pair that would fork is refused before the swap', async () => {
      await example.node.moveAppAhead();
      const secrets = new SecretsManagerClient(emulator.connection);
      const SecretId = await example.findResource('SecretsManager::Secret', /^App/);
      const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId }));
      const wrong = JSON.stringify({ ...JSON.parse(SecretString), password: randomUUID() });
      await secrets.send(new PutSecretValueCommand({ SecretId, SecretString: wrong }));
      expect(await runOnCall('backup')).toMatchObject({ ok: true, set: 'canton-1/4' });
      await secrets.send(new PutSecretValueCommand({ SecretId, SecretString }));

      const listIds = async () => (await describeDatabases()).map((each) => each?.DbiResourceId);
      const before = await listIds();
      expect(await runOnCall('restore', 'run', '--fenced', '--set', 'canton-1/4')).toMatchObject({
        error: { name: 'RestoredDiffers', message: expect.stringContaining('is 1 ahead of participant') },
      });
      expect(await listIds()).toEqual(before);
      expect(await runOnCall('restore', 'run', '--abandon')).toMatchObject({ ok: true });
      await expectRestorableFrom('canton-1/3', 'unknown');
    }, 1_800_000);

    test('a deployed stack saves its config in the vault once, and `init` on a new machine recovers it', async () => {
      const config = await readConfig();
      const lambda = new LambdaClient(example.ministack.connection);
      const { Functions = [] } = await lambda.send(new ListFunctionsCommand());
      const { FunctionName } = Functions.find((each) => each.FunctionName?.includes('ConfigStore')) ?? {};
      const store = async () => {
        const { Payload } = await lambda.send(
          new InvokeCommand({ FunctionName, Payload: JSON.stringify({ config, omitted: [] }) }),
        );
        return JSON.parse(Payload?.transformToString() ?? '');
      };
      expect([await store(), await store()]).toEqual([{ outcome: 'stored' }, { outcome: 'unchanged' }]);
      lambda.destroy();
      const kms = new KMSClient(example.ministack.connection);
      const fingerprint = await createKmsSigner(kms, config.signing.kms).fingerprint();
      kms.destroy();
      const vault = await example.app.output('LedgerBackupVault');
      const { file } = await run('init', '--config', 'new.yaml', '--vault', vault, '--public-key', fingerprint);
      expect(parseConfig(file, await readFile(file, 'utf8')).nodes).toMatchObject([
        { components: config.nodes[0].components },
      ]);
    });

    test('`--stack` refuses a stack that does not exist or publishes no config', async () => {
      for (const name of ['CDKToolkit', 'Legder'])
        expect(await run('--stack', name, 'status')).toMatchObject({ error: { name: 'NoStackConfig' } });
    });

    test('a destroyed stack is deployed again with `retained`, and its node is restored into it', async () => {
      const { vault, signing, encryption } = await readConfig();
      const { page } = await run('--stack', 'Ledger', 'init', '--page');
      expect(await readFile(page, 'utf8')).toContain(vault.s3.bucket);
      expect(await run('--stack', 'Ledger', 'init', '--retained')).toMatchObject({
        error: { name: 'NothingRetained' },
      });
      await encryptBucket(example.ministack, vault.s3.bucket, getKeyAlias('acme', 'Vault'));
      await deleteStack();
      const { retained } = await run('init', '--retained', '--network', 'acme');
      expect(retained).toMatchObject({
        bucket: vault.s3.bucket,
        keys: { signing: signing.kms, backups: encryption.kms },
      });

      example.edit("network: 'acme',", `$& retained: ${JSON.stringify(retained)},`);
      await example.deploy();
      await recover();
      await expectRestorableFrom('canton-1/5', 'unknown');
    }, 1_800_000);

    /** Gives the app a second vault, fills it, and deletes what the first account has. Later calls go to the second. */
    async function loseFirstAccount(place: { account: string; region: string }): Promise<string> {
      const first = await openEmulatorSite(example.ministack, 'first', { account: ACCOUNT, region: REGION });
      const second = await openEmulatorSite(example.ministack, 'second', place);
      const config = await readConfig();
      const s3 = { bucket: 'acme-second', ...place };
      const zones = [ACCOUNT, place.account].map((account) => [
        `availability-zones:account=${account}:region=${REGION}`,
        [`${REGION}a`, `${REGION}b`],
      ]);
      example.edit('new App()', `new App({ context: ${JSON.stringify(Object.fromEntries(zones))} })`);
      example.edit("'Ledger', {", `$& env: { account: '${ACCOUNT}', region: '${REGION}' },`);
      example.edit('retention:', `secondVault: ${JSON.stringify({ ...s3, retention: { daily: 7 } })}, $&`);
      await deleteStack();
      await example.bootstrap(second);
      await example.runCdk('deploy', 'Ledgerhold-acme-Second', '--exclusively', '--require-approval', 'never');
      await encryptBucket(second, s3.bucket, getSecondVaultKeyAlias('acme'));
      const vault = createS3Vault({ client: first.s3, ...config.vault.s3 });
      const signer = createKmsSigner(new KMSClient(first.connection), config.signing.kms);
      const secondVault = { s3: { ...s3, prefix: 'acme' } };
      await storeConfig(
        { config: { ...config, secondVault }, omitted: [] },
        { vault, signer, clock: { now: () => new Date() } },
      );
      await fillSecondVault(first, second, { vault, second: createS3Vault({ client: second.s3, ...secondVault.s3 }) });
      const fingerprint = await signer.fingerprint();
      await deleteDatabasesAndSnapshots(first);
      expect(await destroySite(first)).toMatchObject({ buckets: 2 });
      return fingerprint;
    }

    /** Starts the backup as its schedule does, but with short waits. */
    async function runSchedule() {
      const { Arn = '', Input = '' } =
        (await listSchedules(example.ministack)).find(({ Target }) => Target.Arn.endsWith('_Backup'))?.Target ?? {};
      const due = new Date(Date.now() - (Date.now() % (4 * 3_600_000)));
      const input = JSON.parse(Input.replace('<aws.scheduler.scheduled-time>', toSlot(due)));
      return runStateMachine(new SFNClient(example.ministack.connection), Arn, {
        run: { ...input.run, pollSeconds: 1 },
      });
    }

    test('after the loss of its account, the app takes over the second vault, and its node is restored there', async () => {
      const place = { account: '222222222222', region: REGION };
      const key = await loseFirstAccount(place);
      const takeOver = () =>
        run('init', '--take-over', '--vault', `s3://acme-second/acme?region=${REGION}`, '--public-key', key);
      const taken = await takeOver();
      expect(taken).toMatchObject({ deletedStack: 'Ledgerhold-acme-Second', paused: ['canton-1'] });
      // As after an interruption.
      expect(await takeOver()).toEqual({ ...taken, deletedStack: null });
      example.edit(`account: '${ACCOUNT}'`, `account: '${place.account}'`);
      const moved = example.source;
      for (const prop of ['retained:', 'secondVault:']) example.edit(prop, '// $&');
      await expect(example.deploy()).rejects.toThrow(/add-the-prop-adoptedVault' already exists/);
      await deleteStack();
      example.source = moved;
      example.edit("network: 'acme',", `$& adoptedVault: ${JSON.stringify(taken.adoptedVault)},`);
      await example.deploy();

      expect(await runSchedule()).toMatchObject({ status: 'FAILED', error: 'RestoreUnfinished' });
      await expectRestorableFrom('canton-1/5');
      const { raised } = await watchStack(example.ministack, 'Ledger');
      expect(await raised()).toEqual(['CHECK_FAILED']);

      await recover();
      expect(await example.runCdk('diff', '--no-change-set')).toContain('There were no differences');
      expect(await runSchedule()).toEqual({ status: 'SUCCEEDED' });
      expect(await runOnCall('status')).toMatchObject({
        ok: true,
        assessment: { recovery: [{ restorable: 'yes', backup: 'canton-1/7' }] },
      });
      expect(await raised()).toEqual([]);
      assertNothingDenied(emulator);
    }, 1_800_000);
  }),
);
