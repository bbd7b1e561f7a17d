import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Sets the factor by which V8 grows its new space (the young generation). V8's default is 2. */
const setV8SemiSpaceGrowthFactor = (factor: 1 | 2): void => setFlagsFromString(`--semi-space-growth-factor=${factor}`);

let runningWithoutGrowth = 0;

/**
 * Runs `work` without letting V8 grow its new space. For work that gains nothing from more, such as loading modules
 * or copying files: V8 would allocate 30 MB, and hold them until the process exits.
 */
export async function withoutV8NewSpaceGrowth<T>(work: () => Promise<T>): Promise<T> {
  runningWithoutGrowth += 1;
  setV8SemiSpaceGrowthFactor(1);
  try {
    return await work();
  } finally {
    runningWithoutGrowth -= 1;
    if (runningWithoutGrowth === 0) setV8SemiSpaceGrowthFactor(2);
  }
}

let collectGarbage: NodeJS.GCFunction | undefined;

/** Frees short-lived buffers now. They hardly fill the new space, so V8 lets tens of megabytes of them pile up. */
export function collectV8NewSpace(): void {
  if (collectGarbage === undefined) {
    // Only a context that is created after this flag has the function.
    setFlagsFromString('--expose-gc');
    collectGarbage = runInNewContext('globalThis.gc') as NodeJS.GCFunction | undefined;
  }
  collectGarbage?.({ type: 'minor' });
}
