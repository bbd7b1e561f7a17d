import { randomBytes } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';

test('a genesis loses its private keys and notes, and keeps the state of its accounts', () => {
  const key = randomBytes(32).toString('hex');
  const state = { balance: '0x1', nonce: 1, code: '0x60', storage: { '0x01': '0x02' } };
  const account = { ...state, privateKey: key, secretKey: key, note: key };
  const text = JSON.stringify({ config: { chainId: 1, _comment: key }, mnemonic: key, alloc: { aa: account } });
  expect(JSON.parse(toPublicGenesis(text))).toEqual({ config: { chainId: 1 }, alloc: { aa: state } });
});

test('large numbers, and digits in strings, stay as they were written', () => {
  const text = String.raw`{"config":{"terminalTotalDifficulty":58750000000000000000001,"name":"a\"1\\","list":[-1.5e3,"2"]}}`;
  expect(toPublicGenesis(text).replaceAll(/\s/g, '')).toBe(text);
});

test.each(['private key', 'nodeKey', 'keys', 'accounts', '_note', '//'])('a field named "%s" is left out', (name) => {
  const text = JSON.stringify({ config: { chainId: 1 }, [name]: 'hidden', alloc: { [name]: 'hidden' } });
  expect(JSON.parse(toPublicGenesis(text))).toEqual({ config: { chainId: 1 }, alloc: {} });
});
