import { createLockClock } from '#aws/s3/bucket-lock.ts';
import { createLockRenewer } from '#aws/s3/locks.ts';
import { createObjectLockResolver } from '#aws/s3/object-lock.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { startLockingServer } from '#test/support/emulators/locked-bucket.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const FILES = chooseSize(1200, 10);
const LIMIT = 2;

/** The requests of one renewal on MinIO, half a period after the files were written, against those that wrote them. */
export async function run(): Promise<BenchResult> {
  const server = await startLockingServer();
  try {
    const { client, endpoint } = server;
    const options = { client, bucket: (await server.createBucket('locked')).bucket };
    let requests = 0;
    client.middlewareStack.add(
      (next) => (args) => {
        requests += 1;
        return next(args);
      },
      { step: 'deserialize' },
    );
    const countPerFile = async (work: () => Promise<unknown>) => {
      requests = 0;
      await work();
      return requests / FILES;
    };
    const now = createLockClock(options, endpoint);
    const vault = createS3Vault({ ...options, lockFor: createObjectLockResolver(DEFAULT_LOCK, now) });
    const keys = Array.from({ length: FILES }, (_, n) => `sets/bank/runs/slot-${n}/1/participant.dump`);
    const writes = await countPerFile(() => mapConcurrent(keys, (key) => vault.putOnce(key, Buffer.from(key))));
    const last = await now();
    const later = async () => new Date((await now()).getTime() + (DEFAULT_LOCK.artifactDays / 2 + 1) * 86_400_000);
    const ours = await countPerFile(async () => {
      const { renewed } = await createLockRenewer(options, DEFAULT_LOCK, later)({ last });
      if (renewed !== FILES) throw new Error(`${renewed} of ${FILES} locks were renewed`);
    });
    return {
      name: 'locks',
      unit: 'requests for each file',
      ours,
      peer: { name: 'writing the files', value: writes },
      ratio: ours / writes,
      limit: { name: 'at most', value: LIMIT },
    };
  } finally {
    await server.stop();
  }
}
