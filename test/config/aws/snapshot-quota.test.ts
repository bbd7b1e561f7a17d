import { expect, test } from '@jest/globals';
import { findLongCopyQueues } from '#config/aws/copy-queue.ts';
import { findAwsProblems } from '#config/aws/problems.ts';
import { listSharedServers } from '#config/aws/shared-servers.ts';
import { computeCopyBudgets, getSnapshotRetention } from '#config/aws/snapshots.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { formatRetention } from '#core/sets/retention-policy.ts';
import { computeRdsSnapshotBudgets } from '#features/backup/snapshot-budget.ts';

/** Each node has a server for its app, and all share one for their participants. */
function buildFleet(count: number, { aws = {}, node = {}, more = {} } = {}) {
  const nodes = Array.from({ length: count }, (_, n) => ({
    name: `node-${n}`,
    protocol: 'canton',
    every: '4 hours',
    components: { wallet: { role: 'app', rds: `wallet-${n}` }, participant: { rds: 'shared' } },
    ...node,
  }));
  const document = {
    network: 'acme',
    aws: { account: '111111111111', region: 'eu-central-1', ...aws },
    nodes,
    ...more,
  };
  return parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document));
}

test.each([1, 2, 7, 12])(
  'the default retention of %s nodes is that of one, whatever their schedule and quota',
  (count) => {
    for (const snapshotQuota of [undefined, 5, 5000])
      for (const every of ['5 minutes', '1 day']) {
        const config = buildFleet(count, { aws: { snapshotQuota, drills: { every: '30 days' } }, node: { every } });
        expect(getSnapshotRetention(config)).toEqual({ keepLast: 12, daily: 14, weekly: 4 });
      }
  },
);

test.each([
  [2, { keepLast: 6, daily: 7 }],
  [3, { keepLast: 6, daily: 3 }],
  [7, { keepLast: 3, daily: 2 }],
  [8, { keepLast: 2 }],
  [12, { keepLast: 1 }],
])('%s nodes exceed the quota, and fit with the advised policy, which is what 0.12.0 chose', (count, retention) => {
  const aws = { drills: { every: '30 days' } };
  const [before] = computeRdsSnapshotBudgets(buildFleet(count, { aws }));
  const [after] = computeRdsSnapshotBudgets(buildFleet(count, { aws, node: { retention } }));

  expect(before?.overrun?.remedy).toContain(`\`retention: { ${formatRetention(retention)} }\``);
  expect(after?.overrun).toBeUndefined();
});

test('the quota that `plan` asks for ends its warning', () => {
  const [before] = computeRdsSnapshotBudgets(buildFleet(30));
  const snapshotQuota = before?.request?.quota;

  expect(before?.overrun?.remedy).toContain(`snapshotQuota: ${snapshotQuota}`);
  expect(computeRdsSnapshotBudgets(buildFleet(30, { aws: { snapshotQuota } }))).toEqual([
    { kind: 'instance', most: before?.most, limit: snapshotQuota },
  ]);
});

test('the second account has a quota of its own', () => {
  const s3 = { bucket: 'copies', account: '222222222222', region: 'eu-west-1' };
  const compute = (snapshotQuota?: number) =>
    computeCopyBudgets(buildFleet(1, { aws: { snapshotQuota: 900 }, more: { secondVault: { s3, snapshotQuota } } }));

  expect([...compute(), ...compute(400)]).toMatchObject([{ limit: 100 }, { limit: 400 }]);
});

test.each([0, -1, 1.5, 'many', { instance: 300 }])('the quota %j is refused', (snapshotQuota) => {
  expect(() => buildFleet(1, { aws: { snapshotQuota } })).toThrow(/snapshotQuota/);
});

test('a group of nodes learns of all nodes on its shared servers, and of no other server', () => {
  expect(listSharedServers(buildFleet(2), ['node-1'])).toEqual([
    [
      { node: 'node-0', component: 'participant' },
      { node: 'node-1', component: 'participant' },
    ],
  ]);
  expect(listSharedServers(buildFleet(1), ['node-0'])).toEqual([]);
});

test.each([
  [12, { every: '1 hour' }, []],
  [13, { every: '1 hour' }, [/Raise `every`.*another server.*dumps/]],
  [13, { maxSpread: '1 hour' }, [/Raise `maxSpread`/]],
])('%s nodes with %j on one server get a warning only if their turns do not fit', (count, node, remedies) => {
  const problems = findAwsProblems(buildFleet(count, { node })).filter(({ id }) => id === 'shared-server');
  expect(problems.map(({ remedy }) => remedy)).toEqual(remedies.map((each) => expect.stringMatching(each)));
});

test.each([
  [40, 'rds', '4 hours', []],
  [100, 'rds', '4 hours', [/Raise `every` to 12 hours/]],
  [100, 'rds', '12 hours', []],
  [60, 'rdsCluster', '24 hours', []],
  [100, 'rdsCluster', '24 hours', [/^Divide the nodes/]],
])('%i nodes with two of `%s` every %s are told if their copies wait too long', (count, key, every, remedies) => {
  const nodes = Array.from({ length: count }, (_, n) => ({
    name: `node-${n}`,
    protocol: 'canton',
    every,
    components: { wallet: { role: 'app', [key]: `wallet-${n}` }, participant: { [key]: `participant-${n}` } },
  }));
  const secondVault = { s3: { bucket: 'copies', account: '222222222222', region: 'eu-west-1' } };

  const problems = findLongCopyQueues(buildFleet(0, { more: { nodes, secondVault } }));

  expect(problems.map(({ remedy }) => remedy)).toEqual(remedies.map((each) => expect.stringMatching(each)));
});

function buildCopiedFleet(count: number, intermediateCopies: boolean) {
  const s3 = { bucket: 'copies', account: '222222222222', region: 'eu-west-1' };
  return buildFleet(count, { more: { secondVault: { s3, retention: { keepLast: 3 }, intermediateCopies } } });
}

test.each([
  [1, 2 + 2],
  [7, 14 + 14],
  [30, 60 + 20],
])('intermediate copies of %i nodes add %i snapshots to the first account, and change no retention', (count, added) => {
  const direct = buildCopiedFleet(count, false);
  const config = buildCopiedFleet(count, true);

  expect(computeRdsSnapshotBudgets(config)[0]?.most).toBe(Number(computeRdsSnapshotBudgets(direct)[0]?.most) + added);
  expect(computeCopyBudgets(config)).toEqual(computeCopyBudgets(direct));
  expect(getSnapshotRetention(config)).toEqual(getSnapshotRetention(direct));
});

test('intermediate copies double the time in the queue', () => {
  expect(findLongCopyQueues(buildCopiedFleet(4, false))).toEqual([]);
  expect(findLongCopyQueues(buildCopiedFleet(4, true))).toMatchObject([
    { message: expect.stringMatching(/including the intermediate copy.*takes 4 h/) },
  ]);
});

test('a second vault that is not on AWS refuses `intermediateCopies`', () => {
  const secondVault = { folder: './second', intermediateCopies: true };
  expect(() => buildFleet(1, { more: { secondVault } })).toThrow('only a deployment on AWS copies snapshots');
});
