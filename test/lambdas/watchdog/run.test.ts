import { describe, expect, jest, test } from '@jest/globals';
import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { ComponentName, NetworkName, NodeName, Sha256, toInstant } from '#core/names.ts';
import type { Gauges, Journal } from '#core/ports.ts';
import { KEY_DATABASES_NOTE } from '#core/sets/key-databases.ts';
import { buildCopyNotes } from '#core/sets/ledger-copies.ts';
import { Captured } from '#core/sets/receipts.ts';
import { VOLUME_FACT } from '#core/sets/volumes.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { SNAPSHOT_CONTENT } from '#core/snapshots/snapshots.ts';
import type { StoredObject } from '#core/vault.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { WatchdogPorts } from '#lambdas/watchdog/ports.ts';
import { run } from '#lambdas/watchdog/run.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { updateMaintenance } from '#vault/records/maintenance.ts';
import { addAdoptionMark, readAdoptionMarks } from '#vault/sets/adoptions.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';
import {
  buildToyRun,
  createToySteps,
  generateKeys,
  runToyBackup,
  toyProtocol,
  WITH_IDENTITIES,
} from '../../support/sets/toy-sets.ts';

const network = NetworkName.parse('toy-net');
const keys = generateKeys();
const watched = (node: string) =>
  WatchedNode.parse({ node, everySeconds: 14_400, timeZone: 'UTC', components: ['app', 'ledger'], credentials: [] });

/** Counts the calls for each node, and refuses those of some. */
class WatchedVault extends MemoryVault {
  readonly calls = new Map<string, number>();
  refused = 'nobody';
  atOnce = 0;
  mostAtOnce = 0;
  pause = 0;

  async #call<T>(key: string, act: () => T): Promise<Awaited<T>> {
    const node = /(?:sets|leases|drills)\/([^/]+)/.exec(key)?.[1] ?? '';
    this.calls.set(node, (this.calls.get(node) ?? 0) + 1);
    this.mostAtOnce = Math.max(this.mostAtOnce, ++this.atOnce);
    if (this.pause > 0) await new Promise((resolve) => setTimeout(resolve, this.pause));
    this.atOnce -= 1;
    if (node === this.refused) throw new VaultUnavailable(`${node} is away`, 'Wait.');
    return await act();
  }

  override get(key: string, limit?: number): Promise<Uint8Array | undefined> {
    return this.#call(key, () => super.get(key, limit));
  }

  override async *list(prefix: string, startAfter?: string): AsyncIterable<StoredObject> {
    yield* await this.#call(prefix, () => super.list(prefix, startAfter));
  }
}

/** What was set, by gauge and what it is of. */
function recorded() {
  const values = new Map<string, number>();
  const gauges: Gauges = {
    set: (name, value, of) => void values.set(`${name} ${Object.values(of).slice(1).join(' ')}`.trim(), value),
  };
  const log: string[] = [];
  const journal: Journal = {
    note: (what, about) => void log.push(`${what} ${JSON.stringify(about)}`),
    failure: (what, about, error) => void log.push(`${what} ${JSON.stringify(about)} ${String(error)}`),
  };
  return { values, log, gauges, journal };
}

function fixture(vault: WatchedVault) {
  const { values, log, gauges, journal } = recorded();
  const ports: WatchdogPorts = {
    vault,
    gauges,
    journal,
    keys: [],
    vaultKeys: [],
    clock: { now: () => new Date('2026-11-01T08:10:00Z') },
    lookupProtocol: () => toyProtocol,
    publicKeyPem: async () => keys.publicKey,
    findKeyProblem: async () => undefined,
    inspectKey: async () => ({}),
    listRetainedSets: async () => ({ all: [], byKey: new Map() }),
    secretState: async () => ({ current: 'one' }),
    fetchSnapshotInventory: async () => ({ available: new Set<string>(), keys: new Set<string>() }),
    fetchSnapshotQuotas: async () => ({ instance: { used: 12, max: 100 }, cluster: { used: 0, max: 100 } }),
  };
  const turn = (nodes: readonly string[], changes: Partial<WatchdogPorts> = {}) =>
    run({ network, snapshots: true, ofNetwork: true, nodes: nodes.map(watched), keys: [] }, { ...ports, ...changes });
  return { values, log, ports, turn };
}

