import { describe, expect, test } from '@jest/globals';
import { ChainDamaged } from '#core/sets/manifest.ts';
import type { Reading } from '#core/sets/positions.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import {
  buildReading,
  buildToyRun,
  createToySteps,
  generateKeys,
  runToyBackup,
  toyProtocol,
} from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const HEAD = 'sets/toy-1/manifests/00000002.json';

async function twoSets() {
  const vault = new MemoryVault();
  for (const slot of ['one', 'two']) await runToyBackup({ vault, keys }, slot);
  const sealed = vault.objects.get(HEAD) ?? new Uint8Array();
  return { vault, sealed };
}

/** What was there, so changed that it is no document, or that it is one and says something else. */
const damages: [string, (sealed: Uint8Array) => Uint8Array][] = [
  ['a flipped bit', (sealed) => sealed.map((byte, index) => (index === 0 ? byte ^ 1 : byte))],
  ['a changed digit', (sealed) => Buffer.from(Buffer.from(sealed).toString().replace('"fence":1', '"fence":2'))],
  ['an empty file', () => new Uint8Array()],
];

describe('a damaged newest manifest', () => {
  test.each(damages)(
    'a damaged newest manifest (%s) blocks new backups until the suggested fix is applied',
    async (_, damaged) => {
      const { vault, sealed } = await twoSets();
      vault.objects.set(HEAD, damaged(sealed));
      const before = [...vault.objects.keys()];
      const refused = await createToySteps({ vault, keys }, buildToyRun('three'))
        .claim()
        .catch((error: unknown) => error);
      expect(refused).toBeInstanceOf(ChainDamaged);
      expect(refused).toMatchObject({ kind: 'violation', message: expect.stringContaining(sha256(sealed)) });
      expect([...vault.objects.keys()]).toEqual(before);
      vault.objects.set(HEAD, sealed);
      expect(await runToyBackup({ vault, keys }, 'three')).toMatchObject({ set: 'toy-1/3', verdict: 'proven' });
    },
  );

  test.each(damages)(
    'a backup fails if the previous backup’s manifest is damaged while it runs (%s)',
    async (_, damaged) => {
      const { vault, sealed } = await twoSets();
      const steps = createToySteps({ vault, keys }, buildToyRun('three'));
      await steps.claim();
      await steps.capture();
      vault.objects.set(HEAD, damaged(sealed));
      await expect(steps.seal()).rejects.toThrow(ChainDamaged);
      expect([...vault.objects.keys()].filter((key) => key.includes('/manifests/00000003'))).toEqual([]);
    },
  );

  test('repeating a finished backup whose manifest is damaged reports the damage, and does not back up again', async () => {
    const { vault, sealed } = await twoSets();
    vault.objects.set(HEAD, sealed.subarray(1));
    await expect(runToyBackup({ vault, keys }, 'two')).rejects.toThrow(ChainDamaged);
    expect(await runToyBackup({ vault, keys }, 'one')).toMatchObject({ outcome: 'sealed', set: 'toy-1/1' });
  });
});

describe('the identity of a node', () => {
  const as = (identity: string | undefined): Record<'app' | 'ledger', Reading> => ({
    app: { ...buildReading('app', 'seen', 5), ...(identity === undefined ? {} : { identity }) } as Reading,
    ledger: buildReading('ledger', 'end', 7),
  });
  const unread: Record<'app' | 'ledger', Reading> = {
    app: { status: 'unknown', reason: 'a new schema' },
    ledger: buildReading('ledger', 'end', 7),
  };

  test('a backup fails if the node’s id differs from the last backup’s, unless marked as a config change', async () => {
    const vault = new MemoryVault();
    const fixture = { vault, keys };
    await runToyBackup(fixture, 'a', {}, as('PAR::a'));
    await runToyBackup(fixture, 'unread', {}, unread);
    await expect(runToyBackup(fixture, 'b', {}, as('PAR::b'))).rejects.toMatchObject({
      name: 'IdentityChanged',
      message: 'app.identity of toy-1 is PAR::b, but was PAR::a in toy-1/1',
    });
    await runToyBackup(fixture, 'purpose', { reason: 'config-change' }, unread);
    await runToyBackup(fixture, 'b2', {}, as('PAR::b'));
    await expect(runToyBackup(fixture, 'a2', {}, as('PAR::a'))).rejects.toMatchObject({ name: 'IdentityChanged' });
    const report = await verifyVault({
      vault,
      publicKeys: [keys.publicKey],
      lookupProtocol: () => toyProtocol,
      depth: 'bytes',
    });
    expect(report.sets).toHaveLength(4);
  });
});
