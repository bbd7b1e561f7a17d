import { expect, test } from '@jest/globals';
import {
  createPrivateTransactionScanner,
  detectTesseraLinkSetting,
} from '#protocols/ethereum/restore/private-state.ts';
import { buildToyChain, buildToyTransactions } from '#test/support/chain/toy-chain.ts';

const HASH = new Uint8Array(64).fill(7);
const precompile = (last: number) => Uint8Array.from({ length: 20 }, (_, n) => (n === 19 ? last : 0));
const CONTRACT = new Uint8Array(20).fill(0x7a);

test.each([
  ['quorum', 'v 37', CONTRACT, 37, true],
  ['quorum', 'v 38 and no recipient', new Uint8Array(0), 38, true],
  ['quorum', 'its privacy marker', precompile(0x7a), 2709, true],
  ['quorum', 'a public signature', CONTRACT, 2709, false],
  ['besu', 'its privacy marker', precompile(0x7e), 2709, true],
  ['besu', 'v 37, which is chain 1', CONTRACT, 37, false],
  ['geth', 'v 37, which is chain 1', CONTRACT, 37, false],
] as const)(
  'a %s transaction with %s is classified as private or public by that client’s rules',
  async (client, _, to, v, isPrivate) => {
    const transactions = [...buildToyTransactions(2), [0, 0, 21_000, to, 0, HASH, v, 1, 1]];
    const { blocks } = await buildToyChain([{}, { transactions: buildToyTransactions(3) }, { transactions }]);
    const scanner = createPrivateTransactionScanner(client);
    const bytes = Buffer.concat(blocks);
    for (let at = 0; at < bytes.length; at += 100) scanner.push(bytes.subarray(at, at + 100));
    expect([scanner.getFirstBlock(), scanner.getHashes()]).toEqual(
      isPrivate ? [2, [`0x${'07'.repeat(64)}`]] : [undefined, []],
    );
  },
);

test.each([
  ['quorum', [], {}, 'unset'],
  ['quorum', [], { PRIVATE_CONFIG: '' }, 'unset'],
  ['quorum', [], { PRIVATE_CONFIG: 'IGNORE' }, 'ignored'],
  ['quorum', [], { PRIVATE_CONFIG: 'tm.ipc' }, 'connected'],
  ['quorum', ['--ptm.socket=tm.ipc'], { PRIVATE_CONFIG: 'ignore' }, 'connected'],
  ['besu', ['--privacy-enabled=false'], { PRIVATE_CONFIG: 'tm.ipc' }, 'unset'],
  ['besu', ['--privacy-enabled'], {}, 'connected'],
] as const)(
  'whether %s uses private transactions is read from its arguments %j and environment %j',
  (client, args, environment, link) => {
    expect(detectTesseraLinkSetting(client, args, environment)).toBe(link);
  },
);
