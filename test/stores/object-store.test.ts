import { expect, test } from '@jest/globals';
import { createObjectStore, importSdk, type ObjectClient } from '../../src/stores/object-store.ts';

/** A bucket in which every key exists. */
const openFullBucket = (client: Partial<ObjectClient>) =>
  createObjectStore('gs://backups', {}, 'Check the role.', async () => ({
    create: async (_key, body) => void (body instanceof Uint8Array || (await Array.fromAsync(body))),
    readWriteId: async () => 'another write',
    async *list(key) {
      yield { key, size: 1, modifiedAt: new Date() };
    },
    read: () => Promise.reject(new Error('not used')),
    remove: async () => {},
    ...client,
  }));

const refuse = (status: number) => Promise.reject(Object.assign(new Error('refused'), { status }));

test('a store that overwrites is refused', async () => {
  await expect(openFullBucket({}).probe(true)).rejects.toMatchObject({ name: 'VaultUnfit' });
});

test('credentials that may only read fail the probe, although its objects exist', async () => {
  await expect(openFullBucket({ create: () => refuse(403) }).probe(true)).rejects.toMatchObject({
    name: 'VaultUnavailable',
  });
});

test('a retry that collides with its own object has written it', async () => {
  let stored: string | undefined;
  const create: ObjectClient['create'] = (_key, _body, writeId) => {
    stored ??= writeId;
    return refuse(412);
  };
  const { vault } = openFullBucket({ create, readWriteId: async () => stored });
  expect(await vault.putOnce('a', new Uint8Array())).toBe(true);
  expect(await vault.putOnce('a', new Uint8Array())).toBe(false);
});

test('a missing SDK is named, with the command that installs it', async () => {
  await expect(importSdk('@acme/absent')).rejects.toMatchObject({
    name: 'SdkMissing',
    remedy: expect.stringContaining('npm install @acme/absent'),
  });
});
