import { describe, expect, test } from '@jest/globals';
import { NetworkName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { type ManagedVolumeSnapshot, VOLUME_FACT } from '#core/sets/volumes.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { takeInventory } from '#vault/sets/inventory.ts';
import { placeUserHold } from '#vault/sets/user-holds.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import {
  buildToyRun,
  createToyCaptures,
  createToySteps,
  generateKeys,
  healthy,
  toyProtocol,
} from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const at = (day: number) => new Date(Date.UTC(2026, 10, day));
const clock = { now: () => at(9) };

/** A vault whose sets have the ledger's database in a snapshot of a volume, and the cluster with these snapshots. */
function fixture() {
  const vault = new MemoryVault();
  const cluster = new Map<string, ManagedVolumeSnapshot>();
  /** That the config names. */
  const places = ['toys'];
  const take = (order: CaptureOrder): string => {
    const id = `toys/ledgerhold-toy-1-${cluster.size}-${order.fence}`;
    cluster.set(id, { kind: 'volume', id, isReady: true, slot: order.slot, fence: order.fence });
    return id;
  };
  const capture = async (day: number, hasEnd = true, isDumped = false) => {
    const steps = createToySteps({ vault, keys, now: () => at(day) }, buildToyRun(`slot-${day}`, { reason: 'manual' }));
    const toys = createToyCaptures(vault, healthy, () => at(day));
    const finish = async (handle: string) => {
      const order = JSON.parse(handle) as CaptureOrder;
      const captured = await toys.finish(handle);
      return order.component === 'app' || isDumped ? captured : { ...captured, notes: { [VOLUME_FACT]: take(order) } };
    };
    Object.assign(steps.ports.captures, { finish });
    await steps.claim();
    await steps.capture();
    if (hasEnd) await steps.seal();
  };
  const volumes = {
    list: async () => ({ snapshots: [...cluster.values()], places: new Set(places) }),
    remove: async ({ id }: ManagedVolumeSnapshot) => {
      cluster.delete(id);
      return undefined;
    },
  };
  const plan = async (keepLast: number, lists = true, more = {}) =>
    planRetention({
      vault,
      node: 'toy-1',
      keep: { keepLast },
      timeZone: 'UTC',
      network: 'toy-net',
      now: clock.now(),
      publicKeys: [keys.publicKey],
      ...(lists && { volumes: await volumes.list() }),
      ...more,
    });
  const slots = () => [...cluster.values()].map(({ slot }) => slot);
  return {
    vault,
    cluster,
    places,
    capture,
    plan,
    slots,
    ports: { vault, janitor: vault, signer: keys.signer, clock, volumes },
  };
}

async function withSets(...days: number[]) {
  const made = fixture();
  for (const day of days) await made.capture(day);
  return made;
}

