type AnyFunction = (...args: never[]) => unknown;

/** Generic functions lose their type parameters here. */
type Replacement<F extends AnyFunction> = NoInfer<(...args: Parameters<F>) => ReturnType<F>>;

interface Seam<F> {
  current: F;
}

/**
 * Replaces one of the product's functions for all of its callers, and returns a function that undoes this. It works
 * only in the bundle: `bundle.ts` finds these calls in the source, and makes the functions that they name replaceable.
 */
export function replaceFunction<F extends AnyFunction>(target: F, create: (real: F) => Replacement<F>): () => void {
  const { seam } = target as F & { seam?: Seam<F> };
  if (seam === undefined) throw new Error(`${target.name} is not replaceable in this bundle`);
  const before = seam.current;
  seam.current = create(before) as unknown as F;
  return () => {
    seam.current = before;
  };
}
