import { describe, expect, test } from '@jest/globals';
import { EnvelopeDamaged } from '#aws/kms/kms-envelope.ts';
import type { Reading, Verdict } from '#core/sets/positions.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol as registered } from '#protocols/registry.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { verifyBackupContents } from '#vault/sets/verify-set.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, healthy, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const ARTIFACT = 'sets/toy-1/runs/slot/1/app.bin';

async function oneSet(readings: Readonly<Record<'app' | 'ledger', Reading>> = healthy) {
  const vault = new MemoryVault();
  await runToyBackup({ vault, keys }, 'slot', {}, readings);
  return vault;
}

function proveWith(vault: MemoryVault, lookupProtocol: (name: string) => Protocol) {
  const options = { vault, publicKeys: [keys.publicKey], lookupProtocol };
  return verifyVault({
    ...options,
    depth: 'bytes',
    deep: (proof, manifest) => verifySetContents(proof, manifest, options),
  });
}

function damage(vault: MemoryVault) {
  vault.objects.set(
    ARTIFACT,
    (vault.objects.get(ARTIFACT) ?? new Uint8Array()).map((byte) => byte ^ 1),
  );
}

/** Reads the toy's artifacts as what their receipts attest. */
const knowing: Protocol = {
  ...toyProtocol,
  contents: { toy: (bytes) => (Buffer.from(bytes).includes('app') ? healthy.app : healthy.ledger) },
};

describe('verify --deep', () => {
  test.each([
    ['a protocol that is not known here', registered],
    ['contents that cannot be read here', () => toyProtocol],
  ])('verify --deep is inconclusive for %s, but still detects damaged files by checksum', async (_, lookupProtocol) => {
    const vault = await oneSet();
    const whole = await proveWith(vault, lookupProtocol);
    expect(whole.status).toBe('unknown');
    expect(whole.sets[0]?.bytes).toBeGreaterThan(0);
    damage(vault);
    expect((await proveWith(vault, lookupProtocol)).status).toBe('violated');
  });

  test('verify --deep can be repeated with the same result', async () => {
    const vault = await oneSet();
    expect((await proveWith(vault, () => knowing)).status).toBe('proven');
    expect((await proveWith(vault, () => knowing)).status).toBe('proven');
  });

  test('verify --deep continues to the end when a file does not decrypt, and says which', async () => {
    const read = () => {
      throw new EnvelopeDamaged('its header is incomplete');
    };
    const { status, sets } = await proveWith(await oneSet(), () => ({ ...toyProtocol, contents: { toy: read } }));
    expect(status).toBe('violated');
    expect(sets[0]?.findings.filter(({ code }) => code === 'BYTES_CHANGED')).toHaveLength(2);
  });

  test('a backup stays unverified if its databases’ ledger positions could not be read when it was made', async () => {
    const vault = await oneSet({ ...healthy, app: { status: 'unknown', reason: 'a schema of the time' } });
    expect((await proveWith(vault, () => knowing)).status).toBe('unknown');
  });
});

describe('the verdict that a manifest states', () => {
  test('verify --deep detects a manifest that falsely claims its backup is consistent', async () => {
    const vault = await oneSet({ ...healthy, app: { status: 'unknown', reason: 'a schema of the time' } });
    const manifest = await readManifest(vault, 'toy-1', 1);
    if (manifest?.value.verdict.status !== 'unknown') throw new Error('the toy is unknown');
    const codes = async (verdict: Verdict) => {
      const { findings } = await verifyBackupContents(
        vault,
        { ...manifest, value: { ...manifest.value, verdict } },
        () => toyProtocol,
      );
      return findings.map(({ code }) => code);
    };
    const { comparisons } = manifest.value.verdict;
    const other = await codes({ status: 'unknown', comparisons, reasons: ['words of another version'] });
    expect(other).toContain('POSITIONS_UNKNOWN');
    expect(other).not.toContain('VERDICT_WRONG');
    expect(await codes({ status: 'proven', comparisons })).toContain('VERDICT_WRONG');
  });
});
