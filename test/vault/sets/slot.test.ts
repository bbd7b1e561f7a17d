import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { Fence, Slot } from '#core/names.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { getLeaseKey } from '#vault/layout/layout.ts';
import { readAllSetsOrThrow } from '#vault/logs/manifests.ts';
import { readLatestLease } from '#vault/records/leases.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const SLOT = Slot.parse('2026-11-01T00:00:00Z');
const keys = generateKeys();

async function setsIn(vault: MemoryVault) {
  const sets = [];
  for await (const { manifest } of readAllSetsOrThrow(vault, 'toy-1')) sets.push(manifest.value);
  return sets;
}

function forget(vault: MemoryVault, slot: string) {
  for (const key of vault.objects.keys()) if (key.startsWith(`leases/toy-1/${slot}/`)) vault.objects.delete(key);
}

const status = async (vault: MemoryVault) =>
  (await verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' }))
    .status;

/** A process that dies: after so many calls to the vault every further one rejects. */
class DyingVault extends MemoryVault {
  left: number;
  constructor(shared: MemoryVault, calls: number) {
    super();
    this.left = calls;
    Object.assign(this, { objects: shared.objects });
  }
  override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    this.#live();
    return super.putOnce(key, body);
  }
  override async get(key: string): Promise<Uint8Array | undefined> {
    this.#live();
    return super.get(key);
  }
  #live(): void {
    if (this.left-- <= 0) throw new Error('killed');
  }
}

describe('the lock on a scheduled run', () => {
  test('running the same scheduled backup twice is idempotent', async () => {
    const vault = new MemoryVault();
    await runToyBackup({ vault, keys }, SLOT);
    const before = [...vault.objects.keys()];
    expect(await runToyBackup({ vault, keys }, SLOT)).toMatchObject({ outcome: 'sealed', fence: 1, set: 'toy-1/1' });
    expect([...vault.objects.keys()]).toEqual(before);
  });

  test('twenty concurrent runs of one scheduled backup store it only once', async () => {
    const vault = new MemoryVault();
    const runs = Array.from({ length: 20 }, async (_, n) => {
      const steps = createToySteps({ vault, keys }, buildToyRun(SLOT));
      const claimed = await steps.claim(`holder-${n}`);
      if (claimed.outcome === 'taken') {
        await steps.capture(claimed.fence);
        await steps.seal(claimed.fence);
      }
      return claimed.outcome;
    });
    expect((await Promise.all(runs)).filter((outcome) => outcome === 'taken')).toHaveLength(1);
    expect(await setsIn(vault)).toHaveLength(1);
  });

  test('a backup takes over a dead process’s lock at once, and the old process can no longer write', async () => {
    const vault = new MemoryVault();
    const dead = createToySteps({ vault, keys }, buildToyRun(SLOT));
    expect(await dead.claim('dead')).toMatchObject({ outcome: 'taken', fence: 1 });
    const next = createToySteps({ vault, keys, isHolderGone: (holder) => holder === 'dead' }, buildToyRun(SLOT));
    expect(await next.claim('next')).toMatchObject({ outcome: 'taken', fence: 2 });
    await expect(dead.capture(1)).rejects.toThrow(StaleFence);
    await expect(dead.seal(1)).rejects.toThrow(StaleFence);
    await next.capture(2);
    await next.seal(2);
    expect(await setsIn(vault)).toMatchObject([{ slot: SLOT, fence: 2 }]);
  });

  test('a finished backup is not repeated even if the lock against concurrent runs is deleted', async () => {
    const vault = new MemoryVault();
    await runToyBackup({ vault, keys }, 'before');
    await runToyBackup({ vault, keys }, SLOT);
    forget(vault, SLOT);
    expect(await runToyBackup({ vault, keys }, SLOT)).toMatchObject({ outcome: 'sealed', fence: 1, set: 'toy-1/2' });
  });

  test('a retried backup gets a new attempt number even if the first attempt’s lock file was deleted', async () => {
    const vault = new MemoryVault();
    const first = createToySteps({ vault, keys }, buildToyRun(SLOT));
    await first.claim('first');
    await first.capture();
    forget(vault, SLOT);
    const next = createToySteps({ vault, keys }, buildToyRun(SLOT));
    expect(await next.claim('next')).toMatchObject({ outcome: 'taken', fence: 2 });
    await next.capture(2);
    await next.seal(2);
    expect(await status(vault)).toBe('proven');
  });

  test('a backup’s lock file is rejected if it is a copy of an earlier one, or of another backup’s', async () => {
    const vault = new MemoryVault();
    await runToyBackup({ vault, keys }, SLOT);
    await runToyBackup({ vault, keys }, 'other');
    for (const from of [getLeaseKey('toy-1', 'other', 2), getLeaseKey('toy-1', SLOT, 1)]) {
      vault.objects.set(getLeaseKey('toy-1', SLOT, 2), vault.objects.get(from) ?? new Uint8Array());
      await expect(readLatestLease(vault, 'toy-1', SLOT)).rejects.toThrow('moved or replayed');
      expect(await status(vault)).toBe('violated');
    }
  });

  test('another process takes over a backup only after its lock has expired', async () => {
    const vault = new MemoryVault();
    let now = new Date('2026-11-01T00:00:00Z');
    const fixture = { vault, keys, now: () => now };
    await createToySteps(fixture, buildToyRun(SLOT)).claim('one');
    expect(await createToySteps(fixture, buildToyRun(SLOT)).claim('two')).toMatchObject({ outcome: 'running' });
    now = new Date('2026-11-01T00:15:00Z');
    expect(await createToySteps(fixture, buildToyRun(SLOT)).claim('two')).toMatchObject({ outcome: 'taken', fence: 2 });
  });

  test('a running backup keeps its lock as long as it keeps writing', async () => {
    const vault = new MemoryVault();
    let now = new Date('2026-11-01T00:00:00Z');
    const steps = createToySteps({ vault, keys, now: () => now }, buildToyRun(SLOT));
    await steps.claim();
    now = new Date('2026-11-01T00:14:00Z');
    await steps.capture();
    expect((await readLatestLease(vault, 'toy-1', SLOT))?.value.expiresAt).toBe('2026-11-01T00:29:00.000Z');
  });

  test('a backup that is repeatedly killed and retried is stored once, and verifies', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 60 }), { maxLength: 5 }), async (deaths) => {
        const vault = new MemoryVault();
        const isHolderGone = () => true;
        for (const [n, calls] of deaths.entries()) {
          const dying = { vault: new DyingVault(vault, calls), keys, isHolderGone };
          const steps = createToySteps(dying, buildToyRun(SLOT));
          try {
            const claimed = await steps.claim(`dying-${n}`);
            if (claimed.outcome !== 'taken') continue;
            await steps.capture(claimed.fence);
            await steps.seal(claimed.fence);
          } catch (error) {
            expect((error as Error).message).toBe('killed');
          }
        }
        const last = createToySteps({ vault, keys, isHolderGone }, buildToyRun(SLOT));
        const claimed = await last.claim('last');
        if (claimed.outcome === 'taken') {
          await last.capture(claimed.fence);
          await last.seal(claimed.fence);
        }
        const [set, ...more] = await setsIn(vault);
        expect(more).toEqual([]);
        for (const { artifacts } of set?.components ?? []) {
          for (const { key } of artifacts) expect(key).toContain(`/${SLOT}/${set?.fence}/`);
        }
        expect(await status(vault)).toBe('proven');
      }),
      { numRuns: 60 },
    );
  });
});

