import { NodeName } from '#core/names.ts';
import { getChainCompanionNode } from '../chain/payloads.ts';
import type { AnyNode } from '../nodes.ts';
import type { Config } from '../schema.ts';
import { findArchive, toArchiveName } from './archives.ts';

/** By a node's former name: its name in the config. */
export type CurrentNames = ReadonlyMap<string, string>;

const rename = <Node extends AnyNode>(node: Node, name: string): Node => ({ ...node, name: NodeName.parse(name) });

/** The names of a node that was called `former`, and those of its archive or its companion. */
export function mapFormerNames(config: Config, node: AnyNode, former: string): CurrentNames {
  const names = new Map<string, string>([[former, node.name]]);

  const archive = findArchive(config, node.name);
  if (archive !== undefined) names.set(toArchiveName(former), archive.name);

  const [before, now] = [rename(node, former), node].map(getChainCompanionNode);
  if (before !== undefined && now !== undefined) names.set(before.name, now.name);
  return names;
}

export const getFormerName = (names: CurrentNames | undefined, current: string): string =>
  [...(names ?? [])].find(([, name]) => name === current)?.[0] ?? current;

/** The config in which these nodes have their former names again. It lacks the disabled entries with those names. */
export function toFormerConfig(config: Config, names: CurrentNames): Config {
  const nodes = config.nodes
    .filter(({ name }) => !names.has(name))
    .map((node) => {
      const renamed = rename(node, getFormerName(names, node.name));
      const source = 'archiveOf' in node ? node.archiveOf : undefined;
      return source === undefined ? renamed : { ...renamed, archiveOf: NodeName.parse(getFormerName(names, source)) };
    });
  return { ...config, nodes };
}
