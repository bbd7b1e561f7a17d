import { Duration } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { COPY_TAG, DATABASE_COPIES_PREFIX, getCopyPrefix } from '#core/restore/database-copy.ts';
import { ACCEPTED_LOSSES_PREFIX } from '#core/sets/accepted-loss.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listNodes } from '#lambdas/list-nodes/contract.ts';
import { type RetainPolicy, retainNode } from '#lambdas/retain-node/contract.ts';
import { addRolePermission, formatArn, listRdsArns } from '../permissions/grants.ts';
import { allowDeletingSnapshots, allowListingSnapshots } from '../permissions/rds-permissions.ts';
import { StepLambda, type StepOf } from '../steps/step-lambda.ts';
import { getSigningEnvironment, type Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import { allowReadingDeletedHolds } from '../storage/version-grants.ts';

/** The Lambdas of the retention workflow, each with its own role. */
export class RetentionSteps extends Construct {
  readonly listNodes: StepLambda<typeof listNodes>;
  readonly retainNode: StepLambda<typeof retainNode>;

  constructor(scope: Construct, id: string, storage: Storage, policy: RetainPolicy) {
    super(scope, id);
    // Lists the vault's keys, and cannot read objects.
    this.listNodes = new StepLambda(this, 'ListNodes', {
      step: listNodes,
      timeout: Duration.minutes(1),
      environment: storage.environment,
      grant: (role) => storage.grant(role, {}),
    });
    // Only this role can delete, and only artifacts of this network, and snapshots and database copies with its name and tag.
    this.retainNode = new StepLambda(this, 'RetainNode', {
      step: retainNode,
      // A deletion takes about 50 ms, so this is enough for 10,000 artifacts and snapshots. The next hour removes the
      // rest.
      timeout: Duration.minutes(14),
      environment: { ...getSigningEnvironment(storage), NETWORK: storage.network },
      settings: policy,
      grant: (role) => {
        storage.grant(role, {
          read: DOCUMENTS,
          writeOnce: [
            'keys/*',
            'sets/*/tombstones/*',
            'evidence/*',
            `${ACCEPTED_LOSSES_PREFIX}*`,
            `${DATABASE_COPIES_PREFIX}*.removed*`,
          ],
        });
        allowReadingDeletedHolds(role, storage);
        storage.grantRemoval(role);
        storage.grantSigning(
          role,
          'It signs tombstones, which say what was removed and why. It reads the public key to prove the manifests first.',
        );
        allowListingSnapshots(
          role,
          'It lists the snapshots of a node’s databases, or all manual ones if a database was renamed.',
        );
        addRolePermission(role, {
          because: 'It deletes the snapshots of failed runs early if the quota is tight. The quota has no ARN.',
          actions: ['rds:DescribeAccountAttributes'],
          resources: ['*'],
        });
        const because = 'It deletes snapshots of expired sets, only those with our name and this network’s tag.';
        allowDeletingSnapshots(role, storage.network, `${getSnapshotPrefix(storage.network)}*`, because);
        allowDeletingDatabaseCopies(role, storage.network);
      },
    });
  }

  get all(): StepOf<RetentionSteps>[] {
    return [this.listNodes, this.retainNode];
  }
}

function allowDeletingDatabaseCopies(role: Role, network: string): void {
  const names = `${getCopyPrefix(network, sha256)}*`;
  addRolePermission(role, {
    because: 'It finds the databases of an expired `restore copy` among all, because RDS cannot list by tag.',
    actions: ['rds:DescribeDBInstances', 'rds:DescribeDBClusters'],
    resources: listRdsArns(role, ['db', 'cluster'], '*'),
  });
  addRolePermission(role, {
    because: 'It deletes the databases of a copy, which have the name and the tag of this network’s copies.',
    actions: ['rds:DeleteDBInstance', 'rds:DeleteDBCluster'],
    resources: listRdsArns(role, ['db', 'cluster'], names),
    conditions: { StringLike: { [`aws:ResourceTag/${COPY_TAG}`]: names } },
  });
  addRolePermission(role, {
    because: 'It deletes the secret with a copy’s password.',
    actions: ['secretsmanager:DeleteSecret'],
    resources: [formatArn(role, 'secretsmanager', `secret:${names}`)],
  });
}
