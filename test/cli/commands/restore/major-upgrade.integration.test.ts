import { describe, expect, test } from '@jest/globals';
import { upgradeDatabase } from '#test/fakes/snapshots/versions.ts';
import { OTHER_KEY, startStack, type TestStack, UNSEEN } from '#test/support/restore/rds-stack.ts';
import { startWorkflowStack } from '#test/support/restore/recovery-workflow.ts';

const RECOVERED = { code: 'RECOVERED' };
const BACKUP = ['--set', '1'];
const refusal = (name: string, remedy = '') => ({ error: { name, remedy: expect.stringContaining(remedy) } });

/** Upgrades `ledger` from 15 to 17, between 30 and 20 minutes ago. It gets new groups, and its old ones are kept. */
function upgrade({ rds: { state }, now }: TestStack) {
  const start = Math.floor(now().getTime() / 1000) * 1000;
  const ago = (minutes: number) => start - minutes * 60_000;
  upgradeDatabase(state, 'ledger', '17.4', { began: ago(30), ended: ago(20) });

  for (const { shape } of state.clusters.values()) shape.DBClusterParameterGroup = 'cluster-17';
  for (const { shape } of state.instances.values()) {
    shape.DBParameterGroups = [{ DBParameterGroupName: 'ledger-17' }];
    shape.OptionGroupMemberships = [{ OptionGroupName: 'default:postgres-17' }];
  }

  const engine = state.clusters.size > 0 ? 'aurora-postgresql' : 'postgres';
  const old = ['ledger', 'ledger-cluster', 'spare', 'default:postgres-15'];
  const added = ['ledger-17', 'cluster-17', 'spare-17', 'default:postgres-17'];
  const groups = new Map([...old, ...added].map((name) => [name, engine + (old.includes(name) ? '15' : '17')]));
  state.groups = groups;
  return {
    at: (minutesAgo: number) => ['--at', new Date(ago(minutesAgo)).toISOString()],
    deleteOldGroups: () => groups.delete('ledger') && groups.delete('ledger-cluster'),
  };
}

const isCreation = (action: string): boolean => /^(Restore|CreateDBInstance)/.test(action);

/** The parameter groups of the databases that RDS has created. */
const listGroups = ({ rds }: TestStack) => [
  ...new Set(
    rds.log
      .filter(({ action, refused }) => isCreation(action) && refused === undefined)
      .map(({ params }) => params['DBClusterParameterGroupName'] ?? params['DBParameterGroupName'] ?? 'default'),
  ),
];

const deny = ({ rds }: TestStack, calls: RegExp): void =>
  rds.onCall(({ action, params }) =>
    calls.test(`${action} ${Object.keys(params).join()}`) ? { code: 'AccessDenied', status: 403 } : undefined,
  );

async function expectNothingBegun(stack: TestStack): Promise<void> {
  expect(stack.rds.log.filter(({ action }) => isCreation(action))).toEqual([]);
  expect(await stack.json('restore', 'run', '--abandon')).toMatchObject({
    error: { message: 'no recovery is unfinished' },
  });
}

describe.each([
  ['an instance', false, ['ledger'], ['ledger-17']],
  ['an Aurora cluster', true, ['ledger-cluster', 'ledger'], ['cluster-17', 'ledger-17']],
])('after a major upgrade of %s', (_, isCluster, oldGroups, newGroups) => {
  test('a backup whose groups are gone gets the defaults, and the recovery says so', async () => {
    await using stack = await startStack({ isCluster });
    upgrade(stack).deleteOldGroups();
    const preview = JSON.stringify(await stack.run(...BACKUP, '--dry-run'));
    expect(preview).toMatch(/default parameter group, because ledger\S* does not exist.*--use parameter-group=NAME/);

    const result = await stack.run(...BACKUP);
    expect([result, listGroups(stack)]).toMatchObject([RECOVERED, ['default']]);
    expect(JSON.stringify(result)).toContain('Before you deploy its stack again');
    expect(JSON.stringify(result)).not.toContain('do not revert');
  });

  test('a time before it gets the old groups, also if the newest backup has the new ones', async () => {
    await using stack = await startStack({ isCluster });
    const { at } = upgrade(stack);
    await stack.backUp('bank');
    expect([await stack.run(...at(30)), listGroups(stack)]).toMatchObject([RECOVERED, oldGroups]);
  });

  test.each([[[]], [['--new-names']]])(
    'the end of the log gets the new groups, which no backup has: %j',
    async (more) => {
      await using stack = await startStack({ isCluster });
      upgrade(stack);
      expect([await stack.run(...more), listGroups(stack)]).toEqual([
        expect.not.objectContaining({ error: expect.anything() }),
        newGroups,
      ]);
    },
  );

  test('a group or a class that does not fit the old version is refused before the node stops', async () => {
    await using stack = await startStack({ isCluster });
    upgrade(stack);
    for (const need of ['parameter-group', isCluster ? 'instance-parameter-group' : 'option-group'])
      expect(await stack.run(...BACKUP, '--use', `${need}=spare-17`)).toMatchObject(
        refusal('GroupsIncompatible', need),
      );

    // Of the cluster, only the reader has a class that is not offered.
    stack.rds.state.classes = new Map([['15', ['db.r6g.large', ...(isCluster ? ['db.m7g.large'] : [])]]]);
    expect(await stack.run(...BACKUP)).toMatchObject(refusal('ConditionFailed', '--use instance-class='));
    await expectNothingBegun(stack);
    expect(await stack.run(...BACKUP, '--use', 'instance-class=db.r6g.large')).toMatchObject(RECOVERED);
  });
});

