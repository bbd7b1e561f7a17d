import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import { Sha256 } from '#core/names.ts';
import { readCheckpoint } from '#core/restore/checkpoint.ts';
import { INVOCATION_SECONDS } from '#core/restore/workflow.ts';
import { approveRestore } from '#features/restore/plan/approve.ts';
import { openJournal, readLastRun } from '#features/restore/records/journal.ts';
import { readStoredNodePlans } from '#features/restore/run/workflow/stored-plans.ts';
import { type FakeService, startFakeEcs } from '#test/fakes/ecs.ts';
import { becomeAvailableAfter } from '#test/fakes/snapshots/state.ts';
import { loadTestContext } from '#test/support/context.ts';
import { OTHER_KEY, SECRET, UNSEEN } from '#test/support/restore/rds-stack.ts';
import { startWorkflowStack, type WorkflowStack } from '#test/support/restore/recovery-workflow.ts';
import { testInLongRun } from '#test/support/seeds.ts';

const NODE = { node: 'bank' };
/** Does not wait the five minutes by which the log is behind. */
const CONFIRMED = { ...NODE, done: UNSEEN, skip: ['last-commits'] };
const RECOVERED = { status: 'RECOVERED' };
const failure = (name: string, text = '') => ({ error: { name }, message: expect.stringContaining(text) });

const listChanges = ({ rds }: WorkflowStack): string[] =>
  rds.log.flatMap(({ action, params }) => {
    if ('NewDBInstanceIdentifier' in params) return 'rename';
    return action.startsWith('Restore') ? 'Restore' : [];
  });
const ONE_RECOVERY = ['Restore', 'rename', 'rename'];

const listVault = ({ folder }: WorkflowStack): string[] =>
  readdirSync(join(folder, 'vault'), { recursive: true, encoding: 'utf8' }).toSorted();

const plan = async (stack: WorkflowStack, input: object = CONFIRMED) => (await stack.execute(input))?.next;

/** Ends the invocation that starts the restore. */
const yieldAfterRestore = (stack: WorkflowStack): void =>
  stack.rds.onCall(({ action }) => {
    if (action.startsWith('Restore')) stack.pass(stack.lambda.seconds);
    return undefined;
  });

