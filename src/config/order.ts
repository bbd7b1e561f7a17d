import { LedgerholdError } from '../core/errors.ts';
import { ComponentName } from '../core/names.ts';
import type { Run } from '../core/sets/run.ts';
import { type OneMoment, type Placed, type SourceIdentity, waves } from '../core/sets/waves.ts';
import type { Protocol } from '../protocols/protocol.ts';
import { fetchedOf, ledgerNamed, protocolNamed, setLedgerNamed } from '../protocols/registry.ts';
import type { AnyNode, ComponentConfig, EthereumNode, PostgresConfig, SetNode } from './nodes.ts';
import { payloadNodes } from './payloads.ts';
import type { Places } from './places.ts';
import { type Path, type Problem, problemAt } from './problems.ts';
import type { Config } from './schema.ts';
import { oneMomentOf, quietProblems, topologyProblems } from './topology.ts';

export interface ConfiguredComponent extends Placed {
  readonly path: Path;
  /** The one component that it reads from. */
  readonly reads?: string;
}

/** A component as a run names it. */
export const named = ({ component, role, reads }: ConfiguredComponent): Run['components'][number] => ({
  component: ComponentName.parse(component),
  role,
  ...(reads !== undefined && { reads: ComponentName.parse(reads) }),
});

/** The components of a node. `resolved` returns the database that a component's address leads to, if known. */
export function componentsOf(
  node: SetNode,
  path: Path,
  resolved?: (component: string) => SourceIdentity | undefined,
): ConfiguredComponent[] {
  const databases = Object.entries(node.components).map(([component, { role = component, reads, ...source }]) => ({
    component,
    role,
    ...(reads !== undefined && { reads }),
    path: [...path, 'components', component],
    source: source.postgres === undefined ? instanceOf(source) : (resolved?.(component) ?? unresolved(source.postgres)),
  }));
  const fetched = fetchedOf(node);
  return [
    ...fetched.map(({ component, source: { at } }) => ({
      component,
      role: component,
      path: [...path, component],
      source: { kind: 'other', at } as const,
    })),
    ...databases,
  ];
}

/** Whether a node's backups are a chain's history. */
export const isChainNode = (node: AnyNode): node is EthereumNode => ledgerNamed(node.protocol).keeps === 'chain';

/** Whether a node's backups are sets. */
export const isSetNode = (node: AnyNode): node is SetNode => !isChainNode(node);

/** Problems with names, order and roles of all nodes. Secret addresses are compared by the names of their secrets. */
export function orderProblems({ nodes }: Config, places: Places): Problem[] {
  const names = nodes.map(({ name }) => name);
  const taken = payloadNodes({ nodes }).map(({ name }) => name);
  return nodes.flatMap((node, index) => {
    const path = ['nodes', index];
    const twice = names.indexOf(node.name) < index;
    return [
      ...(twice ? [problemAt([...path, 'name'], 'another node has this name', places)] : []),
      ...(taken.includes(node.name)
        ? [problemAt([...path, 'name'], 'this name is used for the sets of a chain’s private payloads', places)]
        : []),
      ...(isSetNode(node) ? [...nodeProblems(node, path, places), ...volumeProblems(node, path, places)] : []),
    ];
  });
}

/** The positions of a volume's database are known only if nothing writes while its snapshot is taken. */
function volumeProblems(node: SetNode, path: Path, places: Places): Problem[] {
  const { writers } = setLedgerNamed(node.protocol);
  if (writers?.(node) !== undefined) return [];
  const message =
    writers === undefined
      ? `a volume can be captured only where \`quiesce\` stops all programs that write, which ${node.protocol} does not have. Remove it to get a dump`
      : 'a snapshot of a volume needs `quiesce` on its node: the commands that stop and start all programs that write. Add it, or remove `volume` to get a dump';
  return Object.entries(node.components).flatMap(([component, { postgres }]) =>
    postgres?.volume === undefined
      ? []
      : [problemAt([...path, 'components', component, 'postgres', 'volume'], message, places, { atKey: true })],
  );
}

function nodeProblems(node: SetNode, path: Path, places: Places): Problem[] {
  const [components, protocol] = [componentsOf(node, path), protocolNamed(node.protocol)];
  const refused = refusal(components, protocol, oneMomentOf(node));
  const missing = Object.entries(protocol.roles)
    .filter(([role, { required }]) => required && !components.some((component) => component.role === role))
    .map(([role, { holds }]) => problemAt([...path, 'components'], `no component is the ${role} (${holds})`, places));
  const wrong = [...topologyProblems(components, protocol), ...quietProblems(node, path)].map((each) =>
    problemAt(each.path, each.message, places),
  );
  return [
    ...(refused === undefined
      ? []
      : [problemAt(refused.path, `${refused.error.message}. ${refused.error.remedy}`, places, { atKey: true })]),
    ...missing,
    ...wrong,
  ];
}

/** The first component that conflicts with the ones before it. */
export function refusal(
  components: readonly ConfiguredComponent[],
  protocol: Protocol,
  oneMoment: OneMoment,
): { readonly path: Path; readonly error: LedgerholdError } | undefined {
  for (const [index, { path }] of components.entries()) {
    try {
      waves(components.slice(0, index + 1), protocol, oneMoment);
    } catch (error) {
      if (error instanceof LedgerholdError) return { path, error };
      throw error;
    }
  }
  return undefined;
}

const instanceOf = ({ rds, rdsCluster }: Pick<ComponentConfig, 'rds' | 'rdsCluster'>): SourceIdentity => ({
  kind: 'instance',
  instance: rds ?? rdsCluster ?? '',
});

/** Compares addresses by their text in the config: the same text means the same database. */
function unresolved({ url, via = '' }: PostgresConfig): SourceIdentity {
  const words = typeof url === 'string' ? url : Object.entries(url).flat().join(' ');
  return { kind: 'database', server: via === '' ? 'its server' : `the server of ${via}`, database: words };
}
