import { parse, stringify, TomlError, type TomlTable } from 'smol-toml';
import { tryOrUndefined } from '#core/errors.ts';

/** Integers are `bigint`, so that they stay apart from floats. Undefined if the text is not TOML. */
export const parseConfigFile = (text: string): TomlTable | undefined =>
  tryOrUndefined(() => parse(text, { integersAsBigInt: true, unsafeKeyBehaviour: 'drop' }), TomlError);

export interface ConfigEntry {
  /** The names of its tables, and then its key. */
  readonly path: readonly string[];
  readonly value: unknown;
}

const isTable = (value: unknown): value is TomlTable =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);

export const listConfigEntries = (table: TomlTable, parents: readonly string[] = []): ConfigEntry[] =>
  Object.entries(table).flatMap(([key, value]) =>
    isTable(value) ? listConfigEntries(value, [...parents, key]) : [{ path: [...parents, key], value }],
  );

export const formatConfigEntries = (entries: readonly ConfigEntry[]): string =>
  stringify(buildTable(entries), { numbersAsFloat: true });

function buildTable(entries: readonly ConfigEntry[]): Record<string, unknown> {
  const byKey = Map.groupBy(entries, ({ path }) => path[0] ?? '');

  const fields = [...byKey].map(([key, below]) => {
    const leaf = below.find(({ path }) => path.length === 1);
    return [key, leaf?.value ?? buildTable(below.map(({ path, value }) => ({ path: path.slice(1), value })))];
  });
  return Object.fromEntries(fields);
}
