import { readdir, readFile } from 'node:fs/promises';
import { DescribeDBInstancesCommand, RDSClient } from '@aws-sdk/client-rds';
import {
  DescribeExecutionCommand,
  GetExecutionHistoryCommand,
  SFNClient,
  StartExecutionCommand,
} from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createDeploymentExecutionsClient } from '#aws/deployment/executions.ts';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { WorkflowReport } from '#core/restore/workflow.ts';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres, setRdsTiming } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { describeOnLinux } from '../support/platform.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

const HALTED = 86_400;

/** The processes in which this emulator runs the workflow's Lambda. */
async function listLambdaProcesses({ home }: Ministack): Promise<number[]> {
  const found: number[] = [];
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const variables = (await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '')).split('\0');
    const isOurs = variables.some((each) => each.startsWith(`EMULATOR_ROUTES=${home}/`));
    if (isOurs && variables.includes('STACK_NAME=Ledger')) found.push(Number(pid));
  }
  return found;
}

// The AWS demo recovers through the workflow, and workflow.integration.test.ts kills invocations.
describeWithEmulator('ministack', 'the recovery workflow, with IAM enforced', (python) => {
  describeOnLinux('in the example app', () =>
    describeWithPostgres('with PostgreSQL', () => {
      let ministack: Ministack;
      let example: ExampleApp;
      let executions = 0;

      const openWorkflow = () =>
        createDeploymentExecutionsClient(
          { account: ACCOUNT, region: REGION },
          getRecoveryMachineName('acme'),
          example.onCall.connection,
        );
      const start = (input: object = {}) => openWorkflow().start(`execution-${(executions += 1)}`, input);

      async function waitForEnd(arn: string) {
        const workflow = openWorkflow();
        const findEnded = () => workflow.describe(arn).then((each) => (each?.status === 'running' ? undefined : each));
        const { status, output, error } = await pollUntilDefined(findEnded, `the end of ${arn}`, 500);
        return { ending: error?.name ?? status, ...WorkflowReport.parse(error ? JSON.parse(error.cause) : output) };
      }

      async function describeInstances() {
        const { DBInstances = [] } = await new RDSClient(ministack.connection).send(new DescribeDBInstancesCommand());
        return DBInstances;
      }
      const listInstances = async () => (await describeInstances()).map((each) => each.DBInstanceIdentifier);

      beforeAll(async () => {
        ministack = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
        example = await ExampleApp.deploy(ministack, 'recoveryWorkflow: true');
      });
      afterAll(async () => {
        await example?.node.stop().catch(() => {});
        await ministack?.stop();
      });

      test('the weekly dry run passes with the workflow’s own role, and creates nothing', async () => {
        expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
        const names = await listInstances();
        const client = new SFNClient(ministack.connection);
        const stateMachineArn = await example.findResource('StepFunctions::StateMachine', /Weekly/);

        const { executionArn } = await client.send(new StartExecutionCommand({ stateMachineArn, input: '{}' }));
        const findEnd = async () => {
          const { status } = await client.send(new DescribeExecutionCommand({ executionArn }));
          return status === 'RUNNING' ? undefined : status;
        };

        expect(await pollUntilDefined(findEnd, 'the end of the weekly dry run', 500)).toBe('SUCCEEDED');
        const { assessment } = await example.runOnCall('status');
        expect(assessment.recovery).toMatchObject([{ dryRun: { state: 'good', notChecked: [] } }]);
        expect(await listInstances()).toEqual(names);
        assertNothingDenied(ministack);
      });

      test('a node recovers its data through StartExecution alone, although an invocation is killed', async () => {
        const { node } = example;
        await node.stop();
        const offset = await node.readOffset();
        expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
        await node.start();
        await node.destroyParticipant();
        const names = await listInstances();

        const dryRun = await waitForEnd(await start({ node: 'canton-1', set: 'latest' }));
        expect(dryRun).toMatchObject({ ending: 'succeeded', status: 'CHECKED' });

        await setRdsTiming(ministack, { stateSeconds: HALTED });
        const killed = await start(dryRun.next);
        const killDuringRestore = async () => {
          expect(await openWorkflow().describe(killed)).toEqual(expect.objectContaining({ status: 'running' }));
          if ((await listInstances()).length === names.length) return undefined;
          return (await listLambdaProcesses(ministack)).map((pid) => process.kill(pid, 'SIGKILL'));
        };
        expect(await pollUntilDefined(killDuringRestore, 'the restore', 200)).not.toEqual([]);
        await setRdsTiming(ministack);

        // The example has no `deployment`, so a person starts the node.
        let report = await waitForEnd(killed);
        const history = new GetExecutionHistoryCommand({ executionArn: killed, maxResults: 1000 });
        const { events = [] } = await new SFNClient(example.onCall.connection).send(history);
        expect(events.map(({ type }) => type)).toContainEqual(expect.stringMatching(/^(LambdaFunction|Task)Failed$/));
        expect(events.flatMap((each) => each.stateExitedEventDetails?.output ?? []).at(-1)).not.toContain(
          'notifyError',
        );
        while (report.next?.done !== undefined) report = await waitForEnd(await start(report.next));
        expect(report).toMatchObject({ ending: 'RecoveryWaiting', message: expect.stringMatching(/step start-/) });
        expect(await node.readOffset()).toBe(offset);
        await node.start();

        expect(await waitForEnd(await start(report.next))).toMatchObject({
          ending: 'succeeded',
          message: expect.stringMatching(/^Recovered canton-1/),
        });
        expect(await listInstances()).toHaveLength(2 * names.length);
        expect(await listInstances()).toEqual(expect.arrayContaining(names));
        assertNothingDenied(ministack);
      });

      test('by default, the transaction log recovers every commit up to the node’s stop', async () => {
        const { node } = example;
        await node.start();
        await node.stop();
        const committed = await node.readOffset();
        const names = await listInstances();
        // The plan prefers a backup that is newer than the logs.
        const stoppedAt = Date.now();
        const isLogged = async () =>
          (await describeInstances()).every((each) => Number(each.LatestRestorableTime) > stoppedAt) || undefined;
        await pollUntilDefined(isLogged, 'the transaction logs', 1000);

        let report = await waitForEnd(await start({ node: 'canton-1' }));
        expect(report).toMatchObject({ ending: 'succeeded', status: 'CHECKED' });
        do report = await waitForEnd(await start(report.next));
        while (report.next?.done !== undefined);
        expect(report).toMatchObject({ ending: 'RecoveryWaiting', message: expect.stringMatching(/step start-/) });
        expect(await listInstances()).toHaveLength(names.length + 2);
        expect(await node.readOffset()).toBe(committed);
        await node.start();

        expect(await waitForEnd(await start(report.next))).toMatchObject({ ending: 'succeeded', status: 'RECOVERED' });
        assertNothingDenied(ministack);
      });
    }),
  );
});
