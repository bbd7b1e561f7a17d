import type { Vault } from '../../core/vault.ts';

/** The same vault, which reads each small object only once. For one look at it: later changes are not seen. */
export function readOnce(vault: Vault): Vault {
  const read = new Map<string, Promise<Uint8Array | undefined>>();
  return {
    url: vault.url,
    putOnce: (...given) => vault.putOnce(...given),
    writeOnce: (...given) => vault.writeOnce(...given),
    get: (key, limit) => {
      if (limit !== undefined) return vault.get(key, limit);
      const known = read.get(key);
      if (known !== undefined) return known;
      const found = vault.get(key);
      read.set(key, found);
      found.catch(() => read.delete(key));
      return found;
    },
    read: (...given) => vault.read(...given),
    stat: (...given) => vault.stat(...given),
    list: (...given) => vault.list(...given),
  };
}
