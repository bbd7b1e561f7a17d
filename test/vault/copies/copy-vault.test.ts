import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { NodeName } from '#core/names.ts';
import { listFolders } from '#core/storage/vault-folders.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { StoredObject } from '#core/vault.ts';
import { CopyRefused, copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { inspectSecondVault } from '#vault/copies/inspect-copy.ts';
import { toLog } from '#vault/logs/numbered.ts';
import { VaultOutdated } from '#vault/members/compare-logs.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const day = (n: number): Date => new Date(Date.UTC(2026, 10, n));

async function vaultOf(days: number): Promise<MemoryVault> {
  const vault = new MemoryVault();
  for (let n = 1; n <= days; n += 1) await runToyBackup({ vault, keys, now: () => day(n) }, toSlot(day(n)));
  return vault;
}

async function keepLast(vault: MemoryVault, keep: { keepLast?: number }): Promise<void> {
  const question = {
    vault,
    node: 'toy-1',
    keep,
    timeZone: 'UTC',
    network: 'toy-net',
    now: day(20),
    publicKeys: [keys.publicKey],
  };
  const ports = { vault, janitor: vault, signer: keys.signer, clock: { now: () => day(20) } };
  await applyRetention(await planRetention(question), ports);
}

const proof = (vault: MemoryVault) =>
  verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' });

const artifacts = (vault: MemoryVault): string[] => [...vault.objects.keys()].filter((key) => key.endsWith('.bin'));

function flip(vault: MemoryVault, key: string): void {
  const bytes = Uint8Array.from(vault.objects.get(key) ?? []);
  bytes[0] = (bytes[0] ?? 0) ^ 1;
  vault.objects.set(key, bytes);
}

async function rejection(work: Promise<unknown>): Promise<unknown> {
  return work.then(
    () => undefined,
    (error: unknown) => error,
  );
}

describe('a copy of a vault', () => {
  test('a vault’s copy is complete after one run, and verifies like its source', async () => {
    const from = await vaultOf(3);
    const to = new MemoryVault();
    const copied: string[] = [];
    const { objects, bytes } = await copyMissingVaultObjects(from, to, { onObject: (key) => copied.push(key) });
    expect(to.objects).toEqual(from.objects);
    expect(objects).toBe(from.objects.size);
    expect(bytes).toBe([...from.objects.values()].reduce((sum, body) => sum + body.length, 0));
    expect(copied.toSorted()).toEqual([...from.objects.keys()].toSorted());
    expect((await proof(to)).status).toBe('proven');
    expect(await copyMissingVaultObjects(from, to)).toEqual({ objects: 0, bytes: 0 });
  });

  test('copying a vault again adds new files, and those missing from the destination', async () => {
    const from = await vaultOf(1);
    const to = new MemoryVault();
    await copyMissingVaultObjects(from, to);
    await runToyBackup({ vault: from, keys, now: () => day(2) }, toSlot(day(2)));
    to.objects.delete(artifacts(to)[0] ?? '');
    await copyMissingVaultObjects(from, to);
    expect(to.objects).toEqual(from.objects);
  });

  test('copying a vault skips files that no manifest lists, such as those of a running backup', async () => {
    const from = await vaultOf(1);
    const to = new MemoryVault();
    const steps = createToySteps({ vault: from, keys }, buildToyRun('under-way', { reason: 'manual' }));
    await steps.claim();
    await steps.capture();
    await copyMissingVaultObjects(from, to);
    expect([...to.objects.keys()].filter((key) => key.includes('/runs/under-way/'))).toEqual([]);
    expect((await proof(to)).status).toBe('proven');
  });

  test('the second vault also records which backups have expired', async () => {
    const from = await vaultOf(3);
    const early = new MemoryVault();
    const late = new MemoryVault();
    await copyMissingVaultObjects(from, early);
    await keepLast(from, { keepLast: 1 });
    for (const to of [early, late]) {
      await copyMissingVaultObjects(from, to);
      expect((await proof(to)).status).toBe('proven');
      expect((await proof(to)).sets.map(({ expired }) => expired)).toEqual([true, true, false]);
    }
    expect(late.objects).toEqual(from.objects);
    // Another vault’s tombstone deletes nothing that this one’s own rule keeps.
    await keepLast(early, {});
    expect(early.objects.size).toBeGreaterThan(from.objects.size);
    await keepLast(early, { keepLast: 1 });
    expect(early.objects).toEqual(from.objects);
  });

  test('copying a vault succeeds while retention deletes backups at the same time', async () => {
    const from = await vaultOf(3);
    const to = new MemoryVault();
    let objects = 0;
    class Busy extends MemoryVault {
      override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
        objects += 1;
        if (objects === 5) await keepLast(from, { keepLast: 1 });
        return super.putOnce(key, body);
      }
    }
    const busy = Object.assign(new Busy(), { objects: to.objects });
    await copyMissingVaultObjects(from, busy);
    expect((await proof(to)).status).toBe('proven');
    await copyMissingVaultObjects(from, busy);
    expect((await proof(to)).sets.map(({ expired }) => expired)).toEqual([true, true, false]);
  });

  test('an interrupted vault copy has only complete backups, and resumes from there', async () => {
    const from = await vaultOf(3);
    await keepLast(from, { keepLast: 2 });
    class Mortal extends MemoryVault {
      left = 0;
      override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
        this.left -= 1;
        if (this.left < 0) throw new Error('killed');
        return super.putOnce(key, body);
      }
    }
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 40 }), { maxLength: 4 }), async (lives) => {
        const to = new MemoryVault();
        for (const left of lives) {
          const error = await rejection(
            copyMissingVaultObjects(from, Object.assign(new Mortal(), { left, objects: to.objects })),
          );
          if (error !== undefined) expect(error).toEqual(new Error('killed'));
          expect((await proof(to)).sets.filter(({ status }) => status !== 'proven')).toEqual([]);
        }
        await copyMissingVaultObjects(from, to);
        expect(to.objects).toEqual(from.objects);
      }),
      { numRuns: 12 },
    );
  });

  test('two simultaneous copies of a vault do not disturb each other', async () => {
    const from = await vaultOf(2);
    const to = new MemoryVault();
    await Promise.all([copyMissingVaultObjects(from, to), copyMissingVaultObjects(from, to)]);
    expect(to.objects).toEqual(from.objects);
  });

  test('copying a vault reports a damaged large file, and copies all other files', async () => {
    const from = await vaultOf(1);
    const to = new MemoryVault();
    const asked: string[] = [];
    const [spoilt = ''] = artifacts(from);
    const copy = async (key: string, sha256: string | undefined) => {
      asked.push(`${key} ${sha256}`);
      if (key === spoilt) return undefined;
      await to.putOnce(key, from.objects.get(key) ?? Buffer.alloc(0));
      return from.objects.get(key)?.length;
    };
    const size = (key: string) => from.objects.get(key)?.length ?? 0;
    const atLeast = Math.min(...artifacts(from).map(size));
    const error = await rejection(copyMissingVaultObjects(from, to, { large: { atLeast, copy } }));
    expect(error).toMatchObject({ name: 'CopyRefused', keys: [spoilt] });
    expect([...from.objects.keys()].filter((key) => !to.objects.has(key))).toEqual([spoilt]);
    for (const key of artifacts(from)) expect(asked.join()).toMatch(new RegExp(`${key} [0-9a-f]{64}`));
    const ofThese = asked.map((each) => each.split(' ')[0] ?? '');
    expect(ofThese.filter((key) => size(key) < atLeast)).toEqual([]);
  });

  test('an aborted vault copy stops after the current file, and throws the error that it was aborted with', async () => {
    const controller = new AbortController();
    const to = new MemoryVault();
    const copying = copyMissingVaultObjects(await vaultOf(2), to, {
      signal: controller.signal,
      onObject: () => controller.abort(new Error('interrupted')),
    });
    await expect(copying).rejects.toThrow('interrupted');
    expect(to.objects.size).toBe(1);
  });
});

