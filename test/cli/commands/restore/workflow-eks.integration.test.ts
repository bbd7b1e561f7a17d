import { json } from 'node:stream/consumers';
import { describe, expect, test } from '@jest/globals';
import { readOrElse } from '#core/errors.ts';
import { EksRequest } from '#core/restore/eks-function.ts';
import { createWorkloads } from '#io/kubernetes/workloads.ts';
import { createFakeCluster } from '#test/fakes/kubernetes.ts';
import { serve } from '#test/support/loopback.ts';
import { UNSEEN } from '#test/support/restore/rds-stack.ts';
import { startWorkflowStack } from '#test/support/restore/recovery-workflow.ts';

/** The fake databases have no connections, so only a person can say that the node runs. */
const DONE = [...UNSEEN.filter((id) => !/^(stop|start)-/.test(id)), 'up-bank'];
const DRY_RUN = { node: 'bank', done: DONE, skip: ['last-commits'] };

/** A stack whose node is on a fake cluster. `events`: what has happened to its pod and to its databases. */
async function startEksStack(more = '') {
  const stack = await startWorkflowStack();
  const cluster = createFakeCluster(['participant']);
  const lambda = await serve(async (request, response) => {
    // `doctor` also asks for the account's limits.
    if (request.method !== 'POST') return void response.writeHead(403).end();

    const { scope, verb, names } = EksRequest.parse(await json(request));
    const payload = await readOrElse(
      async () => ({ answer: (await createWorkloads(cluster.api, scope)[verb](names)) ?? null }),
      ({ name, message, remedy }) => ({ failure: { name, message, remedy } }),
    );
    response.end(JSON.stringify(payload));
  });
  process.env['AWS_ENDPOINT_URL_LAMBDA'] = lambda.origin;
  const eks = `eks: { cluster: ledger, namespace: bank, deployments: [participant]${more} }`;
  await stack.editConfig('protocol: canton,', `protocol: canton, deployment: { ${eks} },`);

  const events: string[] = [];
  cluster.state.onChange = (event) => events.push(event);
  stack.rds.onCall(({ action, params }) => {
    if ('NewDBInstanceIdentifier' in params) events.push('rename');
    if (action.startsWith('Restore')) events.push('restore');
    return undefined;
  });
  const dispose = async (): Promise<void> => {
    await lambda[Symbol.asyncDispose]();
    await stack[Symbol.asyncDispose]();
  };
  const recover = async (input: object = DRY_RUN) => stack.execute((await stack.execute(input))?.next);
  return { ...stack, ...cluster, events, recover, [Symbol.asyncDispose]: dispose };
}

const ONE_RECOVERY = ['participant down', 'restore', 'rename', 'rename', 'participant up'];

describe('the recovery workflow, for a node on EKS', () => {
  test('one execution recovers it under self-heal, and no pod starts in between', async () => {
    await using stack = await startEksStack();
    stack.state.heals = true;

    expect(await stack.recover()).toMatchObject({ status: 'RECOVERED' });
    expect(stack.events).toEqual(ONE_RECOVERY);
    expect([...stack.state.annotations]).toEqual([]);
  });

  test('without the block, a managed node is refused, unless its replicas are declared as ignored', async () => {
    await using stack = await startEksStack();
    stack.state.hasPolicy = false;
    expect(await stack.execute(DRY_RUN)).toMatchObject({
      error: { name: 'DeploymentUnusable' },
      message: expect.stringContaining('Argo CD manages deployment/participant'),
    });

    await stack.editConfig('[participant] }', '[participant], replicasIgnored: true }');
    expect(await stack.recover()).toMatchObject({ status: 'RECOVERED' });
    expect(stack.events).toEqual(ONE_RECOVERY);
  });

  test('a wrong declaration ends the run at the stop, and names the cause', async () => {
    await using stack = await startEksStack(', replicasIgnored: true');
    Object.assign(stack.state, { hasPolicy: false, heals: true });

    expect(await stack.recover()).toMatchObject({ message: expect.stringMatching(/^Argo CD has scaled .* up again/) });
    expect(stack.events).not.toContain('restore');
  });

  test('a node that is scaled up after the renames is stopped again before any further step', async () => {
    await using stack = await startEksStack(', replicasIgnored: true');
    stack.state.hasPolicy = false;
    stack.lambda.seconds = 0;
    stack.lambda.onInvoke = () => {
      const isRenamed = stack.events.filter((event) => event === 'rename').length === 2;
      if (isRenamed && !stack.events.includes('participant up')) stack.apply('participant', 1);
    };

    const report = await stack.recover();
    expect(report?.warnings).toContainEqual(expect.stringContaining('make sure that bank stays down'));
    expect(stack.events.slice(-3)).toEqual(['participant up', 'participant down', 'participant up']);
  });

  test.each([
    ['is unreachable', { isReachable: false }],
    ['denies the scaling', { mayScale: false }],
  ])('if the cluster %s, the stop becomes a manual step with commands', async (_case, fault) => {
    await using stack = await startEksStack();
    const checked = await stack.execute(DRY_RUN);
    Object.assign(stack.state, fault);

    const waiting = await stack.execute(checked?.next);
    expect(waiting).toMatchObject({ status: 'WAITING', message: expect.stringContaining('step stop-bank') });
    expect(waiting?.instructions.join('\n')).toMatch(
      /annotate namespace bank .* && kubectl -n bank scale --replicas=0/,
    );
    expect(waiting?.warnings).toContainEqual(expect.stringContaining('would be manual steps'));
    expect(stack.events).toEqual([]);

    stack.apply('participant', 0);
    Object.assign(stack.state, { isReachable: true, mayScale: true });
    expect(await stack.execute({ ...waiting?.next, done: DONE })).toMatchObject({ status: 'RECOVERED' });
  });

  test('an abandoned recovery keeps its block, `status` warns of it, and one command lifts it', async () => {
    await using stack = await startEksStack();
    const readStatus = async () => JSON.stringify(await stack.json('status'));
    expect(await stack.recover({ ...DRY_RUN, done: [] })).toMatchObject({ status: 'WAITING' });
    expect(await readStatus()).not.toContain('START_BLOCKED');
    expect(await stack.json('start-block', 'release')).toMatchObject({ code: 'RECOVERY_CONFLICT' });

    const abandoned = await stack.execute({ node: 'bank', abandon: true });
    expect(abandoned?.warnings).toContainEqual(expect.stringContaining('start-block release --node bank'));
    expect(await readStatus()).toContain('START_BLOCKED');

    expect(await stack.json('start-block', 'release')).toMatchObject({
      code: 'RELEASED',
      released: [{ name: 'participant', replicas: 0 }],
    });
    expect(await readStatus()).not.toContain('START_BLOCKED');
    expect([...stack.state.running]).toEqual([]);
  });

  test('`doctor` fails if the function may not scale, and changes nothing', async () => {
    await using stack = await startEksStack();
    const readDoctor = async () => JSON.stringify(await stack.json('doctor'));
    expect(await readDoctor()).toContain('can read, scale and block');

    stack.state.mayScale = false;
    expect(await readDoctor()).toMatch(/"fail"[^}]*cannot be scaled: forbidden by RBAC/);
    expect([stack.events, [...stack.state.annotations]]).toEqual([[], []]);
  });
});
