/** Calls `load` once for each key, and shares its result. */
export function memoize<Key, Value>(load: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => values.getOrInsertComputed(key, load);
}

/** Like `memoize`, but calls `load` again after a failure. */
export function memoizeSuccesses<Key, Value>(load: (key: Key) => Promise<Value>): (key: Key) => Promise<Value> {
  const results = new Map<Key, Promise<Value>>();
  const start = (key: Key): Promise<Value> => {
    const result = load(key);
    result.catch(() => results.delete(key));
    return result;
  };
  return (key) => results.getOrInsertComputed(key, start);
}

/** Returns a function that runs `work` at its first call, and gives the same promise at each later one. */
export function memoizeFirstCall<T>(work: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => (result ??= work());
}
