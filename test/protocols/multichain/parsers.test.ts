import { parseMultisigScript } from '#protocols/multichain/multisig.ts';
import { createTarReader } from '#protocols/multichain/state/tar.ts';
import { extractOwnedPublicKeys } from '#protocols/multichain/state/wallet-dat.ts';
import { WALLET_FILE_CONTENT, WALLET_FILE_READINGS } from '#protocols/multichain/wallet-file-formats.ts';
import { buildWalletDat } from '../../fakes/multichain/wallet-dat.ts';
import { writeTar } from '../../support/chain/tar.ts';
import { testTextWithDamage, testWithDamage } from '../../support/damage.ts';

testWithDamage(
  'a MultiChain wallet',
  () => buildWalletDat([]),
  (bytes) => WALLET_FILE_READINGS[WALLET_FILE_CONTENT]?.(bytes) && extractOwnedPublicKeys(bytes),
);
testWithDamage(
  'a MultiChain data folder',
  () =>
    writeTar([
      { name: 'blocks/', type: '5' },
      { name: 'params.dat', bytes: Buffer.from('a = 1') },
    ]),
  (bytes) => {
    const paths: string[] = [];
    const reader = createTarReader(({ path }) => paths.push(path));
    reader.push(bytes);
    reader.end();
    return paths;
  },
);
testTextWithDamage('a multisig script', `5121${'02'.repeat(33)}21${'03'.repeat(33)}52ae`, parseMultisigScript);
