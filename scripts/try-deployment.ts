import { randomUUID } from 'node:crypto';
import {
  type DBSnapshot,
  DeleteDBInstanceCommand,
  DescribeDBInstancesCommand,
  DescribeEventsCommand,
  paginateDescribeDBSnapshots,
  RDSClient,
  RestoreDBInstanceFromDBSnapshotCommand,
  waitUntilDBInstanceAvailable,
} from '@aws-sdk/client-rds';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { extractCredentials } from '#aws/clients/assumed-role.ts';
import { getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { getCopyRequestTime } from '#core/copies/copies.ts';
import { buildNewName } from '#core/restore/rds-names.ts';
import { MAX_STALL_SECONDS } from '#core/snapshots/rds.ts';
import { sha256 } from '#io/crypto/digest.ts';

export interface DeploymentDeps {
  readonly account: string;
  readonly region: string;
  readonly rds: RDSClient;
  /** A deployed network, whose resources are only read. */
  readonly network?: string | undefined;
  /** A role with `grantRestore`, as which one snapshot is restored. */
  readonly role?: string | undefined;
}

/** The start of an outcome if the account has nothing that shows whether a claim holds. */
export const NOT_TRIED = 'needs ';
const DONE = 'done';
const NEEDS_COPIES = `${NOT_TRIED}--network, in the second account, after a copy`;

async function listSnapshots({ rds, network }: DeploymentDeps, kind: 'own' | 'copies'): Promise<DBSnapshot[]> {
  if (network === undefined) return [];
  const prefix = kind === 'own' ? getSnapshotPrefix(network) : `second-${network}-`;
  const pages = await Array.fromAsync(paginateDescribeDBSnapshots({ client: rds }, { SnapshotType: 'manual' }));
  const all = pages.flatMap(({ DBSnapshots = [] }) => DBSnapshots);
  return all.filter(({ DBSnapshotIdentifier }) => DBSnapshotIdentifier?.startsWith(prefix));
}

const readTags = ({ TagList = [] }: DBSnapshot) =>
  Object.fromEntries(TagList.map(({ Key = '', Value = '' }) => [Key, Value]));

const describeStatuses = (snapshots: readonly DBSnapshot[]): string =>
  snapshots.some(({ Status }) => Status === 'available') ? DONE : snapshots.map(({ Status }) => Status).join(', ');

/** From the request to the copy's last event, or until now if it is not complete. RDS keeps events for 14 days. */
async function measureCopySeconds(rds: RDSClient, copy: DBSnapshot): Promise<number | undefined> {
  const request = { SourceType: 'db-snapshot', SourceIdentifier: copy.DBSnapshotIdentifier, Duration: 20_160 } as const;
  const { Events = [] } = await rds.send(new DescribeEventsCommand(request));
  const end = copy.Status === 'available' ? Events.at(-1)?.Date : new Date();
  const start = getCopyRequestTime({ tags: readTags(copy) });
  return end && start && (end.getTime() - start.getTime()) / 1000;
}

async function restoreAsRole(deps: DeploymentDeps): Promise<string> {
  const { rds, region, network = '', role: RoleArn } = deps;
  const snapshot = (await listSnapshots(deps, 'own')).findLast(
    ({ Encrypted, Status }) => Encrypted && Status === 'available',
  );
  if (RoleArn === undefined || snapshot === undefined)
    return `${NOT_TRIED}--role and --network, after a backup of an encrypted instance`;
  const assume = new AssumeRoleCommand({ RoleArn, RoleSessionName: 'try-on-aws' });
  const credentials = extractCredentials(await new STSClient({ region }).send(assume));
  if (credentials === undefined) throw new Error('STS gave incomplete credentials');
  const { DBInstanceIdentifier, DBSnapshotIdentifier } = snapshot;
  const [source] = (await rds.send(new DescribeDBInstancesCommand({ DBInstanceIdentifier }))).DBInstances ?? [];
  // The grant allows only the names that a restore gives.
  const database = { source: 'try-on-aws', kind: 'instance', engine: '' } as const;
  const named = { DBInstanceIdentifier: buildNewName(database, { network, id: randomUUID() }, sha256) };
  await new RDSClient({ region, credentials }).send(
    new RestoreDBInstanceFromDBSnapshotCommand({
      ...named,
      DBSnapshotIdentifier,
      DBSubnetGroupName: source?.DBSubnetGroup?.DBSubnetGroupName,
      VpcSecurityGroupIds: source?.VpcSecurityGroups?.flatMap(({ VpcSecurityGroupId }) => VpcSecurityGroupId ?? []),
      PubliclyAccessible: false,
    }),
  );
  console.log(`Waiting for the instance ${named.DBInstanceIdentifier}. If you stop this, delete it yourself.`);
  try {
    await waitUntilDBInstanceAvailable({ client: rds, maxWaitTime: 3600 }, named);
    return DONE;
  } finally {
    await rds.send(new DeleteDBInstanceCommand({ ...named, SkipFinalSnapshot: true }));
  }
}

/** The claims of `try-on-aws.ts` that need a deployed network. */
export const DEPLOYMENT_CLAIMS = [
  {
    what: 'the KMS actions of `grantRestore` are enough to restore an encrypted snapshot',
    page: 'RDS User Guide, AWS KMS key management',
    assumed: [DONE],
    observe: restoreAsRole,
  },
  {
    what: 'the statement of docs/second-vault.md lets the second account copy a snapshot',
    page: 'RDS User Guide, Sharing encrypted snapshots',
    assumed: [DONE],
    observe: async (deps: DeploymentDeps) => {
      const isForeign = (copy: DBSnapshot) => readTags(copy)['ledgerhold:copy-of']?.split(':')[4] !== deps.account;
      return describeStatuses((await listSnapshots(deps, 'copies')).filter(isForeign)) || NEEDS_COPIES;
    },
  },
  {
    what: 'a copy of a snapshot takes less than four hours',
    page: 'RDS User Guide, Copying a DB snapshot',
    assumed: [DONE],
    observe: async (deps: DeploymentDeps) => {
      const seconds: number[] = [];
      for (const copy of await listSnapshots(deps, 'copies'))
        seconds.push(...[(await measureCopySeconds(deps.rds, copy)) ?? []].flat());
      if (seconds.length === 0) return NEEDS_COPIES;
      const longest = Math.max(...seconds);
      return longest <= MAX_STALL_SECONDS ? DONE : `${Math.round(longest / 60)} minutes`;
    },
  },
];