describe('the recovery workflow', () => {
  test('a dry run stores only its plan, and the input that it shows recovers the node once', async () => {
    await using stack = await startWorkflowStack();
    const before = listVault(stack);
    const checked = await stack.execute(NODE);
    const digest = checked?.next?.plan;
    expect(checked).toMatchObject({ status: 'CHECKED', loses: expect.arrayContaining([expect.any(String)]) });
    expect(checked?.message).toMatch(/is unchanged\. (?!All).*\. Permissions: not checked/);
    expect(checked?.next).toEqual({ ...NODE, plan: expect.stringMatching(/^[0-9a-f]{64}$/), fenced: true });
    expect(listVault(stack).filter((key) => !before.includes(key))).toEqual(['plans', `plans/${digest}.json`]);
    expect(checked?.message).toMatch(
      /^Restore bank by its transaction logs, to .* It loses at most .*\(5 min.* repeats every mistake/,
    );
    expect(Object.keys(checked ?? {}).slice(0, 3)).toEqual(['status', 'message', 'loses']);
    expect([listChanges(stack), stack.lambda.notifications.splice(0)]).toEqual([
      [],
      [expect.stringContaining('dry run')],
    ]);
    expect(await stack.json('verify', '--all')).toMatchObject({ ok: true });

    const fence = { fencedBy: 'on-call', because: 'its host is gone' };
    const waiting = await stack.execute({ ...checked?.next, ...fence });
    expect(waiting).toMatchObject({ status: 'WAITING', next: { plan: digest, done: ['stop-bank'], ...fence } });
    expect(stack.lambda.notifications).toEqual([expect.stringContaining(JSON.stringify(waiting?.next))]);
    expect(stack.lambda.history.join()).not.toMatch(/Recovered|RECOVERED/);
    expect(await stack.execute(checked?.next)).toMatchObject(failure('RecoveryInputInvalid', 'outdated'));

    stack.pass(600);
    stack.lambda.seconds = 0;
    stack.lambda.onInvoke = () => stack.pass(INVOCATION_SECONDS);
    const stoppedAt = stack.now().getTime();
    let report = await stack.execute(waiting?.next);
    expect(await stack.execute(waiting?.next)).toMatchObject(failure('RecoveryInputInvalid', 'outdated'));
    while (report?.status === 'WAITING') report = await stack.execute(report.next);
    expect(report).toMatchObject({
      ...RECOVERED,
      outcome: 'confirmed',
      message: expect.stringMatching(/^Restored bank\. The ledger was not seen/),
    });
    expect(report?.unchecked?.map(({ id }) => id)).toEqual(expect.arrayContaining(['compare', 'moving-bank']));
    expect(report?.instructions.join()).not.toContain('Delete');
    expect(listChanges(stack)).toEqual(ONE_RECOVERY);
    const [restore] = stack.listCalls('RestoreDBInstanceToPointInTime');
    expect(Date.parse(restore?.['RestoreTime'] as string)).toBeGreaterThan(stoppedAt);
    expect(await stack.execute(checked?.next)).toMatchObject(failure('RecoveryInputInvalid', 'has finished'));
    expect(stack.lambda.history.join()).not.toContain(stack.password);

    const check = /`ledgerhold (restore check \S+) --wait/.exec(report?.instructions.join() ?? '')?.[1] ?? '';
    expect(await stack.json(...check.split(' '))).toMatchObject({ code: 'NOT_COMPARED' });
    const undo = ['restore', 'apply', check.split(' ')[2] ?? '', '--fenced', '--undo'];
    expect(await stack.json(...undo)).toMatchObject({ code: 'UNDONE' });
  });

  test('bad input changes nothing, and the error offers only an input that asks for the same', async () => {
    const canton = (name: string, participant: object) => ({ name, protocol: 'canton', components: { participant } });
    const rpc = 'http://127.0.0.1:1';
    const others = [
      canton('first', { rds: 'first' }),
      canton('shop', { postgres: { url: 'postgres://u@127.0.0.1:1/p' } }),
      canton('disk', {
        postgres: {
          url: 'postgres://u@127.0.0.1:2/p',
          volume: { ebs: 'vol-0123456789abcdef0', region: 'eu-central-1' },
        },
      }),
      { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: { rpc }, validators: [{ name: 'a', rpc }] },
    ];
    await using stack = await startWorkflowStack();
    const checked = await stack.execute(CONFIRMED);
    const next = checked?.next;
    const ofSet = await plan(stack, { ...NODE, set: 'latest' });
    await stack.editConfig('nodes:\n', `nodes:\n${others.map((node) => `  - ${JSON.stringify(node)}\n`).join('')}`);
    const before = listVault(stack);
    const at = '2026-01-01T00:00:00Z';
    const inputs: [unknown, name: string, text: string, suggested?: object][] = [
      [{}, 'RecoveryInputInvalid', 'needs either "node"'],
      ['bank', 'RecoveryInputInvalid', 'a JSON object'],
      [{ Comment: 'Insert your JSON here' }, 'RecoveryInputInvalid', 'unknown key "Comment"'],
      [checked, 'RecoveryInputInvalid', 'only the value of its "next"', NODE],
      [{ lost: 'bank/participant' }, 'RecoveryInputInvalid', '"lost"'],
      [{ nodes: 'bank' }, 'RecoveryInputInvalid', 'Did you mean "node"?'],
      [{ ...NODE, time: at }, 'RecoveryInputInvalid', 'unknown key "time"'],
      [{ ...NODE, at }, 'OutsideLog', 'outside the logs'],
      [{ node: 'banks' }, 'UnknownNode', 'no node banks'],
      [{ ...NODE, at, fenced: true }, 'RecoveryInputInvalid', 'need the "plan"', { ...NODE, at }],
      [{ ...NODE, abandon: true, at }, 'RecoveryInputInvalid', '"abandon" cannot be used with "at"'],
      [{ ...NODE, abandon: true }, 'UsageError', 'no recovery is unfinished'],
      [{ ...NODE, undo: true }, 'UsageError', 'no recovery to undo'],
      [{ ...next, fenced: 'true' }, 'RecoveryInputInvalid', '"fenced"'],
      [{ ...next, fenced: false }, 'RecoveryInputInvalid', 'needs "fenced": true', NODE],
      [{ ...next, at: 'latest' }, 'RecoveryInputInvalid', '"at" does not change', { ...NODE, at: 'latest' }],
      [{ ...next, plan: 'f'.repeat(64) }, 'RecoveryInputInvalid', 'no dry run has stored'],
      [{ ...next, resume: 1 }, 'RecoveryInputInvalid', 'no open recovery', NODE],
      [{ ...ofSet, skip: ['stop-bank'] }, 'UsageError', 'cannot be skipped', { ...NODE, set: 'latest' }],
    ];
    for (const [input, name, text, suggested] of inputs) {
      const report = await stack.execute(input);
      expect(report).toMatchObject({ ...failure(name, text), status: 'FAILED' });
      expect(report?.next).toEqual(suggested);
    }
    for (const node of ['shop', 'disk', 'chain'])
      expect(await stack.execute({ node })).toMatchObject({
        ...failure('NotSupportedYet', 'all in RDS'),
        instructions: expect.arrayContaining([expect.stringContaining(`restore run --node ${node} --stack Ledger`)]),
      });
    stack.pass(25 * 3600);
    expect(await stack.execute(next)).toMatchObject(failure('RecoveryInputInvalid', 'more than 24 hours old'));
    expect([listVault(stack), listChanges(stack)]).toEqual([before, []]);
    expect(stack.lambda.notifications).toHaveLength(stack.lambda.history.length);
  });

  test('a Lambda that dies after each change in RDS, each record and its last step restores and renames once', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack);
    const { lambda } = stack;
    const seen = new Set<string>();
    stack.rds.onCall(({ action, params }) => {
      const call = JSON.stringify(params);
      if (/^(Restore|Modify)/.test(action) && !seen.has(call)) lambda.isDead = true;
      return void seen.add(call);
    });
    lambda.seconds = 0;
    // The journal asks for its execution before and after each record, so every other invocation dies at one of those.
    let invocations = 0;
    let callsLeft = 0;
    lambda.onInvoke = () => {
      invocations += 1;
      callsLeft = invocations % 2 === 0 ? Number.POSITIVE_INFINITY : 1 + (invocations % 7);
    };
    jest.spyOn(stack.sfn.log, 'push').mockImplementation(() => Number((lambda.isDead ||= (callsLeft -= 1) <= 0)));
    expect(await stack.execute(next)).toMatchObject(RECOVERED);
    expect(invocations - lambda.history.length).toBeGreaterThan(10);
    expect(listChanges(stack)).toEqual(ONE_RECOVERY);
  });

  test('a second execution and the CLI are refused between invocations, and the CLI continues a stopped one', async () => {
    await using stack = await startWorkflowStack();
    const first = await plan(stack);
    const second = await plan(stack);
    const refusals: unknown[] = [];
    yieldAfterRestore(stack);
    stack.lambda.onInvoke = async (execution) => {
      if (listChanges(stack).length === 0) return;
      stack.lambda.onInvoke = () => {};
      for (const input of [first, second, NODE]) refusals.push((await stack.execute(input))?.error);
      refusals.push((await stack.run())['error'], (await stack.json('restore', 'run', '--abandon'))['error']);
      // The invocation that follows has outlived its execution.
      execution.end('ABORTED');
    };
    await stack.execute(first);
    expect(refusals).toMatchObject(Array.from({ length: 5 }, () => ({ name: 'RecoveryRunning' })));
    expect(listChanges(stack)).toEqual(['Restore']);
    expect(await stack.run()).toMatchObject({ code: 'RECOVERED' });
    expect(listChanges(stack)).toEqual(ONE_RECOVERY);
  });

  test('of two executions that start at once, one recovers the node', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack);
    const reports = await Promise.all([stack.execute(next), stack.execute(next)]);
    expect(new Set(reports.map((each) => each?.error?.name ?? each?.status))).toEqual(
      new Set(['RECOVERED', 'RecoveryRunning']),
    );
    expect(listChanges(stack)).toEqual(ONE_RECOVERY);
  });

  test('an execution stops when the CLI abandons its recovery', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack);
    yieldAfterRestore(stack);
    stack.lambda.onInvoke = async () => {
      if (listChanges(stack).length > 0) await stack.json('restore', 'run', '--workflow', '--abandon', '--take-over');
    };
    expect(await stack.execute(next)).toMatchObject(failure('RecoveryInputInvalid', 'has abandoned'));
    expect(listChanges(stack)).toEqual(['Restore']);
  });

  test('`restore run --workflow` starts, continues and follows a recovery', async () => {
    await using stack = await startWorkflowStack();
    const run = (...args: string[]) => stack.json('restore', 'run', '--workflow', ...args);
    await stack.json('init', '--page');
    const pages = readdirSync(stack.folder).filter((name) => name.endsWith('-recovery.txt'));
    expect(pages.map((name) => readFileSync(join(stack.folder, name), 'utf8'))).toEqual([
      expect.stringMatching(/states\/home\?region=eu-central-1#.*:ledgerhold-acme-Recovery\n[^]*\{"node": "bank"\}/),
    ]);
    expect(await run('--only', 'participant')).toMatchObject({ error: { name: 'UsageError' } });
    expect(await run('--dry-run')).toMatchObject({ code: 'CHECKED', next: NODE });
    expect(await run()).toMatchObject({ error: { name: 'FenceMissing' } });
    expect(await run('--fenced')).toMatchObject({ ok: false, code: 'WAITING', next: { done: ['stop-bank'] } });
    yieldAfterRestore(stack);
    let follower: Promise<unknown> | undefined;
    stack.lambda.onInvoke = () => {
      if (listChanges(stack).length > 0) follower ??= run();
    };
    const result = await run('--fenced', '--skip', 'last-commits', '--done', ...UNSEEN);
    expect(result).toMatchObject({ ok: true, code: 'RECOVERED' });
    expect(await follower).toEqual(result);
    expect(listChanges(stack)).toEqual(ONE_RECOVERY);
  });

  test('the command that began a recovery in the workflow continues it, and another choice is refused', async () => {
    await using stack = await startWorkflowStack();
    const first = ['--set', 'latest', '--use', `key=${OTHER_KEY}`, `secret=${SECRET}`];
    const run = (...args: string[]) => stack.json('restore', 'run', '--fenced', ...args);
    expect(await run('--workflow', ...first)).toMatchObject({ code: 'WAITING' });

    expect(await run('--workflow', '--set', '1')).toMatchObject({ error: { name: 'RecoveryConflict' } });
    expect(await run('--dry-run', ...first)).toMatchObject({ code: 'CHECKED' });
    expect(await run('--workflow', ...first, '--done', ...UNSEEN)).toMatchObject({ code: 'RECOVERED' });
  });

  test('the workflow counts as nobody, and `restore approve` fetches its plan', async () => {
    await using stack = await startWorkflowStack({ more: 'restore: { people: 2 }\n' });
    const next = await plan(stack);
    const approve = () => stack.json('restore', 'approve', String(next?.plan));
    expect([await approve(), await approve()]).toMatchObject([{ code: 'APPROVED' }, { code: 'APPROVED' }]);
    const waiting = await stack.execute(next);
    expect(waiting?.instructions).toContain(
      `Each approver runs: ledgerhold restore approve ${next?.plan} --stack Ledger`,
    );
    expect([waiting?.status, listChanges(stack)]).toEqual(['WAITING', []]);
    const ctx = { ...(await loadTestContext({ cwd: stack.folder, clock: stack })), actor: 'colleague' };
    for (const each of await readStoredNodePlans(ctx, Sha256.parse(next?.plan)))
      await approveRestore(ctx, { plan: each });
    expect(await stack.execute(waiting?.next)).toMatchObject(RECOVERED);
  });

  test('it stops and starts ECS services, and leaves Kubernetes to a person', async () => {
    await using stack = await startWorkflowStack();
    const kubernetes = 'kubernetes: { namespace: bank, deployments: [participant] }';
    await stack.editConfig('protocol: canton,', `protocol: canton, deployment: { ${kubernetes} },`);
    const waiting = await stack.execute(await plan(stack, NODE));
    expect(waiting?.instructions.join()).toContain('kubectl -n bank scale --replicas=0 deployment/participant');

    const participant: FakeService = { desired: 2, suspended: {} };
    const counts: [number, number][] = [];
    await using ecs = await startFakeEcs({
      services: { participant },
      onChange: (_, desired) => counts.push([desired, listChanges(stack).length]),
    });
    Object.assign(process.env, ecs.env);
    await stack.editConfig(kubernetes, 'ecs: { cluster: ledger, services: [participant] }');
    const done = [...UNSEEN.filter((id) => !/^(stop|start)-/.test(id)), 'up-bank'];
    expect(await stack.execute({ ...waiting?.next, ...CONFIRMED, done })).toMatchObject(RECOVERED);
    expect(counts).toEqual([
      [0, 0],
      [2, ONE_RECOVERY.length],
    ]);
  });

  test('it changes nothing while it cannot write its record', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack);
    rmSync(join(stack.folder, 'signing-key.pem'));
    expect(await stack.execute(next)).toMatchObject({ status: 'FAILED', message: expect.stringMatching(/key/) });
    expect(listChanges(stack)).toEqual([]);
  });

  test('a plan that has grown waits for a new confirmation', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack);
    yieldAfterRestore(stack);
    // Only surviving databases that are ahead widen a plan, and the fakes have no positions.
    stack.lambda.onInvoke = async () => {
      const ctx = await loadTestContext({ cwd: stack.folder, clock: stack });
      const last = await readLastRun(ctx, 'bank');
      if (last === undefined) return;
      const checkpoint = { ...readCheckpoint(last.run), isPlanWider: true };
      const invocation = { execution: last.run.holder, yieldsAt: stack.now(), checkpoint };
      await openJournal({ ...ctx, invocation }, last).save();
    };
    const waiting = await stack.execute(next);
    expect(waiting).toMatchObject({ status: 'WAITING', message: expect.stringContaining('more databases') });
    expect(listChanges(stack)).toEqual(['Restore']);
    stack.lambda.onInvoke = () => {};
    expect(await stack.execute({ ...waiting?.next, done: UNSEEN })).toMatchObject(RECOVERED);
  });

  test('an outage is retried, and a lasting one ends with the input that continues a network’s plan', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack, { ...CONFIRMED, node: undefined, lost: ['bank'] });
    let refusals = 0;
    const outage = { code: 'ServiceUnavailable' };
    stack.rds.onCall(({ action }) => (action.startsWith('Restore') && (refusals += 1) ? outage : undefined));
    const failed = await stack.execute(next);
    expect(failed).toMatchObject({ error: { name: 'RdsUnavailable' }, next: { resume: expect.any(Number) } });
    // Eleven invocations, in each of which the SDK tries three times.
    expect(refusals).toBe(33);
    expect(stack.lambda.notifications).toEqual([
      expect.stringContaining('dry run'),
      expect.stringContaining('RDS did not'),
    ]);
    stack.rds.onCall(() => undefined);
    const report = await stack.execute({ ...failed?.next, done: UNSEEN });
    expect(report).toMatchObject(RECOVERED);
    expect(report?.instructions.at(-1)).toContain('{"node":"bank","undo":true}');
  });

  testInLongRun('a restore of twelve hours uses under half of the history’s 25,000 events', async () => {
    await using stack = await startWorkflowStack();
    const next = await plan(stack, { ...CONFIRMED, set: 'latest' });
    const startedAt = stack.now().getTime();
    // The fake would make the new instance available at once.
    const course = { get: () => becomeAvailableAfter(12 * 3600), set: () => {} };
    stack.rds.onCall(() => {
      for (const [id, each] of stack.rds.state.instances)
        if (id.includes('-new-')) Object.defineProperty(each, 'course', course);
      return undefined;
    });
    stack.lambda.seconds = 0;
    stack.lambda.onInvoke = () => stack.pass(INVOCATION_SECONDS);
    expect(await stack.execute(next)).toMatchObject(RECOVERED);
    expect(stack.now().getTime() - startedAt).toBeGreaterThan(12 * 3_600_000);
    // A task has five events, and a Choice and a Wait have two each.
    expect(9 * stack.lambda.history.length).toBeLessThan(2_500);
  });
});
