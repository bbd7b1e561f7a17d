import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { ALARMS } from '#core/alarms/alarms.ts';
import {
  buildSnapshotCopyId,
  buildSnapshotId,
  buildSnapshotName,
  getAlarmName,
  getBackupMachineName,
  getChainMachineName,
  getClusterSnapshotPrefix,
  getDashboardName,
  getGroupNamePart,
  getIdentitiesSecretName,
  getSecondAccountCopyRoleName,
  getSecondVaultKeyAlias,
  getSecondVaultRoleName,
  getSecondVaultStackName,
  getSnapshotCopyPattern,
  getSnapshotPrefix,
  getSnapshotSharingRoleName,
  getStackName,
} from '#core/aws/deployed-names.ts';
import { ComponentName, Fence, NetworkName, NodeName, Slot } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';

/** Of few words, those that names of ours are made of among them: so each is soon the beginning of another. */
const words = ['a', '1', '2', 'second', 'backup', 'chain', 'group2', 'vault'];
const name = (longest: number) =>
  fc
    .array(fc.constantFrom(...words), { minLength: 1, maxLength: 3 })
    .map((parts) => parts.join('-').slice(0, longest).replace(/-$/, ''));
const network = name(40).map((text) => NetworkName.parse(text));
const node = name(24).map((text) => NodeName.parse(text));
const component = name(24).map((text) => ComponentName.parse(text));
const group = fc.integer({ min: 1, max: 12 });
/** A network, and its Region if it was deployed first in another one. */
const placed = fc.tuple(network, fc.constantFrom(undefined, 'us-east-1', 'eu-west-1'));

interface Called {
  readonly thing: string;
  readonly name: string;
}
const called = <T>(what: string, of: fc.Arbitrary<T>, nameOf: (thing: T) => string): fc.Arbitrary<Called> =>
  of.map((thing) => ({ thing: JSON.stringify([what, thing]), name: nameOf(thing) }));

/** Whatever two of these things are, if they are two they have two names. */
const haveNamesOfTheirOwn = (...things: fc.Arbitrary<Called>[]) =>
  fc.assert(
    fc.property(fc.array(fc.oneof(...things), { minLength: 300, maxLength: 400 }), (all) => {
      const named = new Map(all.map((each) => [each.name, each.thing]));
      const clashes = all.filter((each) => named.get(each.name) !== each.thing);
      expect(clashes.map((each) => [each.name, each.thing, named.get(each.name)])).toEqual([]);
    }),
  );

const pair = fc.tuple(network, node);

describe('deployed names never collide', () => {
  test('CloudFormation stacks for groups of nodes, chains and off-site vaults never share a name', async () => {
    await haveNamesOfTheirOwn(
      called('group', fc.tuple(network, group), ([of, n]) => getStackName(of, { group: n })),
      called('chain', pair, ([of, chain]) => getStackName(of, { chain })),
      called('second vault', placed, (parts) => getSecondVaultStackName(...parts)),
    );
  });

  test('state machines for groups of nodes and for chains never share a name', async () => {
    await haveNamesOfTheirOwn(
      called('group', fc.tuple(network, group), ([of, n]) => getBackupMachineName(of, n)),
      called('chain', pair, ([of, chain]) => getChainMachineName(of, chain)),
    );
  });

  test('alarms for groups of nodes, single nodes and their databases never share a name', async () => {
    const alarm = fc.constantFrom('RUN_FAILED', 'PAGE');
    const suffix = fc.constantFrom([], ['1']);
    await haveNamesOfTheirOwn(
      called('group', fc.tuple(network, group, alarm, suffix), ([of, n, which, more]) =>
        getAlarmName(of, ...getGroupNamePart(n), which, ...more),
      ),
      called('node', fc.tuple(network, node, alarm, suffix), ([of, each, which, more]) =>
        getAlarmName(of, each, which, ...more),
      ),
      called('component', fc.tuple(network, node, component, alarm), (parts) => getAlarmName(...parts)),
    );
  });

  test('generated IAM role names do not collide, even when compared case-insensitively', async () => {
    await haveNamesOfTheirOwn(
      called('filler', placed, (parts) => getSecondVaultRoleName(...parts).toLowerCase()),
      called('teller', placed, (parts) => getSnapshotSharingRoleName(...parts).toLowerCase()),
      called('keeper', placed, (parts) => getSecondAccountCopyRoleName(...parts).toLowerCase()),
    );
  });

  test('generated names of KMS aliases, dashboards and secrets never collide', async () => {
    await haveNamesOfTheirOwn(called('key', placed, (parts) => getSecondVaultKeyAlias(...parts)));
    await haveNamesOfTheirOwn(called('dashboard', placed, (parts) => getDashboardName(...parts)));
    await haveNamesOfTheirOwn(called('secret', pair, (parts) => getIdentitiesSecretName(...parts)));
  });

  test('names of snapshots and their copies are distinct', async () => {
    const slot = fc.constantFrom('2026-11-24T16:00:00Z', '1').map((text) => Slot.parse(text));
    const fence = fc.integer({ min: 1, max: 2 }).map((n) => Fence.parse(n));
    const digest = fc.constantFrom('a', 'b').map((text) => sha256(new TextEncoder().encode(text)));
    await haveNamesOfTheirOwn(
      called('attempt', fc.record({ network, node, component, slot, fence }), (order) =>
        buildSnapshotId(order, sha256),
      ),
      called('copy', fc.tuple(network, digest), (parts) => buildSnapshotCopyId(...parts)),
    );
  });

  test('RDS cluster snapshots get unique, valid names of at most 63 characters', async () => {
    const slot = fc.constantFrom('2026-11-24T16:00:00Z', '1').map((text) => Slot.parse(text));
    const long = (most: number) => fc.integer({ min: 1, max: most }).map((length) => 'n'.repeat(length));
    const attempt = fc.record({
      network: long(40).map((text) => NetworkName.parse(text)),
      node: long(24).map((text) => NodeName.parse(text)),
      component: long(24).map((text) => ComponentName.parse(text)),
      slot,
      fence: fc.integer({ min: 1, max: 12 }).map((n) => Fence.parse(n)),
    });
    await haveNamesOfTheirOwn(called('attempt', attempt, (order) => buildSnapshotName('cluster', order, sha256)));
    await fc.assert(
      fc.property(attempt, (order) => {
        const name = buildSnapshotName('cluster', order, sha256);
        expect(name).toMatch(/^[a-z](?:-?[a-z0-9]){0,62}$/);
        expect(name.length).toBeLessThanOrEqual(63);
        expect(name.startsWith(getClusterSnapshotPrefix(order.network, order.node))).toBe(true);
        expect(name.startsWith(getSnapshotPrefix(order.network))).toBe(true);
        const id = buildSnapshotId(order, sha256);
        if (id.length <= 63) expect(name).toBe(id);
        expect(buildSnapshotName('instance', order, sha256)).toBe(id);
      }),
    );
  });
});

