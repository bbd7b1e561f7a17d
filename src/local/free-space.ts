import { bytesText } from '../core/bytes-text.ts';
import { defineError } from '../core/errors.ts';
import { freeBytes } from './disk.ts';

/** A set may be this much larger than the one before. */
const GROWTH = 1.2;

/** The run was not started, because its set would not fit. */
export const DiskTooFull = defineError('DiskTooFull', 'external');
export type DiskTooFull = InstanceType<typeof DiskTooFull>;

/** Rejects with `DiskTooFull` if the next set will not fit. `lastBytes`: size of the last set; undefined: there is none. */
export async function assertRoom(
  folder: string,
  lastBytes: number | undefined,
  free: (path: string) => Promise<number> = freeBytes,
): Promise<void> {
  if (lastBytes === undefined) return;
  const [needed, has] = [Math.ceil(lastBytes * GROWTH), await free(folder)];
  if (has >= needed) return;
  throw new DiskTooFull(
    `the disk of ${folder} has ${bytesText(has)} free; the next set will need about ${bytesText(needed)}`,
    'Free space there, shorten `retention`, or move the vault to a larger disk.',
  );
}
