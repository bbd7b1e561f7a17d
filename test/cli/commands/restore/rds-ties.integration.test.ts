import type { DBCluster } from '@aws-sdk/client-rds';
import { describe, expect, test } from '@jest/globals';
import { overrideFunction } from '#test/support/override.ts';
import { SECRET, startStack, type TestStack, UNSEEN } from '#test/support/restore/rds-stack.ts';
import { startWorkflowStack } from '#test/support/restore/recovery-workflow.ts';

const ROLE = 'arn:aws:iam::111111111111:role/exports';
const GLOBAL = { GlobalClusterIdentifier: 'world' };
const DEPLOYMENT = {
  BlueGreenDeploymentIdentifier: 'bgd-1',
  Source: 'arn:aws:rds:eu-central-1:111111111111:cluster:ledger',
  Status: 'AVAILABLE',
};
const ACCESS: DBCluster = {
  IAMDatabaseAuthenticationEnabled: true,
  AssociatedRoles: [{ RoleArn: ROLE }],
  MasterUserSecret: { SecretArn: SECRET },
};

function tie({ rds }: Pick<TestStack, 'rds'>, fields: DBCluster): void {
  Object.assign(rds.state.clusters.get('ledger')?.shape ?? {}, fields);
}

/** Every tie but a global database. The cluster has a reader already. */
function tieAll(stack: TestStack): void {
  tie(stack, { ...ACCESS, ReadReplicaIdentifiers: ['reports'] });
  stack.rds.state.proxies = new Map([['pool', 'ledger']]);
  stack.rds.state.blueGreenDeployments = [DEPLOYMENT];
}

const countRestores = ({ rds }: Pick<TestStack, 'rds'>): number =>
  rds.log.filter(({ action }) => action.startsWith('Restore')).length;

const findRestored = ({ rds: { state } }: Pick<TestStack, 'rds'>): string =>
  [...state.clusters.keys(), ...state.instances.keys()].find((id) => id.includes('-new-')) ?? 'none';

/** Does the manual steps of the route with new names. */
async function finishWithNewName(stack: TestStack, ...args: readonly string[]) {
  stack.deployed.policy = 'Retain';
  const run = () => stack.run(...args, '--done', 'attach-bank', 'retain-bank', 'endpoints-bank');
  expect(await run()).toMatchObject({ step: { id: 'sources-bank' } });

  await stack.editConfig(': ledger,', `: ${findRestored(stack)},`);
  stack.deploy();
  return run();
}

async function preview(stack: TestStack, ...args: readonly string[]) {
  const result = await stack.json('restore', 'run', '--set', '1', '--dry-run', ...args);
  const steps = result['steps'] as { id: string; directions: { run: string }[] }[];
  return { summary: String(result['summary']), ids: steps.map(({ id }) => id), steps };
}

const NEEDED_TO_START = [
  'a replica in place of reports',
  'rds-db:connect on cluster-FIRST',
  ROLE,
  SECRET,
  'Proxy pool',
];

