import { listPairedDumps } from '#protocols/canton/orderer/layout.ts';
import { hasPeersByDefault } from '#protocols/canton/orderer/outlook.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { SetNode } from '../nodes.ts';
import type { Path, PathProblem } from '../yaml/source-map.ts';
import { getLayout } from './layout.ts';
import { getQuiesceStatus } from './topology.ts';

/** Why a dump shares its moment with those of other databases, which no standby can do. */
export const SHARED_MOMENTS = {
  quiesce: 'with `quiesce`, all databases are dumped at one moment',
  pair: 'an orderer and its sequencer are dumped at one moment',
} as const;

/** Says why the config alone keeps a component's dump on the primary. */
export function findSharedMoment(node: SetNode, component: string): string | undefined {
  if (getQuiesceStatus(node) === 'yes') return SHARED_MOMENTS.quiesce;
  // A task takes only one dump.
  if (node.fargate !== undefined) return undefined;

  const hasPeers = hasPeersByDefault(getProtocol(node.protocol));
  const pairs = listPairedDumps(getLayout(node));
  const paired = pairs.flatMap(({ orderer, sequencer }) => (hasPeers ? [orderer] : [orderer, sequencer]));
  return paired.some((each) => each.component === component) ? SHARED_MOMENTS.pair : undefined;
}

/** Finds each `dumpFrom` that has no dump to serve, or that would fail every backup. */
export function* findStandbyProblems(node: SetNode, path: Path): Generator<PathProblem> {
  const { servers } = getLayout(node);

  for (const [component, { dumpFrom }] of Object.entries(node.components)) {
    if (dumpFrom === undefined) continue;
    const at = [...path, 'components', component, 'dumpFrom'];

    if (servers.has(component)) {
      yield [
        at,
        'this database is backed up by snapshots or pgBackRest, not by dumps. Remove `dumpFrom`',
        { atKey: true },
      ];
      continue;
    }

    const sharedMoment = dumpFrom.required === true ? findSharedMoment(node, component) : undefined;
    if (sharedMoment !== undefined)
      yield [at, `${sharedMoment}, which only their primaries can do. Remove \`dumpFrom\``, { atKey: true }];
  }
}