test('a time during the upgrade is refused, and the time in the remedy works', async () => {
  await using stack = await startStack();
  const { at } = upgrade(stack);
  const refused = await stack.run(...at(25));
  expect(refused).toMatchObject(refusal('OutsideLog'));
  await expectNothingBegun(stack);

  const [, time = ''] = /Give --at (\S+)/.exec(JSON.stringify(refused)) ?? [];
  expect([await stack.run('--at', time), listGroups(stack)]).toMatchObject([RECOVERED, ['ledger']]);
});

test('a snapshot that was itself upgraded gets the groups of its new version', async () => {
  await using stack = await startStack();
  for (const { shape } of stack.rds.state.snapshots.values()) shape.EngineVersion = '17.4';
  upgrade(stack);
  expect([await stack.run(...BACKUP), listGroups(stack)]).toMatchObject([RECOVERED, ['ledger-17']]);
});

test.each([
  ['a backup', undefined, 'ledger'],
  ['a time before the upgrade', 40, 'default'],
  ['a time after the upgrade', 10, 'default'],
])('a role that may not list classes, groups or snapshots still recovers %s', async (_, minutesAgo, group) => {
  await using stack = await startStack();
  const { at } = upgrade(stack);
  deny(stack, /^Describe(Orderable|\w+Groups|DBSnapshots .*DbiResourceId)/);
  const choice = minutesAgo === undefined ? BACKUP : at(minutesAgo);
  expect([await stack.run(...choice), listGroups(stack)]).toMatchObject([RECOVERED, [group]]);
});

describe('an open recovery', () => {
  test('keeps each correction, and refuses a wrong one without recording it', async () => {
    await using stack = await startStack();
    const { deleteOldGroups } = upgrade(stack);
    expect(await stack.json('restore', 'run', '--fenced', ...BACKUP)).toMatchObject({ step: { id: 'stop-bank' } });
    deleteOldGroups();
    expect(await stack.run()).toMatchObject(refusal('RdsRefused', '--use parameter-group=NAME'));
    expect(await stack.run('--use', 'parameter-group=ledger-17')).toMatchObject(refusal('GroupsIncompatible'));
    expect(await stack.run('--use', 'option-group=typo')).toMatchObject(refusal('GroupsGone'));
    expect(await stack.run('--use', 'key=alias/mine')).toMatchObject(refusal('NeedUnusable'));

    deny(stack, /^Restore/);
    expect(await stack.run('--use', 'parameter-group=spare')).toMatchObject(refusal('RdsRefused'));
    stack.rds.onCall(() => undefined);
    expect(await stack.run(...BACKUP, '--use', 'security-groups=sg-2', `key=${OTHER_KEY}`)).toMatchObject(RECOVERED);
    expect(stack.rds.state.instances.get('ledger')?.shape).toMatchObject({
      EngineVersion: '15.8',
      DBParameterGroups: [{ DBParameterGroupName: 'spare' }],
      VpcSecurityGroups: [{ VpcSecurityGroupId: 'sg-2' }],
      KmsKeyId: OTHER_KEY,
    });
  });

  test('accepts a group for Aurora’s instances, but none for the cluster that exists', async () => {
    await using stack = await startStack({ isCluster: true });
    upgrade(stack);
    deny(stack, /^CreateDBInstance/);
    expect(await stack.run(...BACKUP)).toMatchObject(refusal('RdsRefused'));
    stack.rds.onCall(() => undefined);

    expect(await stack.run('--use', 'parameter-group=spare')).toMatchObject(refusal('RecoveryConflict'));
    expect(await stack.run('--use', 'instance-parameter-group=spare')).toMatchObject(RECOVERED);
    expect(listGroups(stack)).toEqual(['ledger-cluster', 'spare']);
  });

  test('keeps a correction when it chooses its point in time again', async () => {
    await using stack = await startStack();
    upgrade(stack);
    await stack.json('restore', 'run', '--fenced', '--use', 'parameter-group=spare-17');
    stack.rds.state.groups?.delete('spare-17');
    expect([await stack.run('--use', 'parameter-group=default'), listGroups(stack)]).toMatchObject([
      RECOVERED,
      ['default'],
    ]);
  });
});

test('the groups of a plan that needs approval cannot be changed', async () => {
  await using stack = await startStack({ more: 'restore: { people: 2 }\n' });
  await stack.json('restore', 'plan', ...BACKUP, '--out', 'plan.json');
  expect(await stack.run('plan.json', '--use', 'security-groups=sg-2')).toMatchObject({
    error: { name: 'RecoveryConflict', message: expect.stringContaining('needs approval') },
  });
});

describe('the recovery workflow', () => {
  const INPUT = { node: 'bank', set: '1', done: UNSEEN };
  const use = ['parameter-group=spare'];

  test('notices before the stop that a group was deleted after its dry run', async () => {
    await using stack = await startWorkflowStack();
    const { deleteOldGroups } = upgrade(stack);
    const checked = await stack.execute(INPUT);
    deleteOldGroups();
    expect(await stack.execute(checked?.next)).toMatchObject({ error: { name: 'GroupsGone' } });
    await expectNothingBegun(stack);

    expect(await stack.execute({ ...checked?.next, use })).toMatchObject({ status: 'RECOVERED' });
    expect(listGroups(stack)).toEqual(['spare']);
  });

  test('continues with a corrected group after RDS has refused one', async () => {
    await using stack = await startWorkflowStack();
    upgrade(stack).deleteOldGroups();
    deny(stack, /^DescribeDBParameterGroups/);
    expect(await stack.execute((await stack.execute(INPUT))?.next)).toMatchObject({ error: { name: 'RdsRefused' } });

    const checked = await stack.execute({ node: 'bank', done: UNSEEN, use });
    expect([await stack.execute(checked?.next), listGroups(stack)]).toMatchObject([{ status: 'RECOVERED' }, ['spare']]);
  });
});
