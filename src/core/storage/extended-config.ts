import { isObject } from '../parsing/json.ts';

/**
 * Removes `dumpFrom` from a config. Version 0.10.0 refuses unknown keys, and needs none of these to restore a backup.
 * Undefined if the config has none.
 */
export function omitExtendedKeys(config: object): object | undefined {
  if (!('nodes' in config) || !Array.isArray(config.nodes)) return undefined;

  const nodes = config.nodes.map((node: object) => {
    if (!('components' in node) || !isObject(node.components)) return node;
    const components = Object.entries(node.components).map(([name, { dumpFrom: _, ...rest }]) => [name, rest]);
    return { ...node, components: Object.fromEntries(components) };
  });

  return JSON.stringify(nodes) === JSON.stringify(config.nodes) ? undefined : { ...config, nodes };
}

/** Whether a path such as `nodes[0].components.app.dumpFrom.via` leads into what `omitExtendedKeys` removes. */
export const isExtendedPath = (path: string): boolean => /^nodes\[\d+\]\.components\.[^.]+\.dumpFrom\./.test(path);
