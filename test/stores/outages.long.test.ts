import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { openStore, openVault } from '#features/shared/vaults.ts';
import { withOutageWaits } from '#io/async/outages.ts';
import { getBucketSettings, withBucketSettings } from '#stores/kinds.ts';
import { isInstalled, STORE_SERVERS, startStoreServer } from '../support/emulators/stores.ts';
import { startOutageProxy } from '../support/outage-proxy.ts';

const MIB = 2 ** 20;
const secrets = { env: {}, readFile: (file: string) => readFile(file, 'utf8'), secretsManager: async () => '' };

for (const name of STORE_SERVERS) {
  (isInstalled(name) ? test : test.skip)(`an upload and a download go on after an outage of ${name}`, async () => {
    const { location, stop } = await startStoreServer(name);
    const { endpoint, link, ...proxy } = await startOutageProxy(getBucketSettings(location)?.endpoint ?? '');
    const vault = await openVault(withBucketSettings(location, { endpoint }), { path: String, secrets });
    // In Jest's sandbox, the AWS SDK drops the codes of socket errors.
    link.answers503 = name === 'MinIO';
    const body = randomBytes(18 * MIB);
    const warnings: string[] = [];
    const warn = (message: string) => {
      warnings.push(message);
      link.bytesLeft = Infinity;
    };
    try {
      await withOutageWaits({ signal: AbortSignal.any([]), warn }, async () => {
        await expect(buffer(vault.read('dump'))).rejects.toMatchObject({ name: 'NoSuchKey' });
        link.bytesLeft = 17 * MIB;
        await vault.writeOnce('dump', Readable.from([body]));
        Object.assign(link, { bytes: 0, bytesLeft: 14 * MIB });
        expect(body.equals(await buffer(vault.read('dump')))).toBe(true);
      });
      expect(link.bytes).toBeLessThan(1.5 * body.length);
      const outage = [expect.stringMatching(/^waiting for .*backups/), expect.stringMatching(/answers again$/)];
      expect(warnings).toEqual([...outage, ...outage]);
    } finally {
      proxy.stop();
      await stop();
    }
  });

  (isInstalled(name) ? test : test.skip)(`a download from ${name} never mixes two versions`, async () => {
    const { location, stop } = await startStoreServer(name);
    try {
      const { vault, janitor } = await openStore(location, { path: String, secrets });
      await vault.putOnce('dump', randomBytes(9 * MIB));
      const replaceAfterFirstChunk = async (_: Uint8Array, index: number) => {
        if (index > 0) return;
        await janitor.remove('dump');
        await vault.putOnce('dump', randomBytes(9 * MIB));
      };

      await expect(Array.fromAsync(vault.read('dump'), replaceAfterFirstChunk)).rejects.toThrow('dump was replaced');
    } finally {
      await stop();
    }
  });
}
