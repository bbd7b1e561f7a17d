import { DescribeExecutionCommand, StartExecutionCommand } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { NotInLambda } from '#aws/sets/deployed-captures.ts';
import { type AllowedMachine, parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import { Ticket } from '#core/sets/run.ts';
import { type AnyStep, parseStepInput, toCamelCase } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { claimSlot } from '#lambdas/claim-slot/contract.ts';
import { failRun } from '#lambdas/fail-run/contract.ts';
import { finishCapture } from '#lambdas/finish-capture/contract.ts';
import { planWaves } from '#lambdas/plan-waves/contract.ts';
import { pollCapture } from '#lambdas/poll-capture/contract.ts';
import { preflight } from '#lambdas/preflight/contract.ts';
import { promoteIdentities } from '#lambdas/promote-identities/contract.ts';
import { sealManifest } from '#lambdas/seal-manifest/contract.ts';
import { startCapture } from '#lambdas/start-capture/contract.ts';
import { runStateMachine } from '../support/emulators/deployed-app.ts';
import { buildRunRequest } from '../support/emulators/deployed-network.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { type Moto, startMoto } from '../support/emulators/moto.ts';
import { loadBuiltWorkflow } from '../support/workflows.ts';

const contracts: readonly AnyStep[] = [
  claimSlot,
  preflight,
  planWaves,
  startCapture,
  pollCapture,
  finishCapture,
  sealManifest,
  promoteIdentities,
  failRun,
];
const DIGEST = 'a'.repeat(64);
const run = buildRunRequest('2026-11-24T16:00:00Z');

/** Polls once without an end; its ticket says to wait a second. */
const ticket = (component: string): Ticket => {
  const { network, node, protocol, slot, pollSeconds } = run;
  return Ticket.parse({ network, node, protocol, slot, pollSeconds, fence: 1, component, role: component });
};

interface Call {
  readonly call: string;
  readonly input: unknown;
}

/** Steps that hold their input to their contracts, write down their calls, and do first what `fault` says. */
function steps(fault: (call: string, times: number) => unknown = () => {}) {
  const calls: Call[] = [];
  const times = (call: string) => calls.filter((each) => each.call === call).length;
  const answers: Record<string, (about: string) => unknown> = {
    claimSlot: () => ({ run, outcome: 'taken', fence: 1, set: '' }),
    preflight: () => ({ snapshots: 2 }),
    planWaves: () => ({ waves: [[ticket('participant')], [ticket('mediator')]] }),
    startCapture: (about) => ({ handle: `h-${about}`, pollSeconds: 1 }),
    pollCapture: (about) => ({ ended: times(`pollCapture ${about}`) > 1, waitSeconds: 1 }),
    finishCapture: (about) => ({ component: about, end: DIGEST }),
    sealManifest: () => ({ set: 'synchronizer-1/1', seq: 1, manifest: DIGEST, verdict: 'proven' }),
    promoteIdentities: () => ({ promoted: [] }),
    failRun: () => ({ error: 'told', message: '' }),
  };
  const functions = Object.fromEntries(
    contracts.map((contract) => {
      const name = toCamelCase(contract.name);
      const step = async (given: unknown) => {
        const input = parseStepInput(contract, given) as { readonly ticket?: Ticket };
        const about = input.ticket?.component ?? '';
        const call = about === '' ? name : `${name} ${about}`;
        calls.push({ call, input });
        await fault(call, times(call));
        return answers[name]?.(about);
      };
      return [name, step];
    }),
  );
  return { functions, calls, names: () => calls.map(({ call }) => call) };
}

const captured = (component: string) => [
  `startCapture ${component}`,
  `pollCapture ${component}`,
  `pollCapture ${component}`,
  `finishCapture ${component}`,
];

const AWAY = new VaultUnavailable('the vault does not answer', 'Wait.');
const pause = (seconds: number) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

describeWithEmulator('moto', 'the backup state machine, on the Moto emulator', (python) => {
  let moto: Moto;
  let backup: string;
  const definition = (): AllowedMachine => parseAllowedMachine(loadBuiltWorkflow('backup'));

  beforeAll(async () => {
    moto = await startMoto(
      python,
      contracts.map(({ name }) => toCamelCase(name)),
    );
    backup = await moto.create('backup', definition());
  });

  afterAll(async () => {
    await moto?.[Symbol.asyncDispose]();
  });

  test('the backup workflow backs up databases in order, waits between polls, and writes the manifest', async () => {
    const { functions, names, calls } = steps();
    moto.become(functions);
    expect(await runStateMachine(moto.sfn, backup, { run })).toMatchObject({ status: 'SUCCEEDED' });
    const both = [...captured('participant'), ...captured('mediator')];
    expect(names()).toEqual(['claimSlot', 'preflight', 'planWaves', ...both, 'sealManifest', 'promoteIdentities']);
    expect(calls[0]?.input).toMatchObject({ holder: expect.stringContaining(':execution:backup:') });
  });

  test('the backup workflow retries temporary errors, matched by class name', async () => {
    const { functions, names } = steps((call, times) => {
      if (call === 'startCapture participant' && times < 3) throw AWAY;
    });
    moto.become(functions);
    expect(await runStateMachine(moto.sfn, backup, { run })).toMatchObject({ status: 'SUCCEEDED' });
    expect(names().filter((name) => name === 'startCapture participant')).toHaveLength(3);
  });

  test('the backup workflow gives up when the retries are used up', async () => {
    const { functions, names } = steps((call) => {
      if (call === 'startCapture participant') throw AWAY;
    });
    moto.become(functions);
    expect(await runStateMachine(moto.sfn, backup, { run })).toMatchObject({
      status: 'FAILED',
      error: 'VaultUnavailable',
    });
    expect(names()).toEqual([
      'claimSlot',
      'preflight',
      'planWaves',
      ...Array(4).fill('startCapture participant'),
      'failRun',
    ]);
  });

  test('the backup workflow does not retry a permanent error, records it, and fails with it', async () => {
    const { functions, names, calls } = steps((call) => {
      if (call === 'startCapture mediator') throw new NotInLambda('no Lambda can dump it', 'Dump it elsewhere.');
    });
    moto.become(functions);
    const ended = await runStateMachine(moto.sfn, backup, { run });
    expect(ended).toMatchObject({ status: 'FAILED', error: 'NotInLambda' });
    expect(ended.cause).toContain('no Lambda can dump it');
    const before = ['claimSlot', 'preflight', 'planWaves', ...captured('participant')];
    expect(names()).toEqual([...before, 'startCapture mediator', 'failRun']);
    expect(calls.at(-1)?.input).toMatchObject({ fence: 1, failure: { Error: 'NotInLambda' } });
  });

  test('the backup workflow fails with the first error even if recording the failure fails too', async () => {
    const { functions } = steps((call) => {
      if (call === 'planWaves') throw new NotInLambda('first', '');
      if (call === 'failRun') throw new NotInLambda('second', '');
    });
    moto.become(functions);
    const ended = await runStateMachine(moto.sfn, backup, { run });
    expect(ended).toMatchObject({ status: 'FAILED', error: 'NotInLambda', cause: expect.stringContaining('first') });
  });

  test('the backup workflow does nothing if the scheduled time already has a backup', async () => {
    const { functions, names } = steps();
    moto.become({
      ...functions,
      claimSlot: async () => ({ run, outcome: 'sealed', fence: 1, set: 'synchronizer-1/1' }),
    });
    expect(await runStateMachine(moto.sfn, backup, { run })).toMatchObject({ status: 'SUCCEEDED' });
    expect(names()).toEqual([]);
  });

  test('the backup workflow times out a slow task, and records why', async () => {
    const { functions, names, calls } = steps((call) => (call === 'sealManifest' ? pause(4) : undefined));
    moto.become(functions);
    const machine = definition();
    Object.assign(machine.States['SignManifest'] ?? {}, { TimeoutSeconds: 1 });
    const hasty = await moto.create('hasty', machine);
    expect(await runStateMachine(moto.sfn, hasty, { run })).toMatchObject({ status: 'FAILED', error: 'StepTimedOut' });
    expect(names().filter((name) => name === 'sealManifest')).toHaveLength(1);
    expect(calls.at(-1)).toMatchObject({ call: 'failRun', input: { failure: { Error: 'States.Timeout' } } });
  });

  test('the backup workflow stops a run that exceeds its overall time limit', async () => {
    const { functions } = steps();
    moto.become({ ...functions, pollCapture: async () => ({ ended: false, waitSeconds: 1 }) });
    const short = await moto.create('short', { ...definition(), TimeoutSeconds: 3 });
    expect(await runStateMachine(moto.sfn, short, { run })).toMatchObject({ status: 'TIMED_OUT' });
  });

  test('starting the AWS backup workflow twice under one name runs it once, or fails if the input differs', async () => {
    const { functions, names } = steps();
    moto.become(functions);
    const start = (slot: string) =>
      moto.sfn.send(
        new StartExecutionCommand({
          stateMachineArn: backup,
          name: 'once',
          input: JSON.stringify({ run: buildRunRequest(slot) }),
        }),
      );
    const first = await start('2026-11-24T20:00:00Z');
    const again = await start('2026-11-24T20:00:00Z');
    expect(again.executionArn).toBe(first.executionArn);
    await expect(start('2026-11-25T00:00:00Z')).rejects.toMatchObject({ name: 'ExecutionAlreadyExists' });
    const { executionArn } = first;
    while ((await moto.sfn.send(new DescribeExecutionCommand({ executionArn }))).status === 'RUNNING') await pause(0.2);
    expect(names().filter((name) => name === 'claimSlot')).toHaveLength(1);
  });
});
