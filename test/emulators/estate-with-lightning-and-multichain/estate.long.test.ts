import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CloudFormationClient, CreateStackCommand, waitUntilStackCreateComplete } from '@aws-sdk/client-cloudformation';
import { CloudWatchClient, GetDashboardCommand } from '@aws-sdk/client-cloudwatch';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { PUSHED_SAT } from '#test/stories/lightning/driver.ts';
import { CHAIN, locateFolder } from '#test/stories/multichain/driver.ts';
import { invoke } from '#test/support/alarms/watched-network.ts';
import { assumeNewRole } from '#test/support/emulators/consortium.ts';
import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import { runLedgerhold } from '#test/support/emulators/operator.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { recover } from '#test/support/restore/recover.ts';
import { watchEstate } from './alarms.ts';
import { deployEstate, type Estate, MEMBER_ACCOUNT } from './estate.ts';

const NODES = ['chain', 'master', 'shop', 'validator-1'];
const PAYMENT_SAT = 30_000;
const DEPLOYMENT_MS = 1_800_000;

/*
 * One story, in order. IAM is enforced, PostgreSQL is behind each instance, and every command has the role of
 * `grantRestore` or of the machine. What is not real:
 * - The nodes are simulated, and on loopback. Lightning's plugin and replica are the real ones.
 * - The test starts what the schedules would, and evaluates the alarms and the dashboard's search for metrics.
 */