describe('damage in the first vault', () => {
  test('copying a vault skips and reports damaged files, and copies everything else', async () => {
    const from = await vaultOf(2);
    const to = new MemoryVault();
    const [flipped = '', , lost = ''] = artifacts(from);
    flip(from, flipped);
    from.objects.delete(lost);
    const error = await rejection(copyMissingVaultObjects(from, to));
    expect(error).toBeInstanceOf(CopyRefused);
    expect(error).toMatchObject({ kind: 'violation', keys: [flipped, lost] });
    expect(String(error)).toContain(`${flipped} is missing or has changed, and 1 more`);
    expect([...from.objects.keys()].filter((key) => !to.objects.has(key))).toEqual([flipped]);
    expect((await proof(to)).heads).toMatchObject([{ seq: 2 }]);
  });

  test('a damaged manifest or signature is not copied to the second vault until it is repaired', async () => {
    const whole = await vaultOf(2);
    for (const what of [/manifests\/0+1\.json$/, /manifests\/0+2-.*\.sig$/]) {
      const from = new MemoryVault();
      const to = new MemoryVault();
      for (const [key, body] of whole.objects) from.objects.set(key, body);
      const key = [...from.objects.keys()].find((each) => what.test(each)) ?? '';
      if (key.endsWith('.sig')) from.objects.delete(key);
      else flip(from, key);
      await expect(copyMissingVaultObjects(from, to)).rejects.toBeInstanceOf(CopyRefused);
      expect([...to.objects.keys()].filter((each) => each.endsWith('.json') && /manifests/.test(each))).toHaveLength(1);
      from.objects.set(key, whole.objects.get(key) ?? Buffer.alloc(0));
      await copyMissingVaultObjects(from, to);
      expect(to.objects).toEqual(whole.objects);
    }
  });

  test('copying a vault again does not overwrite a good copy with a file that was damaged since', async () => {
    const from = await vaultOf(1);
    const to = new MemoryVault();
    await copyMissingVaultObjects(from, to);
    from.objects.set(artifacts(from)[0] ?? '', Buffer.from('cut'));
    await copyMissingVaultObjects(from, to, { recheck: 'documents' });
    expect((await proof(to)).status).toBe('proven');
  });
});

