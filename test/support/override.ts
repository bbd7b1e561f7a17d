/**
 * Replaces a global function such as `Date.now`, and returns what undoes that. Unlike a spy, it records no
 * calls, and a package that has kept the replacement reaches the original again after the undo.
 */
export function overrideFunction<Owner extends object, Name extends keyof Owner>(
  owner: Owner,
  name: Name,
  replacement: (...args: never[]) => unknown,
): () => void {
  const original = owner[name] as typeof replacement;
  let current = replacement;
  const forward = (...args: never[]) => current.apply(owner, args);
  Object.assign(owner, { [name]: Object.setPrototypeOf(forward, original) });
  return () => {
    current = original;
    if (owner[name] === forward) Object.assign(owner, { [name]: original });
  };
}