describe('retention of backups with volume snapshots', () => {
  test('retention deletes the volume snapshots of expired backups, and no others', async () => {
    const { vault, cluster, plan, ports, slots } = await withSets(1, 2, 3);
    const [first] = cluster.keys();
    cluster.set('toys/by-hand', { kind: 'volume', id: 'toys/by-hand', isReady: true, slot: 'slot-1', fence: 1 });
    expect(await applyRetention(await plan(2), ports)).toMatchObject({ expired: ['toy-1/1'], snapshots: [first] });
    expect(slots()).toEqual(['slot-2', 'slot-3', 'slot-1']);
    const proof = await verifyVault({
      vault,
      publicKeys: [keys.publicKey],
      lookupProtocol: () => toyProtocol,
      depth: 'bytes',
    });
    expect(proof.sets.map(({ expired }) => expired)).toEqual([true, false, false]);
  });

  test('an interrupted deletion of volume snapshots is completed by the next retention run', async () => {
    for (const isDone of [false, true]) {
      const { vault, plan, ports, slots } = await withSets(1, 2);
      const remove = async (volume: ManagedVolumeSnapshot) => {
        if (isDone) await ports.volumes.remove(volume);
        throw new Error('killed');
      };
      const dying = { ...ports, volumes: { ...ports.volumes, remove } };
      await expect(applyRetention(await plan(1), dying)).rejects.toThrow('killed');
      expect(vault.objects.has('sets/toy-1/tombstones/00000001.json')).toBe(true);
      await applyRetention(await plan(1), ports);
      expect(slots()).toEqual(['slot-2']);
      expect((await plan(1)).unfinished).toEqual([]);
    }
  });

  test('retention retries deleting an in-use volume snapshot on its next run', async () => {
    const { plan, ports, slots } = await withSets(1, 2);
    const [first] = (await ports.volumes.list()).snapshots;
    const inUse = { ...ports, volumes: { ...ports.volumes, remove: async () => 'busy' as const } };
    expect(await applyRetention(await plan(1), inUse)).toMatchObject({ snapshots: [], busy: [first?.id] });
    expect(await applyRetention(await plan(1), ports)).toMatchObject({ snapshots: [first?.id], busy: [] });
    expect(slots()).toEqual(['slot-2']);
  });

  test('retention deletes the snapshot of a failed run after a day', async () => {
    const { capture, plan, ports, slots } = await withSets(1);
    await capture(8, false);
    await capture(2, false);
    expect((await applyRetention(await plan(5), ports)).snapshots).toHaveLength(1);
    expect(slots()).toEqual(['slot-1', 'slot-8']);
  });

  test('retention reports a backup as damaged if its volume snapshot is missing or not ready', async () => {
    const { cluster, plan } = await withSets(1, 2);
    const [, last = ''] = cluster.keys();
    const snapshot = cluster.get(last);
    if (snapshot === undefined) throw new Error('there is one');
    cluster.set(last, { ...snapshot, isReady: false });
    expect((await plan(1)).damaged).toMatchObject([{ set: { seq: 2 }, key: last }]);
    cluster.delete(last);
    const { damaged, sets } = await plan(1);
    expect(damaged).toMatchObject([{ set: { seq: 2 }, key: last }]);
    expect(sets.map(({ keep }) => keep)).toEqual([true, true]);
  });

  test('retention keeps the last dump if it cannot confirm that a newer backup’s snapshot exists', async () => {
    const { capture, plan } = fixture();
    await capture(1, true, true);
    await capture(2);
    expect((await plan(1)).sets[1]).toMatchObject({ keep: false });
    expect((await plan(1, false)).sets[1]).toMatchObject({
      keep: true,
      reasons: [{ code: 'last' }, { code: 'newest-in-order' }],
    });
  });

  test('off-site retention keeps the last dump if a newer backup’s volume snapshot is missing', async () => {
    const { vault, capture, cluster, plan, ports } = fixture();
    await capture(1, true, true);
    await capture(2);
    const second = new MemoryVault();
    for (const [key, body] of vault.objects) second.objects.set(key, body);
    await applyRetention(await plan(1), ports);
    const tombstones = [...vault.objects].filter(([key]) => key.includes('/tombstones/'));
    for (const [key, body] of tombstones) second.objects.set(key, body);
    const isKept = async () => (await plan(1, false, { vault: second, firstVault: vault })).sets[1]?.keep;
    expect(await isKept()).toBe(false);
    cluster.clear();
    const writer = { ...ports, network: NetworkName.parse('toy-net'), trust: new Map(), by: 'prune' };
    await recordResults(writer, 'toy-1', toRetentionResults(await plan(1)));
    expect(await isKept()).toBe(true);
  });

  test('retention keeps a backup whose Kubernetes cluster is no longer in the config, and says why', async () => {
    const { plan } = await withSets(1, 2);
    const { sets } = await plan(1, false);
    expect(sets[1]).toMatchObject({ keep: true, reasons: [{ code: 'place-unlisted' }] });
  });

  test('retention keeps a backup whose volume snapshots are somewhere that the config no longer lists', async () => {
    const { plan, places } = await withSets(1, 2);
    places.splice(0, 1, 'elsewhere');
    const { sets, damaged } = await plan(1);
    expect(damaged).toEqual([]);
    expect(sets[1]).toMatchObject({ keep: true, reasons: [{ id: 'toys/ledgerhold-toy-1-0-1' }] });
  });
});

describe('a backup whose snapshot was deleted', () => {
  async function withLoss() {
    const made = await withSets(1, 2);
    made.cluster.delete([...made.cluster.keys()][0] ?? '');
    const row = (await made.plan(1)).damaged[0]?.set.row;
    if (row === undefined) throw new Error('the loss is not seen');
    return { ...made, row };
  }

  test('is judged by component, and is not checked if the listing fails', async () => {
    const { vault, row } = await withLoss();
    const answers = Object.fromEntries(row.components.map(({ component, isWhole }) => [component, isWhole]));
    expect(answers).toMatchObject({ app: true });
    expect(row).toMatchObject({ exists: false, isWhole: false, defects: [{ code: 'DATA_MISSING' }] });
    const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
    const { rows } = await takeInventory({
      vault,
      node: 'toy-1',
      trust,
      now: at(9),
      listPlaces: async () => ['denied'],
    });
    const unchecked = { isWhole: { notChecked: expect.stringMatching(/still exists: denied$/) }, defects: [] };
    expect(rows).toMatchObject([unchecked, unchecked]);
  });

  test('expires on schedule once a trusted key has given it up, but not while it is on hold', async () => {
    const { plan, ports, row } = await withLoss();
    await acceptLoss({ ...ports, signer: generateKeys().signer }, row, 'first', 'a stranger');
    expect((await plan(5)).damaged).toHaveLength(1);
    await acceptLoss(ports, row, 'first', 'ann');
    expect(await plan(5)).toMatchObject({ damaged: [], sets: [{ keep: true }, { keep: false }] });
    await placeUserHold(ports, row.manifest, { reason: 'audit', by: 'ann' });
    const held = { keep: true, reasons: [{ code: 'damaged' }, { code: 'on-hold' }] };
    expect(await plan(5)).toMatchObject({ damaged: [], sets: [{}, held] });
  });

  test('raises its alarm for a week, and then as long as the policy wants it, and stays', async () => {
    const { plan, ports } = await withLoss();
    const writer = { ...ports, network: NetworkName.parse('toy-net'), trust: new Map(), by: 'prune' };
    await recordResults(writer, 'toy-1', toRetentionResults(await plan(1)));
    expect((await plan(1, true, { now: at(15) })).damaged).toHaveLength(1);
    expect((await plan(5, true, { now: at(17) })).damaged).toHaveLength(1);
    const outlived = await plan(1, true, { now: at(17) });
    expect(toRetentionResults(outlived)).toEqual([{ kind: 'task', task: 'retention' }]);
    expect((await applyRetention(outlived, ports)).expired).toEqual([]);
    expect(await plan(1)).toMatchObject({ damaged: [], outlived: [], sets: [{}, { keep: true }] });
  });
});
