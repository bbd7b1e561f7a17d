/**
 * Replaces a global function such as `Date.now`, and returns what undoes that. Unlike a spy, the replacement then
 * calls the original, so a package that has kept it meanwhile can be shared with later test files.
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