describe('IAM grants on snapshot names', () => {
  const order = { component: ComponentName.parse('b'), slot: Slot.parse('s'), fence: Fence.parse(1) };

  test('an IAM grant for one network’s or node’s snapshots covers no other’s', async () => {
    await fc.assert(
      fc.property(pair, pair, ([ofNetwork, ofNode], [otherNetwork, otherNode]) => {
        const theirs = buildSnapshotId({ network: otherNetwork, node: otherNode, ...order }, sha256);
        expect(theirs.startsWith(getSnapshotPrefix(ofNetwork))).toBe(ofNetwork === otherNetwork);
        const same = ofNetwork === otherNetwork && ofNode === otherNode;
        expect(theirs.startsWith(getSnapshotPrefix(ofNetwork, ofNode))).toBe(same);
      }),
      { numRuns: 5_000 },
    );
  });

  test('an IAM grant for one network’s snapshot copies covers no other’s', async () => {
    const digest = fc.constantFrom('2', 'second').map((text) => sha256(new TextEncoder().encode(text)));
    await fc.assert(
      fc.property(network, network, digest, (one, other, reference) => {
        const pattern = new RegExp(`^${getSnapshotCopyPattern(one).replaceAll('?', '.')}$`);
        expect(pattern.test(buildSnapshotCopyId(other, reference))).toBe(one === other);
      }),
      { numRuns: 5_000 },
    );
  });
});

test('the longest config names give names that each AWS service accepts', () => {
  const longNetwork = NetworkName.parse('n'.repeat(40));
  const longNode = NodeName.parse('o'.repeat(24));
  const longComponent = ComponentName.parse('c'.repeat(24));
  expect(getStackName(longNetwork, { chain: longNode })).toMatch(/^[A-Za-z][A-Za-z0-9-]{0,127}$/);
  expect(getStackName(longNetwork, { group: 1000 })).toMatch(/^[A-Za-z][A-Za-z0-9-]{0,127}$/);
  for (const machine of [getBackupMachineName(longNetwork, 1000), getChainMachineName(longNetwork, longNode)])
    expect(machine).toMatch(/^[\w-]{1,80}$/);
  for (const role of [getSecondVaultRoleName, getSnapshotSharingRoleName, getSecondAccountCopyRoleName])
    expect(role(longNetwork)).toMatch(/^[\w+=,.@-]{1,64}$/);
  for (const alarm of Object.keys(ALARMS))
    expect(getAlarmName(longNetwork, longNode, longComponent, alarm, 'ExecutionsTimedOut')).toMatch(/^[\w-]{1,255}$/);
  const order = { network: longNetwork, node: longNode, component: longComponent, slot: Slot.parse('s') };
  const attempt = buildSnapshotId({ ...order, fence: Fence.parse(999_999) }, sha256);
  expect(attempt).toMatch(/^[a-z](?:-?[a-z0-9])*$/);
  expect(attempt.length).toBeLessThanOrEqual(255);
  expect(buildSnapshotCopyId(longNetwork, 'f'.repeat(64))).toMatch(/^[a-z](?:-?[a-z0-9]){0,62}$/);
  expect(buildSnapshotCopyId(longNetwork, 'f'.repeat(64)).length).toBeLessThanOrEqual(63);
});

test('a config name may not have two hyphens in a row, which RDS rejects', () => {
  for (const schema of [NetworkName, NodeName, ComponentName]) {
    expect(schema.safeParse('a-b-1').success).toBe(true);
    for (const bad of ['a--b', 'a-', '-a', 'A', 'a_b', '']) expect(schema.safeParse(bad).success).toBe(false);
  }
});