describe('two vaults', () => {
  test.each(listFolders('node log'))('a record in %s that differs stops no other from being copied', async (folder) => {
    const from = await vaultOf(1);
    const to = new MemoryVault();
    const { keyOf } = toLog(`${folder}/toy-1/`);
    const copy = () => copyMissingVaultObjects(from, to, { recheck: 'documents' });
    await from.putOnce(keyOf(1), Buffer.from('{}'));
    await copy();
    to.objects.set(keyOf(1), Buffer.from('{'));
    const later = [keyOf(2), toLog('settings/toy-2/').keyOf(1)];
    for (const key of later) await from.putOnce(key, Buffer.from('{}'));
    await expect(copy()).rejects.toMatchObject({ name: 'CopiesDiffer', message: expect.stringContaining(keyOf(1)) });
    expect(later.filter((key) => !to.objects.has(key))).toEqual([]);
    await to.remove(keyOf(1));
    await copy();
    expect(to.objects).toEqual(from.objects);
  });

  test('copying between vaults is refused if they have different backup histories for a node', async () => {
    const one = await vaultOf(1);
    const other = new MemoryVault();
    await runToyBackup({ vault: other, keys: generateKeys() }, 'another-history', { reason: 'manual' });
    const before = new Map(other.objects);
    await expect(copyMissingVaultObjects(one, other)).rejects.toBeInstanceOf(VaultOutdated);
    expect(other.objects).toEqual(before);
  });

  test('copying between vaults of different networks is refused', async () => {
    const one = await vaultOf(1);
    const other = new MemoryVault();
    await runToyBackup({ vault: other, keys }, 'x', {
      reason: 'manual',
      network: 'another' as never,
      node: 'toy-2' as never,
    });
    const before = new Map(other.objects);
    await expect(copyMissingVaultObjects(one, other)).rejects.toThrow('format.json is different');
    expect(other.objects).toEqual(before);
  });

  test('copying a vault reports a file that has different content in the two vaults', async () => {
    const from = await vaultOf(1);
    const to = new MemoryVault();
    const [lease = ''] = [...from.objects.keys()].filter((key) => key.startsWith('leases/'));
    await to.putOnce(lease, Buffer.from('something else'));
    await expect(copyMissingVaultObjects(from, to)).rejects.toThrow(`${lease} is different`);
  });
});

