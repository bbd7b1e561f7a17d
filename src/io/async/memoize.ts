/** Calls `load` once for each key, and shares its result. */
export function memoize<Key, Value>(load: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => {
    if (!values.has(key)) values.set(key, load(key));
    return values.get(key) as Value;
  };
}

/** Returns a function that runs `work` at its first call, and gives the same promise at each later one. */
export function memoizeFirstCall<T>(work: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => (result ??= work());
}
