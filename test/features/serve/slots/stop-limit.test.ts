import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { countStop, StoppedTooOften } from '#features/serve/slots/stop-limit.ts';

test('a scheduled backup may stop its node at most twice, however often it is retried', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-stops-'));
  const stop = (slot: string, node = 'bank') => countStop(join(folder, 'stops'), node, 'writers', slot);
  await stop('first');
  await stop('first');
  await expect(stop('first')).rejects.toThrow(StoppedTooOften);
  await expect(stop('first', 'other')).resolves.toBeUndefined();
  await expect(stop('second')).resolves.toBeUndefined();
  await rm(folder, { recursive: true });
});
