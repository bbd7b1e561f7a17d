import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { createRdsCopier } from '#aws/snapshots/copier.ts';
import { toTagRecord } from '#aws/snapshots/describe.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';
import { StartReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { listSnapshotComponents, readRestoredComponents } from '#lambdas/drill-check/evaluate.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { loadDrillTargets } from '#lambdas/shared/drill-targets.ts';
import { createFolderJanitor } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { createFakeRds } from '#test/fakes/snapshots/rds.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';
import { DRILL_SUBNET } from '#test/support/drills/fixture.ts';
import { type DeployedNetwork, deployToFakeRds } from '#test/support/restore/deployed-rds.ts';
import { SECOND_LOCATION } from '#test/support/restore/lost-region.ts';
import { copySnapshots } from '#vault/copies/copy-snapshots.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { findSnapshotsRestorableInLocation } from '#vault/copies/usable-copy.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { verifyBackupContents } from '#vault/sets/verify-set.ts';

/** The participant is listed first, and the app is captured first. */
const validator = (source: string): string => `  - name: validator
    protocol: splice
    identities: { keptElsewhere: in the safe }
    components: { participant: { ${source}: ledger }, validator-app: { ${source}: ledger } }
`;

async function startValidator(source = 'rds'): Promise<DeployedNetwork> {
  const network = await deployToFakeRds(validator(source));
  network.shiftClock(-3_600_000);
  (source === 'rds' ? network.rds.addInstance : network.rds.addCluster)('ledger');
  expect(await network.backUp('validator')).toMatchObject({ verdict: 'proven' });
  network.shiftClock(3_600_000);
  return network;
}

async function readFirstSet({ vault }: DeployedNetwork) {
  const manifest = await readManifest(vault, 'validator', 1);
  if (manifest === undefined) throw new Error('the run has sealed a backup');
  return manifest;
}

const countCalls = ({ rds }: DeployedNetwork, prefix: RegExp): number =>
  rds.log.filter(({ action }) => prefix.test(action)).length;

describe('a validator with both databases on one server in RDS', () => {
  test.each([
    ['rds', 'plan.json', ['--set', 'latest', '--out', 'plan.json']],
    ['rdsCluster', 'plan.json', ['--set', 'latest', '--out', 'plan.json']],
    ['rds', 'plan.json', ['--at', 'latest', '--out', 'plan.json']],
    ['rds', 'lost/validator-1.json', ['--lost', 'validator', '--to', '2100-01-01', '--out', 'lost']],
    ['rds', 'lost/validator-1-log.json', ['--lost', 'validator', '--out', 'lost']],
    ['rdsCluster', 'lost/validator-1-log.json', ['--lost', 'validator', '--at', 'latest', '--out', 'lost']],
  ])(
    'two databases that shared one RDS server (%s) are restored to one new server (%s, %j)',
    async (source, file, choice) => {
      await using network = await startValidator(source);
      expect(countCalls(network, /^CreateDB(Cluster)?Snapshot$/)).toBe(1);
      expect(await network.cli('verify', '--deep')).toMatchObject({ exit: 0 });
      expect(await network.cli('restore', 'plan', ...choice)).toMatchObject({ exit: 0 });
      const { copies } = (await network.cli('restore', 'apply', file, '--fenced', '--json')).json();
      expect(countCalls(network, /^RestoreDB/)).toBe(1);
      const [first] = copies as { readonly identifier: string }[];
      expect(copies).toMatchObject([
        { component: 'participant', old: 'ledger' },
        { component: 'validator-app', identifier: first?.identifier },
      ]);
    },
  );

  test('a server with two databases counts once in the snapshot quota and in the cost', async () => {
    await using network = await startValidator();
    const readPlan = async () => (await network.cli('plan')).stdout;
    await network.editConfig('encryption: none', 'encryption: none\nretention: { keepLast: 9 }');
    const shared = await readPlan();
    expect(shared).toContain('rds:CreateDBSnapshot of ledger, once for all databases there');
    expect(shared).toContain('at most 10 manual snapshots');
    await network.editConfig(', validator-app: { rds: ledger }', ', validator-app: { rds: apps }');
    const apart = await readPlan();
    expect(apart).toContain('at most 20 manual snapshots');
    const readGibibytes = (text: string) => Number(/RDS snapshots.*?([\d,.]+) GiB/.exec(text)?.[1]);
    expect(readGibibytes(shared)).toBeLessThan(readGibibytes(apart));
  });

  test('retention deletes the snapshot of an expired backup, and keeps that of the newest', async () => {
    await using network = await startValidator();
    await network.backUp('validator');
    const { vault, rds, keys, now, folder } = network;
    const [expiring, newest] = rds.state.snapshots.keys();
    const retained = await retainNode(
      { node: (await readFirstSet(network)).value.node },
      {
        vault,
        network: 'acme',
        janitor: createFolderJanitor(join(folder, 'vault')),
        signer: keys.signer,
        clock: { now },
        snapshots: createSnapshotJanitor(rds.client(), 'acme'),
        stack: rds.state,
        policy: { keep: { keepLast: 1 }, timeZone: 'UTC' },
        lookupProtocol: getProtocol,
      },
    );
    expect(retained).toMatchObject({ expired: ['validator/1'], snapshots: [expiring], damaged: [] });
    expect([...rds.state.snapshots.keys()]).toEqual([newest]);
    expect(await network.cli('verify', '--all')).toMatchObject({ exit: 0 });
  });

  test('an RDS snapshot that holds two databases is copied off-site once, and the copy serves both', async () => {
    await using network = await startValidator();
    const { vault, rds, now } = network;
    const there = createFakeRds({ now, ...SECOND_LOCATION });
    there.state.elsewhere.push(rds.state);
    there.state.course = () => holdStatus('available', 100);
    const key = `arn:aws:kms:${SECOND_LOCATION.region}:${SECOND_LOCATION.account}:alias/second`;
    const copier = createRdsCopier({
      here: rds.client(),
      there: there.client(),
      key,
      shareWith: SECOND_LOCATION.account,
    });
    const second = new MemoryVault();
    await copyMissingVaultObjects(vault, second);
    const ports = { vault, second, copier, clock: { now }, journal: { note: () => {}, failure: () => {} } };
    const lacking = await listUncopiedSnapshots(vault, second, 100);
    expect(await copySnapshots(lacking, ports)).toMatchObject({ going: 1, faults: [] });
    expect(await copySnapshots(lacking, ports)).toMatchObject({ copied: 1, faults: [] });
    expect(await listUncopiedSnapshots(vault, second, 100)).toEqual([]);
    const [copy] = there.state.snapshots.values();
    const { snapshots, uncopied } = await findSnapshotsRestorableInLocation(
      second,
      await readFirstSet(network),
      SECOND_LOCATION,
    );
    const snapshot = { id: copy?.shape.DBSnapshotIdentifier, tags: snapshots[1]?.snapshot.tags };
    expect({ snapshots, uncopied }).toMatchObject({ snapshots: [{ snapshot }, { snapshot }], uncopied: [] });
    expect(toTagRecord(copy?.shape.TagList)).toMatchObject(snapshot.tags ?? { missing: 'tags' });
  });

  test('a restore test of two databases on one RDS server restores one instance, and reads both', async () => {
    await using network = await startValidator();
    const targets = await loadDrillTargets(network.vault, 'validator', 1, DRILL_SUBNET);
    const manifest = await readFirstSet(network);
    const read = (role: string, facts: Facts): Reading | { status: 'refused'; reason: string } =>
      role in facts
        ? { status: 'known', role, identity: null, counters: [] }
        : { status: 'refused', reason: 'another' };
    const protocol = { ...getProtocol('splice'), positions: { queries: [], read } };
    const databases = { postgres: {}, app: { 'validator-app': [] }, ledger: { participant: [] } };
    const readings = targets.map((target) =>
      readRestoredComponents(
        { read: async () => databases },
        target,
        listSnapshotComponents(manifest, target),
        protocol,
      ),
    );
    expect(await Promise.all(readings)).toMatchObject([
      [
        { component: 'participant', database: 'ledger' },
        { component: 'validator-app', database: 'app' },
      ],
    ]);
  });

  test('a backup fails verification if its RDS snapshot is of another database', async () => {
    await using network = await startValidator();
    const { vault } = network;
    const get: Vault['get'] = async (key) => {
      const bytes = await vault.get(key);
      if (bytes === undefined || !key.endsWith('/participant.start.json')) return bytes;
      const receipt = StartReceipt.parse(JSON.parse(Buffer.from(bytes).toString()));
      return toCanonicalBytes({ ...receipt, source: { kind: 'rds', at: 'rds:instance:other' } });
    };
    const { findings } = await verifyBackupContents({ ...vault, get }, await readFirstSet(network), getProtocol);
    expect(findings).toContainEqual(
      expect.objectContaining({ code: 'ORDER_VIOLATED', text: expect.stringContaining('is not that of its source') }),
    );
  });
});
