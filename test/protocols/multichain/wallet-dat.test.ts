import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { extractOwnedAddresses } from '#protocols/multichain/state/copied-wallet.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { buildWalletDat } from '../../fakes/multichain/wallet-dat.ts';
import { describeWithRecordings, getRecordingPath } from '../../support/chain/recordings.ts';

describeWithRecordings('a wallet.dat that MultiChain wrote', () => {
  const file = (name: string) => readFileSync(getRecordingPath(`multichain/${name}`));
  // Called in the tests, because Jest runs the body of a skipped suite too.
  const readRecording = () => {
    const { keys, pubkeyhash_version, checksum_value } = JSON.parse(file('derivation.json').toString());
    const form = { 'address-pubkeyhash-version': pubkeyhash_version, 'address-checksum-value': checksum_value };
    const wallet = file('files/backupwallet.wallet.dat');
    return { keys, form, wallet };
  };

  test('parsing a real MultiChain wallet file finds the node’s addresses, but not its spare, unused keys', () => {
    const { keys, form, wallet } = readRecording();
    const addresses = extractOwnedAddresses(wallet, form);
    expect(addresses).toHaveLength(200);
    expect(addresses?.toSorted()).toEqual(keys.map(({ address }: { address: string }) => address).toSorted());
    const dump = file('files/dumpwallet.txt').toString();
    const dumped = [...dump.matchAll(/^\S+ \S+ label=.*# addr=(\S+)$/gm)].map(([, address]) => address);
    expect(addresses?.toSorted()).toEqual(dumped.toSorted());
  });

  test('a wallet.dat is not read if it is truncated, or has another format', () => {
    const { form, wallet } = readRecording();
    expect(extractOwnedAddresses(wallet.subarray(0, -1), form)).toBeUndefined();
    expect(extractOwnedAddresses(file('files/dumpwallet.txt'), form)).toBeUndefined();
    const wrongLength = Buffer.from(wallet);
    wrongLength[28] = 255;
    expect(extractOwnedAddresses(wrongLength, form)).toBeUndefined();
  });
});

test('the mock MultiChain node used in tests writes a wallet file from which its addresses can be read', () => {
  const { chain, keys } = makeNetwork(5);
  const addresses = extractOwnedAddresses(buildWalletDat(keys.slice(0, 3), keys.slice(3)), chain.parameters);
  expect(addresses).toEqual(keys.slice(0, 3).map(({ address }) => address));
});