test('the off-site vault keeps its last complete backup until a newer complete one arrives', async () => {
  const from = await vaultOf(1);
  const to = new MemoryVault();
  await copyMissingVaultObjects(from, to);
  await runToyBackup({ vault: from, keys, now: () => day(2) }, toSlot(day(2)));
  await keepLast(from, { keepLast: 1 });
  const key = artifacts(from).at(-1) ?? '';
  flip(from, key);
  for (let pass = 0; pass < 2; pass += 1)
    await expect(copyMissingVaultObjects(from, to)).rejects.toBeInstanceOf(CopyRefused);
  expect(to.objects.has('sets/toy-1/tombstones/00000001.json')).toBe(false);
  flip(from, key);
  await copyMissingVaultObjects(from, to);
  expect(to.objects.has('sets/toy-1/tombstones/00000001.json')).toBe(true);
});

describe('damage in the second vault', () => {
  async function copyAndFlip() {
    const from = await vaultOf(2);
    const to = new MemoryVault();
    await copyMissingVaultObjects(from, to);
    const key = artifacts(to).at(-1) ?? '';
    flip(to, key);
    return { from, to, key, error: { name: 'CopyDamaged', message: expect.stringContaining(key) } };
  }

  test('after a damaged file is deleted from the off-site vault, the next copy run replaces it', async () => {
    const { from, to, key, error } = await copyAndFlip();
    to.objects.delete(key);
    expect(await inspectSecondVault(from, to, 'toy-1')).toMatchObject({ state: 'damaged', error });
    await copyMissingVaultObjects(from, to);
    expect(to.objects).toEqual(from.objects);
  });

  test('a file modified in the off-site vault is reported at once, and new backups are still copied', async () => {
    const { from, to, key, error } = await copyAndFlip();
    const touch = (object: StoredObject) => (object.key === key ? { ...object, modifiedAt: new Date(9e12) } : object);
    const touched: MemoryVault = Object.assign(Object.create(to), {
      stat: (each: string) => to.stat(each).then((object) => object && touch(object)),
      async *list(prefix: string, after?: string) {
        for await (const object of to.list(prefix, after)) yield touch(object);
      },
    });
    expect(await inspectSecondVault(from, touched, 'toy-1')).toMatchObject({ state: 'damaged', error });
    await runToyBackup({ vault: from, keys, now: () => day(3) }, toSlot(day(3)));
    await expect(copyMissingVaultObjects(from, touched)).rejects.toMatchObject(error);
    expect((await proof(to)).heads).toMatchObject([{ seq: 3 }]);
  });

  test('vault copying reports a corrupt newest manifest as damage, not as conflicting backup histories', async () => {
    const { from, to } = await copyAndFlip();
    flip(to, 'sets/toy-1/manifests/00000002.json');
    await expect(copyMissingVaultObjects(from, to)).rejects.toMatchObject({ name: 'CopyDamaged' });
  });
});

describe('the cost of a copy', () => {
  /** Counts requests as S3 would, where a listing has pages of 1,000 keys. */
  async function countRequests(from: MemoryVault, to: MemoryVault, nodes?: string[]): Promise<number> {
    let requests = 0;
    const count = (vault: MemoryVault): MemoryVault =>
      Object.assign(Object.create(vault), {
        read: (key: string) => (requests++, vault.read(key)),
        stat: (key: string) => (requests++, vault.stat(key)),
        async *list(prefix: string, after?: string) {
          let listed = 0;
          requests++;
          for await (const object of vault.list(prefix, after)) {
            if (++listed % 1000 === 0) requests++;
            yield object;
          }
        },
      });
    await copyMissingVaultObjects(count(from), count(to), nodes && { nodes });
    return requests;
  }

  async function copyWithOneKept(days: number) {
    const from = await vaultOf(days);
    const to = new MemoryVault();
    await keepLast(from, { keepLast: 1 });
    await copyMissingVaultObjects(from, to);
    return { from, to };
  }

  test('the number of requests for copying a vault does not grow with expired backups', async () => {
    const [few, many] = await Promise.all([copyWithOneKept(2), copyWithOneKept(19)]);
    expect(await countRequests(many.from, many.to)).toBe(await countRequests(few.from, few.to));
  });

  test('the number of requests to copy one node’s backups does not depend on other nodes’ backups', async () => {
    const { from, to } = await copyWithOneKept(2);
    const alone = await countRequests(from, to, ['toy-1']);
    await runToyBackup({ vault: from, keys }, 'other', { node: NodeName.parse('toy-2') });
    expect(await countRequests(from, to, ['toy-1'])).toBe(alone);
  });
});
