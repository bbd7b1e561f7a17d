import { suggestion } from '../core/nearest.ts';
import type { OneMoment } from '../core/sets/waves.ts';
import type { Protocol } from '../protocols/protocol.ts';
import { setLedgerNamed } from '../protocols/registry.ts';
import type { SetNode } from './nodes.ts';
import type { ConfiguredComponent } from './order.ts';
import type { Path } from './problems.ts';

interface Wrong {
  readonly path: Path;
  readonly message: string;
}

/** What is wrong with how the components of a node depend on each other. */
export const topologyProblems = (components: readonly ConfiguredComponent[], protocol: Protocol): Wrong[] => [
  ...components.flatMap((each) => {
    const message = wrongSource(each, components, protocol);
    return message === undefined ? [] : [{ path: [...each.path, 'reads'], message }];
  }),
  ...onOneInstance(components, protocol),
];

function wrongSource(
  { component, role, reads }: ConfiguredComponent,
  components: readonly ConfiguredComponent[],
  { laws }: Protocol,
): string | undefined {
  if (reads === undefined) return undefined;
  const source = components.find((each) => each.component === reads);
  if (source === undefined) {
    const others = components.map((each) => each.component).filter((name) => name !== component);
    return `this node has no component "${reads}". ${suggestion(reads, others)}`;
  }
  const cycle = cycleFrom(component, components);
  if (cycle !== undefined) return `the components read from each other: ${cycle.join(' → ')}. Remove one \`reads\``;
  const readable = laws.flatMap(({ withinNode, lower, upper }) =>
    withinNode === true && lower.role === role ? [upper.role] : [],
  );
  if (readable.includes(source.role)) return undefined;
  const hint = readable.length === 0 ? 'Remove `reads`' : `Name a component with the role ${readable.join(' or ')}`;
  return `${reads} has the role ${source.role}, and is not what this ${role} reads from. ${hint}`;
}

/** The way from a component back to itself. */
function cycleFrom(start: string, components: readonly ConfiguredComponent[]): string[] | undefined {
  const way = [start];
  for (let next = start; way.length <= components.length + 1; ) {
    const source = components.find(({ component }) => component === next)?.reads;
    if (source === undefined) return undefined;
    way.push(source);
    if (source === start) return way;
    next = source;
  }
  return undefined;
}

/** Components that would be lost together, although there are several so that one survives. */
function onOneInstance(components: readonly ConfiguredComponent[], { roles }: Protocol): Wrong[] {
  return components.flatMap((each, index) => {
    const { component, role, source, path } = each;
    if (roles[role]?.ownInstance !== true || source?.kind !== 'instance') return [];
    const other = components.slice(0, index).find((earlier) => {
      return (
        earlier.role === role && earlier.source?.kind === 'instance' && earlier.source.instance === source.instance
      );
    });
    if (other === undefined) return [];
    const both = `${other.component} and ${component} are on the same instance, ${source.instance}`;
    return [{ path, message: `${both}: both would be lost together. Give each ${role} an instance of its own` }];
  });
}

/** What no set of a node can prove, or proves only by a stricter rule than needed. */
export function topologyWarnings(
  components: readonly Pick<ConfiguredComponent, 'component' | 'role' | 'reads'>[],
  { laws }: Pick<Protocol, 'laws'>,
): string[] {
  const named = (role: string) => components.filter((each) => each.role === role);
  const listed = (parts: readonly { readonly component: string }[]) =>
    parts.map(({ component }) => component).join(', ');
  return laws.flatMap(({ withinNode, lower, upper }) => {
    const readers = named(lower.role).filter(({ reads }) => reads === undefined);
    const sources = named(upper.role);
    if (withinNode !== true || readers.length === 0 || sources.length === 1) return [];
    return sources.length === 0
      ? `${listed(readers)}: no ${upper.role} is in this node, so no set proves that they fit.`
      : `${listed(readers)}: compared with every ${upper.role} (${listed(sources)}), which can refuse good sets. Write \`reads: NAME\`.`;
  });
}

/** Whether a run stops what writes to the node, and so captures all of its databases at one moment. */
export function oneMomentOf(node: SetNode): OneMoment {
  const { writers } = setLedgerNamed(node.protocol);
  if (writers === undefined) return 'no';
  return writers(node) === undefined ? 'possible' : 'yes';
}

/** Databases in RDS of which a run could not check that nothing writes to them. */
export function quietProblems(node: SetNode, path: Path): Wrong[] {
  if (oneMomentOf(node) !== 'yes') return [];
  return Object.entries(node.components).flatMap(([component, { postgres, positions }]) => {
    if (postgres !== undefined || positions !== undefined) return [];
    const message =
      'with `quiesce`, a run checks that nothing writes to this database. Give its user and name: positions: { url: … }';
    return [{ path: [...path, 'components', component], message }];
  });
}
