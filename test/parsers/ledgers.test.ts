import { readFileSync } from 'node:fs';
import { beforeAll } from '@jest/globals';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';
import { defineError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { parseGenesis } from '#features/verify/genesis.ts';
import { unwrapVersionedMessage, wrapVersionedMessage } from '#protocols/canton/protobuf.ts';
import { Outline } from '#protocols/canton/splice/disaster/outline.ts';
import { readIdentityKeys } from '#protocols/canton/splice/identity-keys.ts';
import { createJsonToRlpBlockRebuilder } from '#protocols/ethereum/blocks/json-block.ts';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { createBlockVerifier } from '#protocols/ethereum/blocks/verify-blocks.ts';
import { readFileParts } from '#protocols/ethereum/files/parts.ts';
import { createPrivateTransactionScanner } from '#protocols/ethereum/restore/private-state.ts';
import { createSealReaderFactory, type SealReader } from '#protocols/ethereum/seals/seal-reader.ts';
import { feedVerifier } from '#protocols/ethereum/verify-file.ts';
import { splitIntoChunks } from '../support/bytes.ts';
import { writeTar } from '../support/chain/tar.ts';
import { testTextWithDamage, testWithDamage } from '../support/damage.ts';
import { readFixture } from '../support/fixtures.ts';
import { exportIdentities, ROTATED } from '../support/sets/rotated-participant.ts';

const readPlainFixture = (name: string): Buffer => readFileSync(new URL(`../fixtures/${name}`, import.meta.url));
const GENESIS = readPlainFixture('besu/qbft/genesis.json').toString();

let keccak: Keccak;
let openSeals: () => SealReader;
beforeAll(async () => {
  keccak = await createKeccak256();
  openSeals = await createSealReaderFactory(keccak, parseGenesis(GENESIS).consensus);
});

async function verifyBlocks(bytes: Buffer, seals?: SealReader): Promise<unknown[]> {
  return Array.fromAsync(readFileParts(splitIntoChunks(bytes, 4096), 'blocks', keccak), async (part) => {
    if ('sums' in part) return part;
    const verifier = createBlockVerifier(keccak, 'auto', seals?.readBlock);
    await feedVerifier(part.blocks, verifier);
    return [verifier.report(), seals?.getSpans()];
  });
}

async function readFirstBlocks(): Promise<Buffer> {
  const blocks = splitBlocks(splitIntoChunks(readFixture('besu/qbft/blocks.rlp'), 4096));
  return Buffer.concat((await Array.fromAsync(blocks, (block) => Buffer.from(block))).slice(0, 2));
}

testWithDamage('blocks and their seals', readFirstBlocks, (bytes) => verifyBlocks(bytes, openSeals()));
testWithDamage('blocks for their private transactions', readFirstBlocks, (bytes) => {
  const scanner = createPrivateTransactionScanner('besu');
  scanner.push(bytes);
  return scanner.getHashes();
});
testWithDamage('an Era1 file', () => readPlainFixture('era/unknown-00000-6905b6b9.era1'), verifyBlocks);
testWithDamage('an EraE file', () => readPlainFixture('era/unknown-00000-1a7580dc-noproofs.ere'), verifyBlocks);
testWithDamage(
  'a list of checksums',
  () => writeTar([{ name: 'SHA256SUMS', bytes: Buffer.from(`${'ab'.repeat(32)}  blocks.rlp\n`.repeat(2)) }]),
  verifyBlocks,
);
testTextWithDamage('a genesis', JSON.stringify({ ...JSON.parse(GENESIS), alloc: {} }), parseGenesis);
testTextWithDamage('a genesis for its backup', '{"alloc":{"0x1":{"balance":1e30,"key":"a\\""}},"n":-1}', (text) =>
  tryParseJson(text) === undefined ? undefined : toPublicGenesis(text),
);

interface Call {
  readonly method: string;
  readonly params: readonly unknown[];
  readonly reply: { readonly result: unknown };
}

testWithDamage(
  'a block in JSON',
  () => {
    const calls = JSON.parse(readFixture('besu/qbft/rpc.json').toString()) as Call[];
    const call = calls.find(({ method, params }) => method === 'eth_getBlockByNumber' && params[0] === '0x3');
    return JSON.stringify(call?.reply.result);
  },
  (bytes) => createJsonToRlpBlockRebuilder(keccak)(tryParseJson(bytes), []),
);

testWithDamage('a message of Canton', () => wrapVersionedMessage(Buffer.alloc(200, 1)), unwrapVersionedMessage);

const IDENTITIES = exportIdentities(ROTATED);
testWithDamage(
  'the topology in a validator’s identities',
  () => Buffer.from(IDENTITIES.authorizedStoreSnapshot, 'base64'),
  (bytes) => readIdentityKeys({ ...IDENTITIES, authorizedStoreSnapshot: Buffer.from(bytes).toString('base64') }),
);

const Refused = defineError('Refused', 'violation');

testWithDamage(
  'a data snapshot of Splice',
  () => JSON.stringify({ id: 'a"b', data: { list: [1, 'two'] }, more: [{ data: null }] }),
  (bytes) =>
    new Outline('data', (why) => {
      throw new Refused(why, 'Use another.');
    }).consumeAndExtractFieldBytes(bytes),
);
