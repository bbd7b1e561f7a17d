import { setFlagsFromString } from 'node:v8';

/** Sets the factor by which V8 grows its new space (the young generation). V8's default is 2. */
const setV8SemiSpaceGrowthFactor = (factor: 1 | 2): void => setFlagsFromString(`--semi-space-growth-factor=${factor}`);

/**
 * Runs `work` without letting V8 grow its new space. For work that gains nothing from more, such as loading modules
 * or copying files: V8 would allocate 30 MB, and hold them until the process exits.
 */
export async function withoutV8NewSpaceGrowth<T>(work: () => Promise<T>): Promise<T> {
  setV8SemiSpaceGrowthFactor(1);
  try {
    return await work();
  } finally {
    setV8SemiSpaceGrowthFactor(2);
  }
}