describe('the order check', () => {
  const claimed = async () => {
    const steps = createToySteps({ vault: new MemoryVault(), keys }, buildToyRun(SLOT));
    await steps.claim();
    const { waves } = await planWaves({ run: buildToyRun(SLOT), fence: Fence.parse(1) }, steps.ports);
    const ticket = waves[1]?.[0];
    if (ticket === undefined) throw new Error('the toy has two waves');
    return { steps, ticket, components: buildToyRun(SLOT).components };
  };

  test('a database’s dump cannot start until the previous database’s dump has finished', async () => {
    const { steps, ...asked } = await claimed();
    await expect(startCapture(asked, steps.ports)).rejects.toMatchObject({ name: 'PredecessorNotEnded' });
  });

  test('a database’s dump refuses to start until the databases that must be dumped first are finished', async () => {
    const { steps, ticket, components } = await claimed();
    const alone = { ticket, components: components.filter(({ component }) => component === 'ledger') };
    await expect(startCapture(alone, steps.ports)).rejects.toMatchObject({ name: 'PredecessorNotEnded' });
  });
});

describe('finishing a backup', () => {
  test('simultaneous backups for two scheduled times form one unbroken hash chain of manifests', async () => {
    const vault = new MemoryVault();
    await Promise.all(Array.from({ length: 8 }, (_, n) => runToyBackup({ vault, keys }, `slot-${n}`)));
    expect((await setsIn(vault)).map(({ seq }) => seq)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    expect(await status(vault)).toBe('proven');
  });

  test('a backup is refused if its database dumps started too far apart', async () => {
    const vault = new MemoryVault();
    let hour = 0;
    const fixture = { vault, keys, now: () => new Date(Date.UTC(2026, 10, 1, 0, hour)) };
    const steps = createToySteps(fixture, buildToyRun(SLOT, { maxSpreadSeconds: 60 }));
    await steps.claim();
    const captures = steps.ports.captures;
    Object.assign(captures, {
      finish: (
        (finish) => (handle: string) =>
          finish(handle).finally(() => (hour += 2))
      )(captures.finish),
    });
    await steps.capture();
    await expect(steps.seal()).rejects.toMatchObject({ name: 'StaleSet' });
    expect(await setsIn(vault)).toEqual([]);
  });
});
