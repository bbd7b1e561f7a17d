import { isObject } from '#core/parsing/json.ts';
import type { Stage } from './schedule.ts';

type Entry = Record<string, unknown>;

/** Changes the engine's section and the transitions of a genesis. Keys are in lower case, and match any case. */
export interface GenesisEditor {
  get(stage: Stage, key: string): unknown;
  /** `undefined` removes the key, and a transition that has no other. */
  set(stage: Stage, key: string, value: unknown): void;
  /** Adds keys to the transition at `position`, and creates it if necessary. Its own keys take precedence. */
  addTransition(engine: string, position: number, values: Entry): void;
  toText(): string;
}

/** `hasListPerEngine`: Besu's form of `transitions`. */
export function openGenesisEditor(text: string, hasListPerEngine: boolean): GenesisEditor {
  const genesis = JSON.parse(text, keepLargeNumbers) as Entry;
  const config = provide<Entry>(genesis, 'config', {});

  const getList = (engine: string): Entry[] =>
    hasListPerEngine
      ? provide(provide<Entry>(config, 'transitions', {}), engine, [])
      : provide(config, 'transitions', []);

  function findEntry({ engine, transition }: Stage, key: string): Entry {
    if (transition === undefined) return provide<Entry>(config, engine, {});

    // GoQuorum allows several transitions at one block.
    const entries = getList(engine).filter((entry) => read(entry, 'block') === transition);
    return entries.findLast((entry) => read(entry, key) !== undefined) ?? {};
  }

  return {
    get: (stage, key) => read(findEntry(stage, key), key),
    set(stage, key, value) {
      const entry = findEntry(stage, key);
      if (value === undefined) delete entry[findKey(entry, key)];
      else entry[findKey(entry, key)] = value;

      const isEmptyTransition = stage.transition !== undefined && Object.keys(entry).length === 1;
      const list = isEmptyTransition ? getList(stage.engine) : [];
      if (list.includes(entry)) list.splice(list.indexOf(entry), 1);
    },
    addTransition(engine, position, values) {
      const list = getList(engine);
      const entry = list.find((each) => read(each, 'block') === position) ?? { block: position };
      for (const [key, value] of Object.entries(values)) provide(entry, key, value);

      if (!list.includes(entry)) list.push(entry);
      list.sort((one, other) => Number(read(one, 'block')) - Number(read(other, 'block')));
    },
    toText: () => `${JSON.stringify(genesis, undefined, 2)}\n`,
  };
}

const findKey = (entry: Entry, key: string): string =>
  Object.keys(entry).findLast((name) => name.toLowerCase() === key) ?? key;

const read = (entry: unknown, key: string): unknown =>
  isObject(entry) ? (entry as Entry)[findKey(entry as Entry, key)] : undefined;

const provide = <T>(entry: Entry, key: string, initial: T): T => (entry[findKey(entry, key)] ??= initial) as T;

/** JavaScript would round a balance, which changes block 0. */
function keepLargeNumbers(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value;
  return (JSON as unknown as { rawJSON(text: string | undefined): unknown }).rawJSON(context?.source);
}
