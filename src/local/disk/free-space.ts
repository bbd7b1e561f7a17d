import { defineError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { readFreeBytes } from './disk.ts';

/** The factor by which a set is expected to grow, at most, over the previous one. */
const GROWTH = 1.2;

/** The run was not started, because its set would not fit. */
export const DiskTooFull = defineError('DiskTooFull', 'external');
export type DiskTooFull = InstanceType<typeof DiskTooFull>;

/** Rejects with `DiskTooFull` if the next backup set, estimated from the last one's size, will not fit on disk. */
export async function assertSpaceForNextSet(
  folder: string,
  lastSetBytes: number | undefined,
  readFree: (path: string) => Promise<number> = readFreeBytes,
): Promise<void> {
  if (lastSetBytes === undefined) return;
  const needed = Math.ceil(lastSetBytes * GROWTH);
  const available = await readFree(folder);
  if (available >= needed) return;
  throw new DiskTooFull(
    `the disk of ${folder} has ${formatBytes(available)} free; the next backup will need about ${formatBytes(needed)}`,
    'Free space there, shorten `retention`, or move the vault to a larger disk.',
  );
}
