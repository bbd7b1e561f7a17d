import { type AnyPropTable, CHAIN_PROPS, NETWORK_PROPS, NODE_PROPS } from './prop-table.ts';

/** The config key and the path of each prop, also of nested ones. */
function listKeys(table: AnyPropTable): (readonly [key: string, prop: string])[] {
  return Object.entries(table).flatMap(([prop, { key, fields = {} }]) => {
    if (key === null) return [];
    const nested = listKeys(fields as AnyPropTable).map(
      ([inner, field]) => [`${key}.${inner}`, `${prop}.${field}`] as const,
    );
    return [[key, prop] as const, ...nested];
  });
}

const isWithin = (path: string, key: string): boolean =>
  path === key || path.startsWith(`${key}.`) || path.startsWith(`${key}[`);

/** Writes a path of the config, such as `nodes[0].restore.image`, as that of its prop. Any other stays as it is. */
export function toPropPath(path: string): string {
  const [, node = '', rest = path] = /^(nodes\[\d+\]\.)(.*)$/.exec(path) ?? [];
  const table = node === '' ? NETWORK_PROPS : { ...NODE_PROPS, ...CHAIN_PROPS };

  const matches = listKeys(table as AnyPropTable).filter(([key]) => isWithin(rest, key));
  const [longest] = matches.toSorted(([a], [b]) => b.length - a.length);
  return longest === undefined ? path : node + longest[1] + rest.slice(longest[0].length);
}
