import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { zstdCompressSync } from 'node:zlib';
import { RLP } from '@ethereumjs/rlp';
import { expect, test } from '@jest/globals';
import type { ChainRecord } from '#core/chain/chain.ts';
import type { Vault } from '#core/vault.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { createChainVerifier } from '#features/verify/chain-verifier.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { verifyChainFile } from '#protocols/ethereum/verify-file.ts';
import { getChainFileKey, getRecordKey } from '#vault/layout/layout.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildSealedChain, createMembers, type Member } from '../../support/chain/sealed-chain.ts';
import { CHAIN_NODE, createHistoryFixture } from '../../support/chain/toy-history.ts';
import { createTestVaultContext, loadTestContext } from '../../support/context.ts';
import { parseStoredJson } from '../../support/forge.ts';

function createVerifier(...parameters: Parameters<typeof createChainVerifier>) {
  const verify = createChainVerifier(...parameters);
  return async (records: readonly ChainRecord[]) =>
    (await verify({ node: CHAIN_NODE, network: 'acme', records })).findings;
}

test('a file of exported blocks fails verification if its compression differs from its metadata', async () => {
  const { vault, run } = await createHistoryFixture(4);
  await run('one');
  const record = parseStoredJson<ChainRecord>(vault.objects, getRecordKey(CHAIN_NODE, 'one-block-0-3.rlp'));
  const key = getChainFileKey(CHAIN_NODE, record.file.name);
  const folder = await mkdtemp(join(tmpdir(), 'verify-deep-'));
  try {
    await mkdir(dirname(join(folder, key)), { recursive: true });
    await writeFile(join(folder, key), vault.objects.get(key) ?? '');
    const ctx = createTestVaultContext({ cwd: folder }, {});
    const verify = createVerifier(ctx, { url: pathToFileURL(folder).href } as Vault);
    expect(await verify([record])).toEqual([]);
    const lying = { ...record, file: { ...record.file, compression: 'gzip' as const } };
    expect(await verify([lying])).toMatchObject([{ code: 'BLOCKS_WRONG', about: key }]);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test.each([
  ['other bytes', Buffer.from('hidden')],
  ['another frame', zstdCompressSync('hidden')],
])('a backup file of blocks fails verification if extra data (%s) follows its compressed content', async (_, tail) => {
  const fixture = await createHistoryFixture(4);
  await fixture.run('one');
  const record = parseStoredJson<ChainRecord>(fixture.vault.objects, getRecordKey(CHAIN_NODE, 'one-block-0-3.rlp'));
  const key = getChainFileKey(CHAIN_NODE, record.file.name);
  const frame = zstdCompressSync(fixture.vault.objects.get(key) ?? '');
  const ctx = createTestVaultContext({ cwd: tmpdir() }, {});
  const verify = (bytes: Buffer) => {
    fixture.vault.objects.set(key, bytes);
    return createVerifier(ctx, fixture.vault)([{ ...record, file: { ...record.file, compression: 'zstd' } }]);
  };
  expect(await verify(frame)).toEqual([]);
  expect(await verify(Buffer.concat([frame, tail]))).toMatchObject([{ code: 'BLOCKS_WRONG', about: key }]);
});

test('Ctrl-C stops the verification of a large file in a bucket midway', async () => {
  const fixture = await createHistoryFixture(4);
  await fixture.run('one');
  const record = parseStoredJson<ChainRecord>(fixture.vault.objects, getRecordKey(CHAIN_NODE, 'one-block-0-3.rlp'));
  const controller = new AbortController();
  async function* read(key: string) {
    controller.abort(new Error('interrupted'));
    yield* fixture.vault.read(key);
  }
  const ctx = createTestVaultContext({ cwd: tmpdir(), signal: controller.signal }, {});
  const verify = createVerifier(ctx, { url: fixture.vault.url, read } as unknown as Vault);
  const large = { ...record, file: { ...record.file, size: 2 ** 30 } };
  await expect(verify([large])).rejects.toThrow('interrupted');
});

test('verify fails if a newer backup of a chain’s first blocks does not match the genesis file', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'verify-deep-'));
  const vault = new MemoryVault();
  const all = await createMembers(5);
  /** A file with two blocks of a chain that has these validators, and as much of its record as is read here. */
  async function stored(name: string, validators: readonly Member[]): Promise<ChainRecord> {
    const block = { protocol: 'qbft', validators } as const;
    const bytes = Buffer.concat(await buildSealedChain([block, block]));
    await writeFile(join(folder, name), bytes);
    await vault.putOnce(getChainFileKey(CHAIN_NODE, name), bytes);
    const { first, last } = await verifyChainFile(join(folder, name), {
      rule: 'auto',
      keccak: await createKeccak256(),
    });
    const file = { name, size: bytes.length, sha256: sha256(bytes), compression: 'none', blockBytes: bytes.length };
    return {
      network: 'acme',
      node: CHAIN_NODE,
      file,
      start: first,
      end: last,
      transactions: 0,
    } as unknown as ChainRecord;
  }
  try {
    const validators = all.slice(0, 4);
    const real = await stored('real.rlp', validators);
    const forged = await stored('forged.rlp', all.slice(4));
    const extra = RLP.encode([new Uint8Array(32), validators.map(({ address }) => address), [], 0, []]);
    const genesis = { config: { qbft: {} }, extraData: Buffer.from(extra).toString('hex') };
    await writeFile(join(folder, 'genesis.json'), JSON.stringify(genesis));
    const rpc = 'http://127.0.0.1:8545';
    const node = { name: CHAIN_NODE, protocol: 'ethereum', client: 'besu', restore: { genesis: './genesis.json' } };
    const nodes = [{ ...node, monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] }];
    const keys = {
      encryption: { recipients: [(await generateAgeIdentity()).recipient] },
      signing: { keyFile: './key.pem' },
    };
    const config = { network: 'acme', vault: { folder: './vault' }, ...keys, nodes };
    await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
    const events: ProgressEvent[] = [];
    const verify = createVerifier(await loadTestContext({ cwd: folder, events }), vault);
    expect(await verify([real])).toMatchObject([{ code: 'BLOCKS_COMMITTED' }]);
    expect(await verify([real, forged])).toMatchObject([
      { code: 'BLOCKS_WRONG', text: expect.stringContaining('another chain') },
    ]);
    expect(events.filter(({ type }) => type === 'warning')).toEqual([]);
  } finally {
    await rm(folder, { recursive: true });
  }
});
