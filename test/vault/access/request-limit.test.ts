import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { forwardVault } from '#vault/access/forward.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

function readFromServer(maxConnections: number): Promise<unknown[]> {
  let open = 0;
  const get = async (): Promise<Uint8Array> => {
    if (open >= maxConnections) throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
    open += 1;
    await setImmediate();
    open -= 1;
    return Uint8Array.of(1);
  };

  const vault = withRequestLimit({ ...forwardVault(new MemoryVault()), get });
  return Promise.all(Array.from({ length: 200 }, () => vault.get('key')));
}

test('all requests succeed on a server that allows only eight connections', async () => {
  expect(await readFromServer(8)).toHaveLength(200);
});

test('a server that resets every connection is reported', async () => {
  await expect(readFromServer(0)).rejects.toThrow('socket hang up');
});
