import { describe, expect, test } from '@jest/globals';
import { type VerifyReport, verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, generateKeys, type Keys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const lookupProtocol = () => toyProtocol;

async function threeSets(): Promise<{ vault: MemoryVault; keys: Keys }> {
  const fixture = { vault: new MemoryVault(), keys: generateKeys() };
  for (const slot of ['2026-11-01T00:00:00Z', '2026-11-01T04:00:00Z', '2026-11-01T08:00:00Z'])
    await runToyBackup(fixture, slot);
  return fixture;
}

const prove = (vault: MemoryVault, keys: Keys | undefined, more = {}): Promise<VerifyReport> =>
  verifyVault({
    vault,
    publicKeys: keys === undefined ? [] : [keys.publicKey],
    lookupProtocol,
    depth: 'bytes',
    ...more,
  });

const codes = (report: VerifyReport) =>
  [...report.findings, ...report.sets.flatMap((set) => set.findings)].map(({ code }) => code);

describe('verify', () => {
  test('verify passes finished backups, and prints the newest manifest’s digest', async () => {
    const { vault, keys } = await threeSets();
    const report = await prove(vault, keys);
    expect(codes(report)).toEqual([]);
    expect(report.status).toBe('proven');
    expect(report.sets.map(({ set }) => set)).toEqual(['toy-1/1', 'toy-1/2', 'toy-1/3']);
    expect(report.heads).toEqual([{ node: 'toy-1', seq: 3, sha256: expect.stringMatching(/^[0-9a-f]{64}$/) }]);
  });

  test('verify does not trust a public key that comes only from the vault itself', async () => {
    const { vault } = await threeSets();
    expect((await prove(vault, undefined)).status).toBe('unknown');
  });

  test('verify rejects backups signed by a key that is neither trusted nor endorsed by a trusted key', async () => {
    const { vault } = await threeSets();
    const report = await prove(vault, generateKeys());
    expect(report.status).toBe('violated');
    expect(codes(report)).toContain('SIGNER_UNTRUSTED');
  });

  test('an empty vault does not pass verification', async () => {
    expect((await prove(new MemoryVault(), generateKeys())).status).toBe('unknown');
  });

  test('verify finds a single flipped bit in every file of the vault, wherever it is', async () => {
    const { vault, keys } = await threeSets();
    for (const [key, body] of vault.objects) {
      for (const bit of [0, Math.floor(body.length / 2) * 8 + 3, body.length * 8 - 1]) {
        const damaged = Uint8Array.from(body);
        damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        vault.objects.set(key, damaged);
        const { status } = await prove(vault, keys);
        expect({ key, bit, status }).toEqual({ key, bit, status: 'violated' });
      }
      vault.objects.set(key, body);
    }
  });

  test('verify detects the truncation of any file in the vault', async () => {
    const { vault, keys } = await threeSets();
    for (const [key, body] of vault.objects) {
      for (const length of [0, body.length - 1]) {
        vault.objects.set(key, body.subarray(0, length));
        const { status } = await prove(vault, keys);
        expect({ key, length, status }).toEqual({ key, length, status: 'violated' });
      }
      vault.objects.set(key, body);
    }
  });

  test('given the newest manifest’s checksum, verify detects any deleted file except a backup’s last lock file', async () => {
    const { vault, keys } = await threeSets();
    const head = (await prove(vault, keys)).heads[0]?.sha256 ?? '';
    for (const [key, body] of [...vault.objects]) {
      // The last version of a slot's lease may be gone: it then looks like a run that died, which it does no harm to be.
      if (key.startsWith('leases/') && key.endsWith('/00000002.json')) continue;
      vault.objects.delete(key);
      const { status } = await prove(vault, keys, { expectHead: head });
      expect({ key, status }).toEqual({ key, status: 'violated' });
      vault.objects.set(key, body);
    }
    expect((await prove(vault, keys, { expectHead: head })).status).toBe('proven');
  });

  test('verify is inconclusive if the newest finished backup’s manifest is missing', async () => {
    const { vault, keys } = await threeSets();
    vault.objects.delete('sets/toy-1/manifests/00000003.json');
    const report = await prove(vault, keys);
    expect({ status: report.status, codes: codes(report) }).toEqual({ status: 'unknown', codes: ['SET_MISSING'] });
  });

  test('verify detects when any two files of the same kind are swapped', async () => {
    const { vault, keys } = await threeSets();
    const kinds = Map.groupBy(vault.objects.keys(), (key) => key.replace(/^.*\//, '').replace(/[0-9a-f]{8,}/g, ''));
    for (const [first, second] of kinds.values()) {
      if (first === undefined || second === undefined) continue;
      const a = vault.objects.get(first);
      const b = vault.objects.get(second);
      if (a === undefined || b === undefined) continue;
      vault.objects.set(first, b).set(second, a);
      expect({ first, second, status: (await prove(vault, keys)).status }).toEqual({
        first,
        second,
        status: 'violated',
      });
      vault.objects.set(first, a).set(second, b);
    }
  });

  test('verify detects an old manifest that was copied to pose as the newest', async () => {
    const { vault, keys } = await threeSets();
    for (const [key, body] of [...vault.objects]) {
      if (!key.startsWith('sets/toy-1/manifests/00000002')) continue;
      vault.objects.set(key.replace('00000002', '00000004'), body);
    }
    const report = await prove(vault, keys);
    expect(report.status).toBe('violated');
    expect(codes(report)).toContain('MANIFEST_FOREIGN');
  });

  test('a backup whose databases were dumped in reverse order fails verification', async () => {
    const fixture = { vault: new MemoryVault(), keys: generateKeys() };
    await runToyBackup({ ...fixture, protocol: { ...toyProtocol, order: [['ledger', 'app']], laws: [] } }, 'reversed');
    const report = await prove(fixture.vault, fixture.keys);
    expect(report.status).toBe('violated');
    expect(codes(report)).toEqual(expect.arrayContaining(['ORDER_VIOLATED', 'VERDICT_WRONG']));
  });

  test('verify fails if the dumps’ ledger positions are inconsistent, even if their recorded order is right', async () => {
    const fixture = { vault: new MemoryVault(), keys: generateKeys() };
    const forked = { app: buildReading('app', 'seen', 8), ledger: buildReading('ledger', 'end', 7) };
    await runToyBackup({ ...fixture, protocol: { ...toyProtocol, laws: [] } }, 'forked', {}, forked);
    const report = await prove(fixture.vault, fixture.keys);
    expect(report.status).toBe('violated');
    expect(codes(report)).toContain('POSITIONS_VIOLATED');
  });

  test('a quick verification that skips file contents does not detect changed bytes in a dump', async () => {
    const { vault, keys } = await threeSets();
    const [key] = [...vault.objects.keys()].filter((each) => each.endsWith('app.bin'));
    const body = vault.objects.get(key ?? '') ?? new Uint8Array();
    vault.objects.set(
      key ?? '',
      body.map((byte) => byte ^ 1),
    );
    expect((await prove(vault, keys, { depth: 'structure' })).status).toBe('proven');
    expect((await prove(vault, keys)).status).toBe('violated');
  });
});
