import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { derivePrivateKeyAddress, deriveScriptAddress } from '#protocols/multichain/addresses.ts';
import { describeWithRecordings, getRecordingPath } from '../../support/chain/recordings.ts';

interface Derivation {
  readonly pubkeyhash_version: string;
  readonly scripthash_version: string;
  readonly private_key_version: string;
  readonly checksum_value: string;
  readonly keys: readonly { readonly wif: string; readonly address: string }[];
  readonly p2sh: readonly { readonly redeemScript: string; readonly address: string }[];
  readonly ledger2: Pick<Derivation, 'pubkeyhash_version' | 'private_key_version' | 'checksum_value'> & {
    readonly wif: string;
    readonly address: string;
  };
}

const formOf = (chain: Derivation | Derivation['ledger2']) => ({
  'address-pubkeyhash-version': chain.pubkeyhash_version,
  'address-scripthash-version': 'scripthash_version' in chain ? chain.scripthash_version : '',
  'private-key-version': chain.private_key_version,
  'address-checksum-value': chain.checksum_value,
});

describeWithRecordings('the addresses of a recorded MultiChain network', () => {
  const derivation = () =>
    JSON.parse(readFileSync(getRecordingPath('multichain/derivation.json'), 'utf8')) as Derivation;

  test('MultiChain addresses are derived from private keys, and multisig addresses from their scripts', () => {
    const { keys, p2sh, ...chain } = derivation();
    expect(keys.length).toBe(200);
    const form = formOf({ ...chain, keys, p2sh });
    expect(keys.map(({ wif }) => derivePrivateKeyAddress(wif, form))).toEqual(keys.map(({ address }) => address));
    expect(p2sh.map(({ redeemScript }) => deriveScriptAddress(redeemScript, form))).toEqual(
      p2sh.map(({ address }) => address),
    );
  });

  test('MultiChain addresses differ between chains, and a key of one chain is invalid in another', () => {
    const { ledger2, ...ledger1 } = derivation();
    expect(derivePrivateKeyAddress(ledger2.wif, formOf(ledger2))).toBe(ledger2.address);
    expect(derivePrivateKeyAddress(ledger2.wif, formOf({ ...ledger1, ledger2 }))).toBeUndefined();
  });

  test('no address is derived from a mistyped or truncated key, or from arbitrary text', () => {
    const all = derivation();
    const wif = all.keys[0]?.wif ?? '';
    for (const text of [`${wif.slice(0, -1)}1`, wif.slice(1), wif.slice(0, -3), '', '0OIl', 'hello', `${wif}1`]) {
      expect(derivePrivateKeyAddress(text, formOf(all))).toBeUndefined();
    }
  });
});
