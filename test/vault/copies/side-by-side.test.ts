import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { DEFAULT_CONCURRENCY } from '#io/async/map-concurrent.ts';
import { getProtocol } from '#protocols/registry.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { applyCatchUp } from '#vault/catch-up/apply.ts';
import { viewListedCopy } from '#vault/catch-up/listed-copy.ts';
import { planCatchUp } from '#vault/catch-up/plan.ts';
import { copySideBySide, OBJECTS_AT_ONCE } from '#vault/copies/copy-order.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const signal = AbortSignal.any([]);
const clock = { now: () => new Date('2026-11-01T00:00:00Z') };
const lookupProtocol = (name: string) => (name === 'toy' ? toyProtocol : getProtocol(name));
const trust = { publicKeys: [keys.publicKey], lookupProtocol };

async function catchUp(from: Vault, vault: Vault): Promise<void> {
  const copy = { vault: await viewListedCopy(from), isMember: false };
  const plan = await planCatchUp({ ...trust, vault, copy, network: 'toy-net', chains: [], signal, readsOnce: true });
  expect(plan?.remove ?? []).toEqual([]);
  if (plan) await applyCatchUp(plan, copy.vault, { vault, janitor: new MemoryVault(), clock, signal });
}

/** Its writes overtake each other. `stored.objects` has them in the order of their arrival. */
function createUnevenVault() {
  const stored = new MemoryVault();
  const writes = { begun: 0, open: 0, peak: 0 };
  const delay = async <T>(write: () => Promise<T>): Promise<T> => {
    writes.peak = Math.max(writes.peak, ++writes.open);
    for (let turns = 1 + ((writes.begun++ * 7) % 11); turns > 0; turns -= 1) await nextTurn();
    return write().finally(() => writes.open--);
  };

  const vault: Vault = {
    ...forwardVault(stored),
    putOnce: (...args) => delay(() => stored.putOnce(...args)),
    writeOnce: (...args) => delay(() => stored.writeOnce(...args)),
  };
  return { stored, writes, vault };
}

const source = new MemoryVault();
beforeAll(async () => {
  const ports = { vault: source, keys, now: clock.now };
  for (const slot of ['a', 'b', 'c', 'd']) await runToyBackup(ports, slot);
  for (const blocks of [2, 3])
    await (await createHistoryRunner({ ...ports, network: 'toy-net' }, blocks)).run(`run-${blocks}`);
});

describe.each([
  ['a copy', copyMissingVaultObjects, OBJECTS_AT_ONCE],
  ['a catch-up', catchUp, DEFAULT_CONCURRENCY],
])('%s', (_, fill, atOnce) => {
  test('reads each object once, and writes them side by side under one bound', async () => {
    const reads: string[] = [];
    const counted: Vault = Object.assign(Object.create(source), {
      read: (key: string) => {
        if (source.objects.has(key) && key !== 'format.json') reads.push(key);
        return source.read(key);
      },
    });
    const { vault, writes, stored } = createUnevenVault();

    await fill(counted, vault);
    expect(stored.objects).toEqual(source.objects);
    expect(reads).toEqual([...new Set(reads)]);
    expect(writes.peak).toBe(atOnce);
  });

  test('that is killed after any write leaves a sound vault, and is completed by the next', async () => {
    const { vault, stored } = createUnevenVault();
    await fill(source, vault);
    const arrivals = [...stored.objects];

    for (const [at, [last]] of arrivals.entries()) {
      const killed = new MemoryVault();
      for (const [key, bytes] of arrivals.slice(0, at + 1)) killed.objects.set(key, bytes);
      const { status } = await verifyVault({ ...trust, vault: killed, depth: 'bytes' });
      expect([last, status]).not.toEqual([last, 'violated']);

      await fill(source, killed);
      expect([last, ...[...killed.objects.keys()].sort()]).toEqual([last, ...[...source.objects.keys()].sort()]);
    }
  });
});

test('large files are copied one at a time, and none after a failure', async () => {
  const files = [1, 2, 3].map((n) => ({ key: `sets/toy-1/runs/${n}/1/dump`, size: 2 ** 30 }));
  const events: string[] = [];
  const prepare = async (file: object) => async () => {
    events.push('begin');
    await nextTurn();
    if (file === files[1]) throw new Error('the disk is full');
    events.push('end');
  };

  await expect(copySideBySide(files, prepare, signal)).rejects.toThrow('the disk is full');
  expect(events).toEqual(['begin', 'end', 'begin']);
});

test('a copy begins with the node that is furthest behind', async () => {
  const vault = new MemoryVault();
  await runToyBackup({ vault, keys }, 'a');
  for (const slot of ['a', 'b']) await runToyBackup({ vault, keys }, slot, { node: NodeName.parse('toy-2') });

  const second = new MemoryVault();
  await copyMissingVaultObjects(vault, second);
  expect([...second.objects.keys()].find((key) => key.startsWith('sets/'))).toContain('toy-2');
});
