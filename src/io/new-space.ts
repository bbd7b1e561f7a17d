import { setFlagsFromString } from 'node:v8';

/** By how much V8 enlarges the space for new objects when many of them stay. 2 is its default. */
const growBy = (factor: 1 | 2): void => setFlagsFromString(`--semi-space-growth-factor=${factor}`);

/**
 * Does work during which V8 makes no more room for new objects. For work that gains nothing from it, such as loading
 * modules or copying files: V8 would take 30 MB, and keep them for as long as the process runs.
 */
export async function inLittleSpace<T>(work: () => Promise<T>): Promise<T> {
  growBy(1);
  try {
    return await work();
  } finally {
    growBy(2);
  }
}