describe('the ties of an Aurora cluster', () => {
  test.each([
    ['a swap of names', []],
    ['new names', ['--new-names']],
  ])('with %s, the dry run names each, and what the node needs is a step before its start', async (_, args) => {
    await using stack = await startStack({ isCluster: true });
    tieAll(stack);

    const { summary, ids, steps } = await preview(stack, ...args);

    for (const text of [...NEEDED_TO_START, 'blue/green deployment bgd-1', 'the reader reader'])
      expect(summary).toContain(text);
    const directions = steps.find(({ id }) => id === 'attach-bank')?.directions.map(({ run }) => run);
    expect(directions).toEqual(NEEDED_TO_START.map((text) => expect.stringContaining(text)));
    expect(ids.indexOf('attach-bank')).toBeLessThan(ids.indexOf('start-bank'));
  });

  test('a dry run lists the proxies and deployments of the Region once', async () => {
    await using stack = await startStack({ isCluster: true });

    await preview(stack);

    expect(stack.listCalls('DescribeBlueGreenDeployments')).toHaveLength(1);
    expect(stack.listCalls('DescribeDBProxies')).toHaveLength(1);
  });

  test('a swap of names waits until the blue/green deployment is deleted, and restores once', async () => {
    await using stack = await startStack({ isCluster: true });
    tieAll(stack);

    expect(await stack.run('--set', '1')).toMatchObject({ step: { id: 'detach-bank', state: 'not-done' } });
    stack.rds.state.blueGreenDeployments = [];
    expect(await stack.run()).toMatchObject({ step: { id: 'attach-bank' } });

    expect(await stack.run('--done', 'attach-bank')).toMatchObject({
      code: 'RECOVERED',
      after: expect.arrayContaining([expect.stringContaining('--manage-master-user-password')]),
    });
    expect(countRestores(stack)).toBe(1);
  });

  test('a member of a global database keeps its new name, restores once, and is told how to be global again', async () => {
    await using stack = await startStack({ isCluster: true });
    tieAll(stack);
    tie(stack, GLOBAL);

    const { summary, ids } = await preview(stack);
    expect(summary).toMatch(/keeps its new name.*the global database world/);
    expect(ids).not.toContain('rename-bank');
    expect(await stack.run('--set', '1', '--use', 'name=old')).toMatchObject({ error: { name: 'UsageError' } });

    expect(await finishWithNewName(stack, '--set', '1')).toMatchObject({
      code: 'RECOVERED',
      after: expect.arrayContaining([
        expect.stringContaining('aws rds create-global-cluster'),
        expect.stringContaining('add a reader'),
        expect.stringContaining('delete the blue/green deployment bgd-1'),
      ]),
    });
    expect(countRestores(stack)).toBe(1);
  });

  test('a saved plan with a swap is refused before the stop if the cluster has become global', async () => {
    await using stack = await startStack({ isCluster: true });
    await stack.json('restore', 'plan', '--set', '1', '--out', 'plan.json');
    tie(stack, GLOBAL);

    expect(await stack.run('plan.json')).toMatchObject({ error: { remedy: expect.stringContaining('--new-names') } });
    expect(countRestores(stack)).toBe(0);
  });

  test('`doctor` names them, and `status` does not ask for them', async () => {
    await using stack = await startStack({ isCluster: true });
    tieAll(stack);
    tie(stack, GLOBAL);

    await stack.json('status');
    await stack.backUp('bank');
    expect([...stack.listCalls('DescribeDBProxies'), ...stack.listCalls('DescribeBlueGreenDeployments')]).toEqual([]);

    const text = expect.stringMatching(/world.*reader.*IAM logins.*exports.*password.*bgd-1.*pool/);
    expect((await stack.json('doctor'))['findings']).toContainEqual(
      expect.objectContaining({ check: 'rds-ties', level: 'ok', text }),
    );
  });
});

describe.each([
  ['cluster', true],
  ['db', false],
])('a zero-ETL integration of a %s', (type, isCluster) => {
  const toIntegration = (IntegrationName: string, source: string) => ({
    IntegrationName,
    SourceArn: `arn:aws:rds:eu-central-1:111111111111:${type}:${source}`,
  });

  test('is named by the dry run, which plans no rename', async () => {
    await using stack = await startStack({ isCluster });
    stack.rds.state.integrations = [toIntegration('of-another', 'old-ledger')];
    expect((await preview(stack)).ids).toContain('rename-bank');

    stack.rds.state.integrations = [toIntegration('to-warehouse', 'ledger')];
    const { summary, ids } = await preview(stack);

    expect(summary).toMatch(/keeps its new name.*the zero-ETL integration to-warehouse/);
    expect(ids).not.toContain('rename-bank');
  });

  test('that is newer than a saved plan stops the run before the restore', async () => {
    await using stack = await startStack({ isCluster });
    await stack.json('restore', 'plan', '--set', '1', '--out', 'plan.json');
    stack.rds.state.integrations = [toIntegration('to-warehouse', 'ledger')];

    expect(await stack.run('plan.json')).toMatchObject({ error: { remedy: expect.stringContaining('--new-names') } });
    expect(countRestores(stack)).toBe(0);
  });
});

test('the IAM logins of a deleted database are a step before the start', async () => {
  await using stack = await startStack({ isCluster: true });
  tie(stack, { IAMDatabaseAuthenticationEnabled: true });
  await stack.backUp('bank');
  stack.rds.state.clusters.delete('ledger');

  const { steps } = await stack.json('restore', 'run', '--set', '2', '--new-names', '--dry-run');

  const directions = [expect.objectContaining({ run: expect.stringContaining('rds-db:connect') })];
  expect(steps).toContainEqual(expect.objectContaining({ id: 'attach-bank', directions }));
});

