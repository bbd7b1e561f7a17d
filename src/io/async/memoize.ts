/** Calls `load` once for each key, and shares its result. */
export function memoize<Key, Value>(load: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => {
    if (!values.has(key)) values.set(key, load(key));
    return values.get(key) as Value;
  };
}
