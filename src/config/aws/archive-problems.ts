import { NodeName } from '#core/names.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { SetNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { toArchiveName } from '../sets/archives.ts';
import type { PathProblem } from '../yaml/source-map.ts';
import { describeMissingCredentials, toProbedDatabase } from './probes.ts';

/** Why a requested archive could never work. Expects the nodes as the user has listed them. */
export function* findArchiveProblems(config: Config): Generator<PathProblem> {
  for (const [index, node] of config.nodes.entries()) {
    if (!isSetNode(node)) continue;
    for (const [path, message] of findNodeProblems(config, node)) yield [['nodes', index, ...path], message];
  }
}

function* findNodeProblems({ aws, nodes }: Config, node: SetNode): Generator<PathProblem> {
  const { archive, pruningWindow } = node;
  if (archive === undefined) return;
  const components = Object.entries(node.components);
  if (aws === undefined || components.length === 0 || components.some(([, { postgres }]) => postgres !== undefined)) {
    yield [
      ['archive'],
      'only a node with all its databases in RDS, in a config with `aws`, has an archive: remove this',
    ];
    return;
  }
  const name = toArchiveName(node.name);
  if (nodes.some((other) => other.name === name))
    yield [['archive'], `it needs the name ${name}, which another node has`];
  if (!NodeName.safeParse(name).success)
    yield [
      ['archive'],
      `${node.name} is too long: a node with an archive has a name of at most 16 characters, because its archive is the node ${toArchiveName('NAME')}`,
    ];
  if ((archive.vpc ?? node.vpc) === undefined)
    yield [['archive'], 'the dump tasks need a network: add `vpc: { id, subnets, securityGroups }`'];
  if (archive.fargate.verifyTls === false)
    yield [['archive', 'fargate', 'verifyTls'], 'an archive always verifies the server’s certificate: remove this'];
  if (pruningWindow !== undefined && archive.every >= pruningWindow) {
    const window = formatSeconds(pruningWindow);
    yield [['archive', 'every'], `the node prunes after ${window}, so archives would miss transactions: write less`];
  }
  for (const [component, each] of components)
    if (toProbedDatabase(component, each) === undefined)
      yield [['components', component], describeMissingCredentials('archive')];
}
