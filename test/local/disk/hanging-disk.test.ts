import { expect, test } from '@jest/globals';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { FakeTime } from '../../fakes/fake-time.ts';

const NEVER = AbortSignal.any([]);

test('a disk operation may take hours without timing out, as long as the disk responds', async () => {
  const time = new FakeTime('2026-11-21T00:00Z');
  const work = () => time.pause(7200).then(() => 'copied');
  const result = withHangingDiskGuard('/slow', NEVER, work, { pause: time.pause, probe: async () => {} });
  await time.pass('2026-11-21T02:01Z');
  expect(await result).toBe('copied');
});

test('a disk that stops responding fails the running operation, and gets no new one until it responds', async () => {
  const time = new FakeTime('2026-11-21T00:00Z');
  const disk = Promise.withResolvers<string>();
  let calls = 0;
  const work = () => (calls++, disk.promise);
  const run = () => withHangingDiskGuard('/gone', NEVER, work, { pause: time.pause, probe: () => disk.promise });
  const first = run().catch((error: unknown) => error);
  await time.pass('2026-11-21T00:11Z');
  expect(await first).toMatchObject({ message: '/gone has not answered for 10 minutes' });
  await expect(run()).rejects.toMatchObject({ name: 'VaultUnavailable' });
  expect(calls).toBe(1);
  disk.resolve('copied');
  await time.pass('2026-11-21T00:12Z');
  expect(await run()).toBe('copied');
});