test('a denied look-up is not checked, and blocks no recovery', async () => {
  await using stack = await startStack();
  stack.rds.onCall(({ action }) => (/BlueGreen|DBProxies/.test(action) ? { code: 'AccessDenied' } : undefined));

  const { summary } = await preview(stack);
  expect(summary).toContain('not checked: whether ledger has a blue/green deployment');
  expect(summary).toContain('not checked: whether ledger has an RDS Proxy');
  expect((await stack.json('doctor'))['findings']).toContainEqual(
    expect.objectContaining({ check: 'rds-ties', level: 'warn', text: expect.stringContaining('not checked') }),
  );
  expect(await stack.run('--set', '1')).toMatchObject({ code: 'RECOVERED' });
});

describe('after a refused rename, the open recovery continues with the new name', () => {
  /** Refuses the renames of the instances whose names match. */
  const refuseRenames = ({ rds }: Pick<TestStack, 'rds'>, from: RegExp) =>
    rds.onCall(({ params }) => {
      const name = params['DBInstanceIdentifier'];
      const isRefused = 'NewDBInstanceIdentifier' in params && typeof name === 'string' && from.test(name);
      return isRefused ? { code: 'InvalidParameterCombination' } : undefined;
    });
  const BLOCKED = { error: { name: 'RenameBlocked', remedy: expect.stringContaining('--new-names') } };

  test.each([
    ['the old database', /^ledger$/, ['--set', '1']],
    ['the restored database', /-new-/, []],
  ])('if RDS refuses to rename %s', async (_, from, choice) => {
    await using stack = await startStack();
    stack.rds.state.proxies = new Map([['pool', 'ledger']]);
    refuseRenames(stack, from);
    expect(await stack.run(...choice)).toMatchObject(BLOCKED);

    stack.deployed.policy = 'Retain';
    const waiting = await stack.run(...choice, '--new-names');
    expect(waiting).toMatchObject({ step: { id: 'attach-bank' } });
    expect(JSON.stringify(waiting['step'])).toContain(`--db-instance-identifiers ${findRestored(stack)}`);

    expect(await finishWithNewName(stack, ...choice, '--new-names')).toMatchObject({ code: 'RECOVERED' });
    expect(countRestores(stack)).toBe(1);
    expect(stack.rds.state.instances.get('ledger')?.shape.DbiResourceId).toBe('db-FIRST');
    expect(await stack.json('accept-rollback')).toMatchObject({ code: 'NO_ROLLBACK' });
  });

  test('if the log has grown only after the first restore', async () => {
    await using stack = await startStack();
    refuseRenames(stack, /^ledger$/);

    // With a stopped clock, the review after the stop finds the same point as the plan.
    const stoppedAt = Date.now();
    const restoreTime = overrideFunction(Date, 'now', () => stoppedAt);
    expect(await stack.run().finally(restoreTime)).toMatchObject(BLOCKED);

    expect(await finishWithNewName(stack, '--new-names')).toMatchObject({ code: 'RECOVERED' });
    expect(countRestores(stack)).toBe(1);
  });

  test('if the cluster has become global during the restore', async () => {
    await using stack = await startStack({ isCluster: true });
    stack.rds.onCall(({ action }) => void (action.startsWith('Restore') && tie(stack, GLOBAL)));
    expect(await stack.run('--set', '1')).toMatchObject(BLOCKED);

    expect(await finishWithNewName(stack, '--new-names')).toMatchObject({ code: 'RECOVERED' });
    expect(countRestores(stack)).toBe(1);
  });

  test('a cluster that has the old name keeps it, if only its writer is refused', async () => {
    await using stack = await startStack({ isCluster: true });
    refuseRenames(stack, /^writer$/);
    expect(await stack.run('--set', '1')).toMatchObject(BLOCKED);

    expect(await stack.run('--new-names')).toMatchObject({ code: 'RECOVERED' });
    expect(countRestores(stack)).toBe(1);
  });

  test('in the workflow', async () => {
    await using stack = await startWorkflowStack();
    refuseRenames(stack, /^ledger$/);
    const planned = await stack.execute({ node: 'bank', set: '1', done: UNSEEN });
    const failed = await stack.execute(planned?.next);
    expect(failed).toMatchObject({ error: { name: 'RenameBlocked' } });

    const waiting = await stack.execute({ ...failed?.next, newNames: true, done: UNSEEN });

    expect(waiting).toMatchObject({ status: 'WAITING', message: expect.stringContaining('retain-bank') });
    expect(countRestores(stack)).toBe(1);
  });
});
