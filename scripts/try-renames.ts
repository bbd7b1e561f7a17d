import {
  type DBInstance,
  DescribeDBProxyTargetsCommand,
  paginateDescribeDBInstances,
  paginateDescribeDBProxies,
} from '@aws-sdk/client-rds';
import { toTagRecord } from '#aws/snapshots/describe.ts';
import { RESTORED_NODE_TAG } from '#core/restore/rds.ts';
import { buildOldName } from '#core/restore/rds-names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { type DeploymentDeps, NOT_TRIED } from './try-deployment.ts';

type Swap = Readonly<Record<'old' | 'restored', DBInstance>>;

/** The instances whose names `restore run --stack` has swapped, while the old ones exist. */
async function listSwaps({ rds, network = '' }: DeploymentDeps): Promise<Swap[]> {
  const pages = await Array.fromAsync(paginateDescribeDBInstances({ client: rds }, {}));
  const all = pages.flatMap(({ DBInstances = [] }) => DBInstances);
  return all
    .filter(({ TagList }) => toTagRecord(TagList)[RESTORED_NODE_TAG]?.startsWith(`${network}/`))
    .flatMap((restored) => {
      const source = { source: restored.DBInstanceIdentifier ?? '', kind: 'instance', engine: '' } as const;
      return all
        .filter(
          ({ DBInstanceIdentifier: id = '' }) => id === buildOldName(source, { network, id: id.slice(-6) }, sha256),
        )
        .map((old) => ({ old, restored }));
    });
}

const summarize = (outcomes: readonly string[], needs: string): string =>
  [...new Set(outcomes)].join(', ') || `${NOT_TRIED}--network, after \`restore run --stack\` of ${needs}`;

async function findProxyTargets(deps: DeploymentDeps): Promise<string> {
  const swaps = await listSwaps(deps);
  const pages = swaps.length === 0 ? [] : await Array.fromAsync(paginateDescribeDBProxies({ client: deps.rds }, {}));
  const outcomes: string[] = [];
  for (const { DBProxyName } of pages.flatMap(({ DBProxies = [] }) => DBProxies)) {
    const { Targets = [] } = await deps.rds.send(new DescribeDBProxyTargetsCommand({ DBProxyName }));
    for (const [age, { DBInstanceIdentifier }] of swaps.flatMap((swap) => Object.entries(swap)))
      if (Targets.some(({ RdsResourceId }) => RdsResourceId === DBInstanceIdentifier)) outcomes.push(`the ${age} one`);
  }
  return summarize(outcomes, 'a database behind a proxy');
}

const page = 'RDS User Guide, Renaming a DB instance';

/** The claims of `try-on-aws.ts` about a swap of names. They only read. */
export const RENAME_CLAIMS = [
  {
    what: 'the database that an RDS Proxy has after a swap of names',
    page,
    assumed: ['the old one', 'the restored one'],
    observe: findProxyTargets,
  },
  {
    what: 'a password that RDS manages stays with the old instance',
    page,
    assumed: ['it stays'],
    observe: async (deps: DeploymentDeps) => {
      const managed = (await listSwaps(deps)).filter(
        ({ old, restored }) => old.MasterUserSecret ?? restored.MasterUserSecret,
      );
      return summarize(
        managed.map(({ old }) => (old.MasterUserSecret ? 'it stays' : 'it has moved')),
        'an instance with such a password',
      );
    },
  },
  {
    what: 'Aurora’s instances are available in the restored cluster, under their old names',
    page,
    assumed: ['available'],
    observe: async (deps: DeploymentDeps) => {
      const members = (await listSwaps(deps)).filter(
        ({ old, restored }) => old.DBClusterIdentifier !== restored.DBClusterIdentifier,
      );
      return summarize(
        members.map(({ restored }) => restored.DBInstanceStatus ?? ''),
        'a cluster with readers',
      );
    },
  },
];
