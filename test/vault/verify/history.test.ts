import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getChainManifestKey } from '#vault/layout/layout.ts';
import { putSigned, readDocument } from '#vault/logs/documents.ts';
import { type VerifyReport, verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { CHAIN_NODE, createHistoryFixture, type HistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

let fixture: HistoryFixture;
beforeAll(async () => {
  fixture = await createHistoryFixture(10);
  await fixture.run('one');
  fixture.node.chain = await extendChain(fixture.node.chain, 6, buildBranch(6, 2));
  await fixture.run('two');
  await fixture.run('three');
});

const prove = (vault: MemoryVault, more = {}): Promise<VerifyReport> =>
  verifyVault({ vault, publicKeys: [fixture.keys.publicKey], lookupProtocol: getProtocol, depth: 'bytes', ...more });

/** The vault after a change to what lies in it. */
function changed(change: (objects: Map<string, Uint8Array>) => void): MemoryVault {
  const vault = new MemoryVault();
  for (const [key, bytes] of fixture.vault.objects) vault.objects.set(key, Uint8Array.from(bytes));
  change(vault.objects);
  return vault;
}

const codes = ({ chains, findings }: VerifyReport) =>
  [...findings, ...chains.flatMap((chain) => chain.findings)].map(({ code }) => code);

describe('the history of a chain', () => {
  test('a chain backup in which some blocks were superseded by a fork verifies up to its newest block', async () => {
    const report = await prove(fixture.vault);
    expect(codes(report)).toEqual([]);
    expect(report.status).toBe('proven');
    expect(report.chains).toMatchObject([{ node: CHAIN_NODE, files: 3, orphaned: 2, head: { number: 11 } }]);
    expect(report.heads).toMatchObject([{ node: CHAIN_NODE, seq: 3 }]);
    expect((await prove(fixture.vault, { expectHead: report.heads[0]?.sha256 })).status).toBe('proven');
  });

  test('a chain backup does not verify with a missing or wrong public key', async () => {
    expect((await prove(fixture.vault, { publicKeys: [] })).status).toBe('unknown');
    const other = await prove(fixture.vault, { publicKeys: [generateKeys().publicKey] });
    expect(codes(other)).toContain('SIGNER_UNTRUSTED');
  });

  test('a flipped bit in any file of a chain backup, except lock files, fails verification', async () => {
    for (const [key, bytes] of fixture.vault.objects) {
      const at = Math.floor(bytes.length / 2);
      const vault = changed((objects) => {
        const copy = Uint8Array.from(bytes);
        copy[at] = (copy[at] ?? 0) ^ 1;
        objects.set(key, copy);
      });
      expect([key, (await prove(vault)).status]).toEqual([key, 'violated']);
    }
  });

  test('verify detects any missing file of a chain backup, except a lock file', async () => {
    for (const key of fixture.vault.objects.keys()) {
      // The newest lease may be gone: leases prove nothing.
      if (key.startsWith('leases/')) continue;
      const report = await prove(changed((objects) => objects.delete(key)));
      // An agreement that no manifest cites is none of the history; here every one is cited.
      expect([key, report.status]).not.toEqual([key, 'proven']);
    }
  });

  test.each([
    ['two files', '.rlp', 'BYTES_CHANGED'],
    ['two records', '.rlp.json', 'RECORD_CHANGED'],
  ])('verify fails if %s of a chain backup are swapped with each other', async (_, ending, code) => {
    const vault = changed((objects) => {
      const [one = '', other = ''] = [...objects.keys()].filter((key) => key.endsWith(ending));
      const bytes = objects.get(one) ?? new Uint8Array();
      objects.set(one, objects.get(other) ?? new Uint8Array());
      objects.set(other, bytes);
    });
    expect(codes(await prove(vault)).some((each) => [code, 'ARTIFACT_CUT'].includes(each))).toBe(true);
  });

  test('verify detects that the newest manifests were deleted when given the expected newest one’s hash', async () => {
    const { heads } = await prove(fixture.vault);
    const vault = changed((objects) => {
      for (const key of objects.keys()) if (key.includes('/00000003')) objects.delete(key);
    });
    expect(codes(await prove(vault, { expectHead: heads[0]?.sha256 }))).toContain('HEAD_MISSING');
  });

  test('a chain backup confirmed by fewer validators than required fails verification', async () => {
    const thin = await createHistoryFixture(4, { rule: 2 });
    await thin.run('one');
    const { vault, keys } = thin;
    const report = await verifyVault({
      vault,
      publicKeys: [keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes',
    });
    expect(codes(report)).toEqual(['EVIDENCE_WRONG']);
  });

  /** What somebody with the key seals behind the third manifest. */
  async function sealed(change: (value: ChainManifest) => Partial<ChainManifest>, more = {}) {
    const vault = changed(() => {});
    const third = await readDocument(vault, getChainManifestKey(CHAIN_NODE, 3), ChainManifest);
    if (third === undefined) throw new Error('there is no third manifest');
    const { value, sha256 } = third;
    const next = { ...value, seq: 4, slot: 'four', previous: sha256, records: [], orphaned: [], ...change(value) };
    await putSigned(vault, fixture.keys.signer, getChainManifestKey(CHAIN_NODE, 4), next);
    return codes(await prove(vault, more));
  }
  const record = async (name: string) => {
    const found = [...fixture.vault.objects.keys()].find((key) => key.includes(`records/${name}`)) ?? '';
    const document = await readDocument(fixture.vault, found, ChainRecord);
    return { key: found, sha256: document?.sha256 ?? sha256(new Uint8Array()) };
  };

  test('if two files have the same blocks, `verify --deep` checks the signatures in the one stored later', async () => {
    const middle = await record('two-block-4-7');
    const last = await record('two-block-8-11');
    const left = await record('one-block-4-7');
    let names: string[] = [];
    const deepChain = async ({ records }: { records: readonly ChainRecord[] }) => {
      names = records.map(({ file }) => file.name);
      return { findings: [] };
    };
    // Of two files with the same blocks, only the seals of the later one are checked.
    await sealed(() => ({ orphaned: [middle, last], records: [left] }), { deepChain });
    expect(names.at(-1)).toBe('one-block-4-7.rlp');
  });

  test('a break in the block sequence is detected even if the backup is signed with the real key', async () => {
    // What stands: one-block-0-3, two-block-4-7, two-block-8-11.
    const middle = await record('two-block-4-7');
    expect(await sealed(() => ({ orphaned: [middle] }))).toContain('HISTORY_GAP');
    const left = await record('one-block-4-7');
    const last = await record('two-block-8-11');
    expect(await sealed(() => ({ orphaned: [middle, last], records: [left, last] }))).toContain('HISTORY_BROKEN');
    const head = { number: 11, hash: `0x${'7'.repeat(64)}` };
    expect(await sealed(() => ({ head }))).toContain('HISTORY_HEAD_WRONG');
    expect(await sealed(() => ({ orphaned: [{ key: 'chain/x', sha256: sha256(Buffer.from('x')) }] }))).toContain(
      'RECORD_UNKNOWN',
    );
  });
});

/** Counts the requests to the vault that a verification makes one after the other. */
async function countRoundTrips(runs: number): Promise<number> {
  const far = await createHistoryFixture(1);
  for (let run = 1; run <= runs; run += 1) {
    await far.run(`run-${run}`);
    far.node.chain = await extendChain(far.node.chain, run, buildBranch(run, 1));
  }
  let trips = 0;
  let batch: Promise<void> | undefined;
  // All waiting requests are answered together.
  const pause = () =>
    (batch ??= sleep(20).then(() => {
      trips += 1;
      batch = undefined;
    }));
  const slow = (name: 'get' | 'stat'): void => {
    const method = far.vault[name].bind(far.vault) as (key: string) => Promise<never>;
    far.vault[name] = async (key: string) => pause().then(() => method(key));
  };
  slow('get');
  slow('stat');
  const report = await verifyVault({
    vault: far.vault,
    publicKeys: [far.keys.publicKey],
    lookupProtocol: getProtocol,
    depth: 'bytes',
  });
  expect(report.chains).toMatchObject([{ status: 'proven', files: runs }]);
  return trips;
}

test('a remote vault is read in parallel, without a round trip per object', async () => {
  expect(await countRoundTrips(30)).toBeLessThan(45);
});
