import { NoSuchKey, type Vault } from '../../core/vault.ts';

const refuse = () => Promise.reject(new TypeError('this vault is not there yet'));

/** Stands for the vault that a deployment makes. It is empty, and nothing can be written. */
export const vaultToCome: Vault = {
  url: 'the one that `cdk deploy` makes',
  putOnce: refuse,
  writeOnce: refuse,
  get: async () => undefined,
  stat: async () => undefined,
  read: (key) => {
    throw new NoSuchKey(key);
  },
  list: async function* () {},
};
