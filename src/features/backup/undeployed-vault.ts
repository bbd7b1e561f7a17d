import { NoSuchKey, type Vault } from '#core/vault.ts';

const rejectWrite = () => Promise.reject(new TypeError('this vault is not there yet'));

/** A placeholder for the vault that `cdk deploy` will create. It is empty and rejects writes. */
export const undeployedVault: Vault = {
  url: 'the one that `cdk deploy` makes',
  putOnce: rejectWrite,
  writeOnce: rejectWrite,
  get: async () => undefined,
  stat: async () => undefined,
  read: (key) => {
    throw new NoSuchKey(key);
  },
  list: async function* () {},
};