function tellStory(python: string): void {
  const stops = new AsyncDisposableStack();
  let estate: Estate;
  let watch: Awaited<ReturnType<typeof watchEstate>>;
  let serve: ChildProcess;
  /** When `serve` was last started or stopped. */
  let changedAt: Date;
  let memberBucket: string;
  let backedUpOffset: number;

  const run = (...args: string[]) => estate.stack.runOnCall(...args);
  const listRaised = () => watch.listRaised(changedAt);
  // The check of a member's bucket tries what the bucket must refuse.
  const expectNothingDenied = () => assertNothingDenied(estate.emulator, memberBucket);

  async function startServe(): Promise<void> {
    changedAt = new Date();
    const home = await mkdtemp(join(estate.emulator.home, 'shop-'));
    serve = estate.start(await estate.stack.assumeRole(/^Machine/), home, ['serve']);
    let log = '';
    serve.stderr?.on('data', (text) => (log += text));

    const findReport = async () => {
      if (serve.exitCode !== null || /not authorized/.test(log)) throw new Error(log);
      return (await watch.readReports(changedAt))[0];
    };
    await pollUntilDefined(findReport, 'the machine’s report', 1000);
  }

  async function stopServe(): Promise<void> {
    if (serve?.kill('SIGKILL')) await once(serve, 'close');
    // The emulator's metrics have whole seconds.
    await sleep(2000);
    changedAt = new Date();
  }

  async function expectRestorable(backups: readonly string[]): Promise<void> {
    const { ok, assessment } = await run('status', '--check');
    const rows = assessment.recovery.map(({ backup, restorable }: Record<string, string>) => `${backup} ${restorable}`);
    const alarms = assessment.findings.filter((each: object) => 'alarm' in each);
    expect({ ok, alarms, rows: rows.toSorted() }).toEqual({
      ok: true,
      alarms: [],
      rows: backups.map((backup) => `${backup} yes`),
    });
  }

  beforeAll(async () => {
    estate = await deployEstate(python, stops);
    stops.defer(stopServe);
    watch = await watchEstate(estate.emulator);
    // On AWS, this hourly schedule first fires when it is created.
    for (const { Name, Target } of await watch.schedules())
      if (Name.includes('ConfigSchedule')) await invoke(estate.emulator, Target);
  }, DEPLOYMENT_MS);
  afterAll(() => stops.disposeAsync());

  test('the stack and the machine back up their nodes, and an invited member verifies its copy', async () => {
    const { chain, multichain, stack } = estate;
    await startServe();
    await chain.send(chain.nodes[0]);
    await multichain.lab.pay(multichain.machine, 45);
    await stack.node.stop();
    backedUpOffset = await stack.node.readOffset();
    for (const node of ['validator-1', 'chain', 'master'])
      expect(await run('backup', '--node', node)).toMatchObject({ ok: true });
    await stack.node.start();

    const { invitation, fingerprint, copy, bucket } = await run('members', 'invite', 'bank-c');
    memberBucket = bucket;
    const member = await assumeNewRole(estate.emulator, MEMBER_ACCOUNT, 'admin');
    const client = new CloudFormationClient(member.connection);
    const StackName = 'ledgerhold-member';
    await client.send(new CreateStackCommand({ StackName, TemplateBody: invitation }));
    await waitUntilStackCreateComplete({ client, maxWaitTime: 600, minDelay: 1, maxDelay: 2 }, { StackName });

    expect(await run('deliver')).toMatchObject({ ok: true });
    const isDelivered = async () => (await run('members', 'list')).members[0].standing.copy === 'complete' || undefined;
    await pollUntilDefined(isDelivered, 'the delivery', 3000);
    const verified = await runLedgerhold(member, 'verify', '--all', '--vault', copy, '--public-key', fingerprint);
    expect(verified.json).toMatchObject({ ok: true });
    expectNothingDenied();
  });

  test('one `status` and the dashboard show all four, and no alarm is raised', async () => {
    await expectRestorable(NODES.map((node) => `${node}/1`));
    expect(await listRaised()).toEqual([]);

    const cloudWatch = new CloudWatchClient(estate.stack.onCall.connection);
    const { DashboardBody = '' } = await cloudWatch.send(new GetDashboardCommand({ DashboardName: 'ledgerhold-acme' }));
    for (const node of NODES) expect(DashboardBody).toMatch(new RegExp(`:alarm:ledgerhold-acme_${node}_[\\w-]*RPO_`));
    expect(DashboardBody).toContain(':alarm:ledgerhold-acme_shop_MACHINE_SILENT');

    const [, schema, name] =
      /SEARCH\('\{([\w,]+)\} MetricName=\\"(\w+)\\" network=\\"acme\\"/.exec(DashboardBody) ?? [];
    const shown = (await watch.measure())
      .filter((each) => each.name === name && [each.namespace, ...Object.keys(each.dimensions)].join() === schema)
      .map(({ dimensions }) => dimensions['node']);
    expect(new Set(shown)).toEqual(new Set(NODES));
    expectNothingDenied();
  });

  test('`doctor` passes, and `status` sees the machine’s scheduler', async () => {
    const { assessment } = await run('status');
    expect(JSON.stringify(assessment.nodes)).not.toContain('NO_SCHEDULER');

    // As an administrator, because only backups may read the secret of the validator's API.
    const { status, stdout } = await runLedgerhold(estate.emulator, '--stack', 'Ledger', 'doctor');
    expect({ status, stdout }).toEqual({ status: 0, stdout });
  });

  test('an emptied database raises its alarm, and the validator is recovered from its snapshots', async () => {
    const { node } = estate.stack;
    await node.destroyParticipant();
    expect(await run('backup', '--node', 'validator-1')).toMatchObject({ error: { name: 'WrongDatabase' } });
    expect(await listRaised()).toEqual(['validator-1_NODE_WENT_BACK', 'validator-1_RUN_FAILED_FailedRuns']);

    let restoredOffset: number | undefined;
    await recover(await estate.addOnCallMachine(), ['--node', 'validator-1', '--set', 'latest'], {
      'additions-validator-1': () => {},
      'start-validator-1': async () => {
        restoredOffset = await node.readOffset();
        await node.start();
      },
    });
    expect(restoredOffset).toBe(backedUpOffset);
    expect(await listRaised()).toEqual([]);
    expectNothingDenied();
  });

  test('a stopped machine raises its alarm, and its Lightning node is recovered with the last payment', async () => {
    const { lightning } = estate;
    await lightning.network.peer.pay(lightning.node, await lightning.node.createInvoice(PAYMENT_SAT));
    await stopServe();
    await lightning.node.kill();
    lightning.operator.lose(lightning.machine);
    expect(await listRaised()).toEqual(['shop_MACHINE_SILENT']);

    await recover(await estate.addOnCallMachine(), ['--node', 'shop', '--identity', 'kms'], {
      // The replica may not have noticed yet that the old node is gone.
      replica: () => {},
      'start-shop': ({ id }) => lightning.doByHand(id),
    });
    expect(await lightning.node.hearPeer()).toEqual({ balanceSat: PUSHED_SAT + PAYMENT_SAT, hasLostState: false });

    await startServe();
    expect(await listRaised()).toEqual([]);
    expectNothingDenied();
  });

  test('the MultiChain miner is recovered into a new folder, and nothing is lost', async () => {
    const { lab, machine, peer } = estate.multichain;
    await lab.pay(machine, 55);
    await lab.catchUp(peer, machine);
    await lab.driver.stop(machine, 'SIGKILL');
    await rm(dirname(locateFolder(machine)), { recursive: true });

    const mining = setInterval(() => void lab.driver.pass(), 1000);
    const options = ['--node', 'master', '--identity', 'kms', '--datadir', locateFolder(machine)];
    await recover(await estate.addOnCallMachine(), options, {
      'start-master': () => lab.driver.start(machine, [CHAIN, '-paused=4']),
    }).finally(() => clearInterval(mining));

    await lab.expectNothingLost(machine, peer);
    expectNothingDenied();
  });

  test('a validator of the chain is recovered, with its key from the printed command', async () => {
    const { chain, identityFile } = estate;
    const [own, other] = chain.nodes;
    await own.lose();
    await chain.send(other);

    const onMachine = await estate.addOnCallMachine();
    await recover(onMachine, ['--node', 'chain', '--datadir', own.datadir], {
      'node-files': async ({ directions: [printed] }) => {
        const [, ...words] = printed?.run.replace('FILE', identityFile).replace(' --stack Ledger', '').split(' ') ?? [];
        expect(await onMachine(words)).toMatchObject({ exit: 0 });
      },
      'start-node': () => own.start(),
    });

    await chain.send(own);
    await chain.expectOneLedger();
    expectNothingDenied();
  });

  test('each node then has a new backup, and no alarm is raised', async () => {
    await expectRestorable(NODES.map((node) => `${node}/2`));
    expect(await listRaised()).toEqual([]);
    expectNothingDenied();
  });
}

describeWithEmulator('ministack', 'one stack for four ledgers', (python) =>
  describeWithPostgres('with PostgreSQL', () => tellStory(python)),
);
