type AnyFunction = (...args: never[]) => unknown;

/** Generic functions lose their type parameters here. */
type Replacement<F extends AnyFunction> = NoInfer<(...args: Parameters<F>) => ReturnType<F>>;

interface Indirection<F> {
  current: F;
}

/**
 * Replaces one of the product's functions for all of its callers, and returns a function that undoes this. It works
 * only in the bundle: `bundle.ts` finds these calls in the source, and makes the functions that they name replaceable.
 */
export function replaceFunction<F extends AnyFunction>(target: F, create: (real: F) => Replacement<F>): () => void {
  const { indirection } = target as F & { indirection?: Indirection<F> };
  if (indirection === undefined) throw new Error(`${target.name} is not replaceable in this bundle`);
  const before = indirection.current;
  indirection.current = create(before) as unknown as F;
  return () => {
    indirection.current = before;
  };
}
