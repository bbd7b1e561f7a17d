import { readFile } from 'node:fs/promises';
import { describe, expect } from '@jest/globals';
import { openStore } from '#features/shared/vaults.ts';
import { createStoreDestination } from '#vault/members/store-destination.ts';
import { behavesLikeADestination } from '../conformance/behaves-like-a-destination.ts';
import { behavesLikeAVault } from '../conformance/behaves-like-a-vault.ts';
import { isInstalled, STORE_SERVERS, startStoreServer } from '../support/emulators/stores.ts';

async function start(name: (typeof STORE_SERVERS)[number]) {
  const { location, stop } = await startStoreServer(name);
  const secrets = { env: {}, readFile: (file: string) => readFile(file, 'utf8'), secretsManager: async () => '' };
  return { ...(await openStore(location, { path: String, secrets })), cleanup: stop };
}

for (const name of STORE_SERVERS) {
  (isInstalled(name) ? describe : describe.skip)(`vault storage works on ${name} (skipped unless installed)`, () => {
    behavesLikeAVault(name, () => start(name));
    if (name === 'MinIO') return;
    behavesLikeADestination(
      name,
      async () => {
        const { vault, cleanup } = await start(name);
        return {
          destination: createStoreDestination(async () => vault, vault.url),
          held: (key) => vault.get(key, 2 ** 24).then((bytes) => bytes && Buffer.from(bytes)),
          plant: async (key, bytes) => expect(await vault.putOnce(key, bytes)).toBe(true),
          provide: async () => {},
          cleanup,
        };
      },
      { readsBack: true },
    );
  });
}
