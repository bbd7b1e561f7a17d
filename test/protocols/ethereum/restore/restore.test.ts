import { describe, expect, test } from '@jest/globals';
import type { FileCompression } from '#core/chain/chain.ts';
import { Sha256 } from '#core/names.ts';
import type { PlannedChainFile } from '#core/restore/chain-plan.ts';
import { createLastBlockTracker } from '#protocols/ethereum/blocks/last-block.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { convertLegacyIstanbulGenesisForImport } from '#protocols/ethereum/restore/genesis.ts';
import { buildManualRestoreSteps } from '#protocols/ethereum/restore/restore.ts';
import { readFixture } from '#test/support/fixtures.ts';

const digest = Sha256.parse('ab'.repeat(32));

const planned = (start: number, end: number, compression: FileCompression): PlannedChainFile => {
  const name = `one-block-${start}-${end}.rlp${{ none: '', gzip: '.gz', zstd: '.zst' }[compression]}`;
  return { key: `chain/c/${name}`, start, end, file: { name, size: 5, sha256: digest, compression, blockBytes: 10 } };
};

const steps = (client: Client, files: readonly PlannedChainFile[], vault = '/vault') =>
  buildManualRestoreSteps({
    client,
    files,
    work: '/scratch',
    getObjectLocation: (key) => `${vault}/${key}`,
    paths: { binary: client === 'besu' ? 'besu' : 'geth', datadir: '/my data', genesis: 'genesis.json', args: [] },
  }).map(({ run }) => run);

const checked = (name: string) => `echo '${digest}  ${name}' | sha256sum --check --strict -`;

describe('the commands of a restore by hand', () => {
  test('a Geth restore runs `geth init`, then imports plain and gzipped block files one at a time', () => {
    expect(steps('geth', [planned(0, 9, 'none'), planned(10, 19, 'gzip')])).toEqual([
      "geth --datadir '/my data' init genesis.json",
      checked('/vault/chain/c/one-block-0-9.rlp'),
      "geth --datadir '/my data' import /vault/chain/c/one-block-0-9.rlp",
      checked('/vault/chain/c/one-block-10-19.rlp.gz'),
      "geth --datadir '/my data' import /vault/chain/c/one-block-10-19.rlp.gz",
    ]);
  });

  test('a restore decompresses a block file that the client cannot read, and deletes it after import', () => {
    expect(steps('geth', [planned(0, 9, 'zstd')])).toEqual([
      "geth --datadir '/my data' init genesis.json",
      'mkdir -p /scratch',
      checked('/vault/chain/c/one-block-0-9.rlp.zst'),
      'zstd -dc --long=31 /vault/chain/c/one-block-0-9.rlp.zst > /scratch/blocks.rlp',
      "geth --datadir '/my data' import /scratch/blocks.rlp",
      'rm /scratch/blocks.rlp',
    ]);
  });

  test('the Besu restore commands check and unzip a block file, then import it with the genesis file', () => {
    expect(steps('besu', [planned(0, 9, 'gzip')])).toEqual([
      'mkdir -p /scratch',
      checked('/vault/chain/c/one-block-0-9.rlp.gz'),
      'gzip -dc /vault/chain/c/one-block-0-9.rlp.gz > /scratch/blocks.rlp',
      "besu '--data-path=/my data' --genesis-file=genesis.json blocks import --format=RLP --from=/scratch/blocks.rlp",
      'rm /scratch/blocks.rlp',
    ]);
  });

  test('GoQuorum restore commands turn off private transactions unless PRIVATE_CONFIG is already set', () => {
    expect(steps('quorum', [planned(0, 9, 'none')]).filter((line) => line.includes('geth'))).toEqual([
      `PRIVATE_CONFIG="\${PRIVATE_CONFIG:-ignore}" geth --datadir '/my data' init genesis.json`,
      `PRIVATE_CONFIG="\${PRIVATE_CONFIG:-ignore}" geth --datadir '/my data' import /vault/chain/c/one-block-0-9.rlp`,
    ]);
    expect(CLIENT_COMMANDS.quorum.notInFiles.join()).toMatch(/Tessera.*raft-wal/s);
  });

  test('the manual chain restore commands download a file from S3, check it, import it and delete the copy', () => {
    expect(steps('geth', [planned(0, 9, 'none')], 's3://bucket/prefix').slice(2)).toEqual([
      'aws s3 cp s3://bucket/prefix/chain/c/one-block-0-9.rlp /scratch/one-block-0-9.rlp',
      checked('/scratch/one-block-0-9.rlp'),
      "geth --datadir '/my data' import /scratch/one-block-0-9.rlp",
      'rm /scratch/one-block-0-9.rlp',
    ]);
  });
});