const seal = (vault: WatchedVault, node: string, slot: string, minutes = 1) =>
  runToyBackup({ vault, keys, now: () => new Date(Date.parse(slot) + minutes * 60_000) }, slot, {
    node: NodeName.parse(node),
  });
const SLOT = '2026-11-01T08:00:00Z';

describe('one watchdog run', () => {
  test('twenty nodes in RDS take at most eight listings each', async () => {
    const vault = new WatchedVault();
    const nodes = Array.from({ length: 20 }, (_, n) => `toy-${n}`);
    for (const node of nodes) await seal(vault, node, SLOT);
    const list = jest.spyOn(vault, 'list');

    expect(await fixture(vault).turn(nodes)).toEqual({ watched: 20, unreadable: 0 });
    expect(list.mock.calls.length).toBeLessThanOrEqual(160);
  });

  test.each([
    ['only the first listing lacks is no damage', 1, 0],
    ['is really gone is damage', Infinity, 1],
  ])('a file that %s', async (_, staleListings, damages) => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', SLOT);
    const [key = '', bytes = new Uint8Array()] = [...vault.objects].find(([each]) => each.endsWith('app.bin')) ?? [];
    const list = vault.list.bind(vault);
    let listings = 0;
    vault.objects.delete(key);
    jest.spyOn(vault, 'list').mockImplementation((prefix, after) => {
      if (prefix.includes('/runs/') && ++listings > staleListings) vault.objects.set(key, bytes);
      return list(prefix, after);
    });

    const { values, turn } = fixture(vault);
    await turn(['toy-1']);
    expect(values.get('Damages toy-1')).toBe(damages);
  });

  test('monitoring on AWS measures possible data loss as the time since the last backup started', async () => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', SLOT);
    const { values, turn } = fixture(vault);
    expect(await turn(['toy-1'])).toEqual({ watched: 1, unreadable: 0 });
    expect(Object.fromEntries(values)).toEqual({
      'RpoAge toy-1 app': 540,
      'RpoAge toy-1 ledger': 540,
      'ScheduleSilence toy-1': 0,
      'RunningFor toy-1': 0,
      'FailedRuns toy-1': 0,
      'Rollbacks toy-1': 0,
      'OrderViolations toy-1': 0,
      'Unproven toy-1': 0,
      'Damages toy-1': 0,
      FailedChecks: 0,
      KeysUnconfirmed: 0,
      Disagreements: 0,
      KeysEndangered: 0,
      SnapshotQuotaUsed: 12,
      NodesWatched: 1,
      NodesUnreadable: 0,
    });
  });

  test.each([
    ['Europe/Zurich', '2026-03-29T02:00:00Z'],
    ['Europe/Zurich', '2026-10-25T03:00:00Z'],
    ['America/New_York', '2026-03-08T08:00:00Z'],
    ['America/New_York', '2026-11-01T09:00:00Z'],
  ])('missed-backup monitoring handles daylight saving changes (%s, backup due at %s)', async (timeZone, slot) => {
    const node = WatchedNode.parse({ ...watched('toy-1'), timeZone });
    const input = { network, snapshots: false, ofNetwork: true, nodes: [node], keys: [] };
    // Half an hour before the next one.
    const now = () => new Date(Date.parse(slot) + 12_600_000);
    const silence = async (vault: WatchedVault) => {
      const { values, ports } = fixture(vault);
      await run(input, { ...ports, clock: { now } });
      return values.get('ScheduleSilence toy-1');
    };
    const begun = new WatchedVault();
    await seal(begun, 'toy-1', slot);
    expect([await silence(begun), await silence(new WatchedVault())]).toEqual([0, 12_600]);
  });

  describe('a node that its machine backs up', () => {
    const measure = async (vault: WatchedVault, time: string, more: object = {}) => {
      const nodes = [WatchedNode.parse({ ...watched('toy-1'), hasMachine: true, ...more })];
      const { values, log, ports } = fixture(vault);
      const clock = { now: () => new Date(time) };
      await run({ network, snapshots: false, ofNetwork: true, nodes, keys: [] }, { ...ports, clock });
      return { silence: values.get('ScheduleSilence toy-1'), log: log.join('\n'), values };
    };

    test('is due by elapsed time when the clocks change, as `serve` counts', async () => {
      const vault = new WatchedVault();
      // Midnight. EventBridge would start the next run at 02:00 UTC, and `serve` does at 03:00.
      await seal(vault, 'toy-1', '2026-03-28T23:00:00Z');
      const at = async (time: string) =>
        (await measure(vault, `2026-03-29T${time}Z`, { timeZone: 'Europe/Zurich' })).silence;
      expect([await at('02:30'), await at('03:30')]).toEqual([0, 1800]);
    });

    test('misses no run while its last one goes on', async () => {
      const vault = new WatchedVault();
      await createToySteps({ vault, keys, now: () => new Date('2026-11-01T12:19Z') }, buildToyRun(SLOT)).claim();
      expect((await measure(vault, '2026-11-01T12:20Z')).silence).toBe(0);
    });

    const isExcused = async (vault: WatchedVault, time: string) =>
      (await measure(vault, `2026-11-${time}Z`)).values.has('MachineChecks toy-1');

    test('need not report before its first run, until the loss limit after it was added', async () => {
      const vault = new WatchedVault();
      vault.modifiedAt.setTime(Date.parse('2026-11-01T08:05Z'));

      const waiting = await measure(vault, '2026-11-01T14:00Z');
      expect(waiting.values.get('MachineChecks toy-1')).toBe(1);
      expect(waiting.values.has('RpoAge toy-1 app')).toBe(false);

      const late = await measure(vault, '2026-11-01T14:10Z');
      expect(late.values.has('MachineChecks toy-1')).toBe(false);
      expect(late.values.get('RpoAge toy-1 app')).toBeGreaterThan(6 * 3600);
    });

    test('must report once it has run, except during maintenance, which cannot be renewed for ever', async () => {
      const vault = new WatchedVault();
      await seal(vault, 'toy-1', SLOT);
      expect(await isExcused(vault, '01T08:30')).toBe(false);

      const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
      const announce = (from: string, until: string) => {
        const start = new Date(`2026-11-${from}Z`);
        const end = new Date(`2026-11-${until}Z`);
        return updateMaintenance({ vault, clock: { now: () => start }, network, trust, signer: keys.signer }, () => [
          { node: NodeName.parse('toy-1'), reason: 'disks', by: 'ann', from: toInstant(start), until: toInstant(end) },
        ]);
      };
      await announce('01T09:00', '01T11:00');
      expect([await isExcused(vault, '01T10:00'), await isExcused(vault, '01T12:00')]).toEqual([true, false]);

      await announce('02T12:00', '02T16:00');
      expect([await isExcused(vault, '02T13:00'), await isExcused(vault, '02T14:30')]).toEqual([true, false]);
    });

    test('has its missing identities counted', async () => {
      const vault = new WatchedVault();
      await runToyBackup({ vault, keys, now: () => new Date(SLOT) }, SLOT, WITH_IDENTITIES);
      const components = ['app', 'ledger', 'identities'];
      const { values } = await measure(vault, '2026-11-01T08:30Z', { components });
      expect(values.get('IdentitiesMissing toy-1')).toBe(1);
    });

    test('has no schedule in the stack to check', async () => {
      const vault = new WatchedVault();
      await seal(vault, 'toy-1', SLOT);
      const { silence, log } = await measure(vault, '2026-11-01T12:20Z');
      expect(silence).toBe(1200);
      expect(log).toContain('`serve` runs on the node’s machine');
    });
  });

  test('the monitoring Lambda still checks the other nodes if one cannot be read', async () => {
    const vault = new WatchedVault();
    for (const node of ['toy-1', 'toy-2', 'toy-3']) await seal(vault, node, SLOT);
    vault.refused = 'toy-2';
    const { values, log, turn } = fixture(vault);
    expect(await turn(['toy-1', 'toy-2', 'toy-3'])).toEqual({ watched: 2, unreadable: 1 });
    // The others may read from toy-2, and were not compared with it.
    expect(values.get('FailedChecks')).toBe(3);
    expect([...values.keys()].filter((key) => key.includes('toy-2'))).toEqual([]);
    expect([values.get('RpoAge toy-1 app'), values.get('RpoAge toy-3 ledger')]).toEqual([540, 540]);
    expect(log.join('\n')).toContain(
      'not measured {"measure":"RpoAge","node":"toy-2"} VaultUnavailable: toy-2 is away',
    );
  });

  test('an unexpected error fails the monitoring Lambda only after everything else was measured', async () => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', SLOT);
    const { values, turn } = fixture(vault);
    const bug = new TypeError('a bug');
    await expect(turn(['toy-1'], { findKeyProblem: () => Promise.reject(bug), keys: ['key'] })).rejects.toBe(bug);
    expect(values.get('NodesWatched')).toBe(1);
    expect(values.has('KeysEndangered')).toBe(false);
  });

  test('the monitoring Lambda does not trust a backup signed with another key than the one in KMS', async () => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', SLOT);
    const { values, turn } = fixture(vault);
    await turn(['toy-1'], { publicKeyPem: async () => generateKeys().publicKey });
    expect(values.has('RpoAge toy-1 app')).toBe(false);
    expect(values.get('Damages toy-1')).toBe(1);
  });

  test('the monitoring Lambda falls back to an older backup if the newest does not verify', async () => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', '2026-11-01T04:00:00Z');
    await seal(vault, 'toy-1', SLOT);
    vault.objects.delete(`sets/toy-1/runs/${SLOT}/1/app.bin`);
    const { values, turn } = fixture(vault);
    await turn(['toy-1']);
    expect(values.get('RpoAge toy-1 app')).toBe(540 + 14_400);
  });

  test('the monitoring Lambda treats a backup as running until its lock expires', async () => {
    const vault = new WatchedVault();
    const at = (time: string) => ({ vault, keys, now: () => new Date(time) });
    await createToySteps(at('2026-11-01T08:01:00Z'), buildToyRun(SLOT)).claim();
    const { values, turn } = fixture(vault);
    await turn(['toy-1']);
    expect(values.get('RunningFor toy-1')).toBe(600);
    await turn(['toy-1'], { clock: { now: () => new Date('2026-11-01T08:16:01Z') } });
    expect(values.get('RunningFor toy-1')).toBe(0);
  });

  test('the monitoring Lambda logs “restorable: unknown” for a volume snapshot, and counts no failed check', async () => {
    const vault = new WatchedVault();
    const steps = createToySteps({ vault, keys, now: () => new Date('2026-11-01T08:01:00Z') }, buildToyRun(SLOT));
    const { finish } = steps.ports.captures;
    const notes = { [VOLUME_FACT]: 'toys/data' };
    Object.assign(steps.ports.captures, { finish: async (handle: string) => ({ ...(await finish(handle)), notes }) });
    await steps.claim();
    await steps.capture();
    await steps.seal();
    const { values, log, turn } = fixture(vault);
    await turn(['toy-1']);
    expect(log.join('\n')).toContain('"restorable":"unknown"');
    expect(['FailedChecks', 'Unproven toy-1', 'RpoAge toy-1 app'].map((name) => values.get(name))).toEqual([0, 0, 540]);
  });

  test.each([
    [[], 1],
    [['chain'], 0],
  ])('a chain that only its node has, with acceptLoss %j, counts as %i failed checks', async (accepted, count) => {
    const node = createNotedNode();
    await node.backUp(buildCopyNotes([{ part: 'chain', state: 'missing', text: 'it has no peer' }], accepted));
    const { values, turn } = fixture(new WatchedVault());
    await turn(['toy-1'], {
      vault: node.vault,
      clock: node.clock,
      publicKeyPem: () => node.signer.publicKeyPem(),
      lookupProtocol: () => ({ ...toyProtocol, outside: { chain: { remedy: 'Add a peer.', mayLag: true } } }),
    });
    expect(values.get('FailedChecks')).toBe(count);
  });

  test.each([
    ['its own group', ['toy-1', 'sync']],
    ['another group', ['toy-1']],
  ])('a node that a source in %s would refuse has no restore point', async (_, names) => {
    const vault = new WatchedVault();
    const sequencer = { kind: 'database', holds: 'the members', required: false } as const;
    const refusal = { text: 'it is disabled', remedy: 'Onboard a new node.' };
    const protocol: Protocol = {
      ...toyProtocol,
      roles: { ...toyProtocol.roles, sequencer },
      laws: [],
      refusals: { role: 'sequencer', find: (_backup, sources) => (sources.length > 0 ? refusal : undefined) },
    };
    const components = ['app', 'ledger', 'sequencer'].map((role) => ({ component: ComponentName.parse(role), role }));
    const toy = { vault, keys, protocol, now: () => new Date(SLOT) };
    await runToyBackup(toy, SLOT);
    await runToyBackup(toy, SLOT, { node: NodeName.parse('sync'), components });

    const { values, log, ports } = fixture(vault);
    const sources = [{ node: NodeName.parse('sync'), roles: ['sequencer'], isRetired: false }];
    const input = { network, snapshots: false, ofNetwork: false, nodes: names.map(watched), sources, keys: [] };
    await run(input, { ...ports, lookupProtocol: () => protocol });

    expect(values.get('RpoAge toy-1 app')).toBe(365 * 86_400);
    expect(log).toContainEqual(expect.stringMatching(/RPO_EXCEEDED.*it is disabled.*Onboard a new node/));
    expect(values.has('RpoAge sync app')).toBe(names.includes('sync'));
  });

  test('a database with keys that a dump has seen is counted, unless it is ignored', async () => {
    const vault = new WatchedVault();
    const components = ['app', 'ledger', 'participant'];
    const participant = { kind: 'database', holds: 'keys', required: false } as const;
    const protocol = { ...toyProtocol, roles: { ...toyProtocol.roles, participant } };
    const request = buildToyRun(SLOT, {
      components: components.map((role) => ({ component: ComponentName.parse(role), role })),
    });
    const steps = createToySteps({ vault, keys, protocol, now: () => new Date(SLOT) }, request);
    const { finish } = steps.ports.captures;
    const notes = { [KEY_DATABASES_NOTE]: 'signing_store' };
    Object.assign(steps.ports.captures, { finish: async (handle: string) => ({ ...(await finish(handle)), notes }) });
    await steps.claim();
    await steps.capture();
    await steps.seal();

    const count = async (ignoredDatabases: string[]) => {
      const { values, ports } = fixture(vault);
      const nodes = [WatchedNode.parse({ ...watched('toy-1'), components, ignoredDatabases })];
      const input = { network, snapshots: false, ofNetwork: true, nodes, keys: [] };
      await run(input, { ...ports, lookupProtocol: () => protocol });
      return values.get('IdentitiesMissing toy-1');
    };
    expect([await count([]), await count(['signing_store'])]).toEqual([1, 0]);
  });

  test('the monitoring Lambda reports a backup as damaged unless RDS lists its snapshots as available', async () => {
    const vault = new WatchedVault();
    const now = () => new Date('2026-11-01T08:01:00Z');
    const steps = createToySteps({ vault, keys, now }, buildToyRun(SLOT));
    const { finish } = steps.ports.captures;
    const asSnapshot = async (handle: string) => {
      const captured = await finish(handle);
      const artifacts = captured.artifacts.map((each) => {
        const key = each.key.replace(/\.bin$/, '.snapshot.json');
        vault.objects.set(key, vault.objects.get(each.key) ?? Buffer.of());
        return { ...each, key, content: SNAPSHOT_CONTENT };
      });
      return Captured.parse({ ...captured, artifacts });
    };
    Object.assign(steps.ports.captures, { finish: asSnapshot });
    await steps.claim();
    await steps.capture();
    await steps.seal();
    const { values, log, turn } = fixture(vault);
    await turn(['toy-1']);
    expect(values.get('Damages toy-1')).toBe(2);
    expect(log.join('\n')).toContain('SNAPSHOT_MISSING');
    const ids = buildToyRun(SLOT).components.map(({ component }) =>
      buildSnapshotId({ ...buildToyRun(SLOT), component, fence: 1 as never }, sha256),
    );
    await turn(['toy-1'], {
      fetchSnapshotInventory: async () => ({ available: new Set(ids), keys: new Set<string>() }),
    });
    expect([values.get('Damages toy-1'), values.get('RpoAge toy-1 app')]).toEqual([0, 540]);

    // Without a listing, the rest is still measured, and no value ends the alarm about a lost snapshot.
    values.clear();
    const result = await turn(['toy-1'], {
      fetchSnapshotInventory: () => Promise.reject(new SnapshotsUnavailable('Throttling', 'Wait.')),
      keys: ['signing'],
      findKeyProblem: async () => 'Disabled',
    });
    expect(result).toEqual({ watched: 1, unreadable: 0 });
    expect(Object.fromEntries(values)).toMatchObject({ 'RpoAge toy-1 app': 540, KeysEndangered: 1, FailedChecks: 1 });
    expect(values.has('Damages toy-1')).toBe(false);
  });

  test.each([
    [100, 12],
    [300, 71],
  ])('with a `snapshotQuota` of %s in an account with 100, the quota’s metric is %s', async (instance, percent) => {
    const { values, log, ports } = fixture(new WatchedVault());
    await run({ network, snapshots: true, snapshotQuotas: { instance }, ofNetwork: true, nodes: [], keys: [] }, ports);

    expect(values.get('SnapshotQuotaUsed')).toBe(percent);
    expect(log.some((line) => line.includes('the account’s quota is 100'))).toBe(instance > 100);
  });

  test('monitoring on AWS reports if Secrets Manager still lacks a backup’s node keys after 15 minutes', async () => {
    const vault = new WatchedVault();
    const now = () => new Date('2026-11-01T08:01:00Z');
    const steps = createToySteps({ vault, keys, now }, buildToyRun(SLOT));
    const { finish } = steps.ports.captures;
    const noted = async (handle: string) =>
      Captured.parse({ ...(await finish(handle)), notes: { 'secret.versionId': 'two' } });
    Object.assign(steps.ports.captures, { finish: noted });
    await steps.claim();
    await steps.capture();
    await steps.seal();
    const { values, ports } = fixture(vault);
    const nodes = [WatchedNode.parse({ ...watched('toy-1'), identities: 'arn:secret' })];
    const at = (time: string, current: string) =>
      run(
        { network, snapshots: false, ofNetwork: true, nodes, keys: [] },
        { ...ports, clock: { now: () => new Date(time) }, secretState: async () => ({ current }) },
      ).then(() => values.get('IdentityFaults toy-1'));
    expect(await at('2026-11-01T08:10:00Z', 'one')).toBe(0);
    expect(await at('2026-11-01T08:20:00Z', 'one')).toBe(1);
    expect(await at('2026-11-01T08:20:00Z', 'two')).toBe(0);
  });

  test('the monitoring Lambda reports the age and result of the newest signed restore test', async () => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', SLOT);
    const drill = {
      format: 'ledgerhold/drill/1',
      network,
      node: NodeName.parse('toy-1'),
      set: 'toy-1/1',
      manifest: Sha256.parse('a'.repeat(64)),
      steps: [],
      rtoMilliseconds: 1,
      outcome: 'failed',
      startedAt: '2026-11-01T07:00:00.000Z',
      endedAt: '2026-11-01T07:10:00.000Z',
    } as unknown as Parameters<typeof recordDrill>[2];
    await recordDrill(vault, keys.signer, drill);
    const { values, turn } = fixture(vault);
    await turn(['toy-1']);
    expect([values.get('DrillAge toy-1'), values.get('DrillFailed toy-1')]).toEqual([3600, 1]);
    // Neither a newer backup nor a test that could not run ends the page.
    await seal(vault, 'toy-1', '2026-11-01T08:05:00Z');
    for (const [outcome, failed] of [
      ['unknown', 1],
      ['passed', 0],
      ['unknown', 0],
    ] as const) {
      await recordDrill(vault, keys.signer, { ...drill, outcome });
      await turn(['toy-1']);
      expect([outcome, values.get('DrillFailed toy-1')]).toEqual([outcome, failed]);
    }
    await recordDrill(vault, generateKeys().signer, drill);
    values.clear();
    await turn(['toy-1']);
    expect(values.has('DrillAge toy-1')).toBe(false);
  });

  test('a new node’s age gets no value until its first backup is overdue', async () => {
    const vault = new WatchedVault();
    const { values, turn } = fixture(vault);
    const measure = async (time: string, deployedAt: string) => {
      values.clear();
      const clock = { now: () => new Date(`2026-11-01T${time}Z`) };
      await turn(['toy-1'], { clock, readDeploymentTime: async () => new Date(deployedAt) });
      return values.get('RpoAge toy-1 app');
    };
    expect([await measure('08:10', SLOT), await measure('14:01', SLOT)]).toEqual([undefined, 365 * 86_400]);
    // A node that joins an old stack counts from its first run.
    await createToySteps({ vault, keys, now: () => new Date(SLOT) }, buildToyRun(SLOT)).claim();
    expect([await measure('08:30', '2020'), await measure('14:01', '2020')]).toEqual([undefined, 365 * 86_400]);
  });

  test('a run that was due before the deployment is not missed, but the next one is', async () => {
    const { values, turn } = fixture(new WatchedVault());
    const measure = async (time: string) => {
      const clock = { now: () => new Date(`2026-11-01T${time}Z`) };
      await turn(['toy-1'], { clock, readDeploymentTime: async () => new Date('2026-11-01T10:50Z') });
      return values.get('ScheduleSilence toy-1');
    };
    expect([await measure('11:30'), await measure('12:20')]).toEqual([0, 1200]);
  });

  test('during maintenance, the age and the silence of the schedule get no value', async () => {
    const vault = new WatchedVault();
    await seal(vault, 'toy-1', '2026-11-01T00:00:00Z');
    const { values, log, ports, turn } = fixture(vault);
    const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
    const at = (time: string) => new Date(`2026-11-01T${time}Z`);
    const times = { from: toInstant(at('03:00')), until: toInstant(at('09:00')) };
    await updateMaintenance({ ...ports, network, trust, signer: keys.signer }, () => [
      { node: NodeName.parse('toy-1'), reason: 'new disks', by: 'ann', ...times },
    ]);
    const measure = async (time: string) => {
      await turn(['toy-1'], { clock: { now: () => at(time) } });
      return ['RpoAge toy-1 app', 'ScheduleSilence toy-1', 'Damages toy-1'].map((name) => values.get(name));
    };
    expect(await measure('08:30')).toEqual([undefined, undefined, 0]);
    expect(log.join('\n')).toContain('new disks');
    expect(await measure('09:30')).toEqual([9.5 * 3600 - 60, 5400, 0]);
  });

  test('after a take-over, a node without a restore test has a day for its first one', async () => {
    const vault = new WatchedVault();
    await addAdoptionMark(vault, 'toy-1', { part: 'app', state: 'lost', asOf: 1 }, 'tester');
    const since = Number((await readAdoptionMarks(vault, 'toy-1')).get('app')?.at);
    const input = { network, snapshots: false, ofNetwork: false, nodes: [watched('toy-1')], keys: [] };
    const measureAfter = async (hours: number) => {
      const { values, ports } = fixture(vault);
      const clock = { now: () => new Date(since + hours * 3_600_000) };
      await run({ ...input, earlierKeys: ['a'.repeat(64)] }, { ...ports, clock });
      return values.get('DrillAge toy-1');
    };
    expect([await measureAfter(1), await measureAfter(25)]).toEqual([3600, undefined]);
  });

  test('the monitoring Lambda makes the same few calls however many backups exist', async () => {
    const vault = new WatchedVault();
    const many = Array.from({ length: 15 }, (_, n) => `toy-${n + 1}`);
    for (const node of many) await seal(vault, node, SLOT);
    const { turn } = fixture(vault);
    vault.calls.clear();
    vault.pause = 1;
    await turn(many);
    // 10 nodes, each one call after the other, and the 16 that are read as their possible sources.
    expect(vault.mostAtOnce).toBeLessThanOrEqual(10 + 16);
    const first = vault.calls.get('toy-1') ?? 0;
    for (let n = 1; n <= 20; n += 1) {
      await seal(vault, 'toy-1', `2026-10-${String(n + 10)}T00:00:00Z`);
    }
    await seal(vault, 'toy-1', '2026-11-01T08:05:00Z');
    vault.calls.clear();
    vault.pause = 0;
    await turn(['toy-1']);
    // One more than for a first set: the manifest before it.
    expect(vault.calls.get('toy-1')).toBe(first + 1);
    // Manifest, the one before, signature, tombstone, two halves for each of two components; five listings; lease, drill.
    expect(first).toBeLessThanOrEqual(16);
  });
});
