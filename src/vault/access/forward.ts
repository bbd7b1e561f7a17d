import type { DamageMemory } from '#core/evidence/record.ts';
import type { Vault } from '#core/vault.ts';

/** A plain object that passes every call on to `vault`. Spread it to replace some of them. */
export const forwardVault = (vault: Vault & DamageMemory): Vault & DamageMemory => ({
  url: vault.url,
  ...(vault.server !== undefined && { server: vault.server }),
  ...(vault.isCached && { isCached: true }),
  putOnce: (...args) => vault.putOnce(...args),
  writeOnce: (...args) => vault.writeOnce(...args),
  get: (...args) => vault.get(...args),
  read: (...args) => vault.read(...args),
  stat: (...args) => vault.stat(...args),
  list: (...args) => vault.list(...args),
  ...(vault.guessFolders && { guessFolders: vault.guessFolders }),
  ...(vault.versions && { versions: vault.versions }),
  ...(vault.describeExpiringCredentials && { describeExpiringCredentials: vault.describeExpiringCredentials }),
  ...(vault.onFileCheck && { onFileCheck: vault.onFileCheck }),
  ...(vault.unrecordedDamage && { unrecordedDamage: vault.unrecordedDamage }),
});