describe('the genesis to import with', () => {
  const config = { chainId: 1, istanbulBlock: 0, isQuorum: true };

  test('outdated consensus settings in a genesis file are converted to those that GoQuorum’s import reads', () => {
    const genesis = { nonce: '0x0', extraData: '0x00', config: { ...config, istanbul: { epoch: 50, policy: 1 } } };
    expect(convertLegacyIstanbulGenesisForImport(genesis, 2)).toEqual({
      changed: true,
      genesis: { ...genesis, config: { ...config, ibft: { epochlength: 50, blockperiodseconds: 2, policy: 1 } } },
    });
  });

  test.each([
    ['QBFT from the start', { epoch: 50, testQBFTBlock: 0 }, { qbft: { epochlength: 50, blockperiodseconds: 1 } }],
    ['an epoch that is left to the client', { epoch: 0 }, { ibft: { epochlength: 30_000, blockperiodseconds: 1 } }],
    [
      'QBFT from a block on',
      { epoch: 50, policy: 0, testQBFTBlock: 9 },
      {
        ibft: { epochlength: 50, blockperiodseconds: 1, policy: 0 },
        transitions: [{ block: 9, algorithm: 'qbft' }],
      },
    ],
  ])('an old genesis file is converted to the format that GoQuorum reads: %s', (_, istanbul, engine) => {
    expect(convertLegacyIstanbulGenesisForImport({ config: { ...config, istanbul } })).toEqual({
      changed: true,
      genesis: { config: { ...config, ...engine } },
    });
  });

  test('converting an old genesis file keeps its scheduled config changes, sorted by block number', () => {
    const early = { block: 3, contractsizelimit: 64 };
    const late = { block: 20, blockperiodseconds: 2 };
    const { genesis } = convertLegacyIstanbulGenesisForImport({
      config: { istanbul: { testQBFTBlock: 9 }, transitions: [early, late] },
    });
    const transitions = [early, { block: 9, algorithm: 'qbft' }, late];
    expect(genesis).toMatchObject({ config: { transitions } });
  });

  test.each([
    ['QBFT', { config: { ...config, qbft: { epochlength: 50 } } }],
    ['Clique', { config: { chainId: 1, clique: { period: 1 } } }],
    [
      'a chain that already has a block period',
      { config: { ...config, istanbul: { epoch: 1 }, ibft: { blockperiodseconds: 2 } } },
    ],
    ['an unknown format', ['nothing']],
  ])('a chain restore does not convert the genesis file of %s', (_name, genesis) => {
    expect(convertLegacyIstanbulGenesisForImport(genesis)).toEqual({ genesis, changed: false });
  });
});

describe('the recorded legacy IBFT network', () => {
  const json = (name: string) => JSON.parse(readFixture(`private-chains/ibft/${name}`).toString());

  test('converting an old-format genesis file gives the settings that restored a real GoQuorum network', () => {
    const { genesis, changed } = convertLegacyIstanbulGenesisForImport(json('genesis.json'));
    const {
      requesttimeoutseconds: _,
      validatorcontractaddress: __,
      ...ibft
    } = json('genesis-restore.json').config.ibft;
    expect(changed).toBe(true);
    expect(genesis).toEqual({ ...json('genesis.json'), config: expect.objectContaining({ ibft }) });
    expect(genesis).not.toHaveProperty('config.istanbul');
  });

  test('a chain restore finds the last block’s state root hash, whether the file is read at once or in chunks', () => {
    const bytes = readFixture('private-chains/ibft/chain-node0.rlp');
    const last = createLastBlockTracker();
    expect(last.getStateRoot()).toBeUndefined();
    for (let at = 0; at < bytes.length; at += 1000) last.push(bytes.subarray(at, at + 1000));
    const again = createLastBlockTracker();
    again.push(bytes);
    expect(last.getStateRoot()).toMatch(/^0x[0-9a-f]{64}$/);
    expect(again.getStateRoot()).toBe(last.getStateRoot());
    // The 4th of its fields: after two others of 32 bytes and one of 20, each with its head.
    const header = bytes.lastIndexOf(Buffer.from(last.getStateRoot()?.slice(2) ?? '', 'hex'));
    expect(header).toBeGreaterThan(bytes.length - 2000);
  });
});
