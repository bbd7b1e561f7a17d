import { type App, Duration, Stack } from 'aws-cdk-lib';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { Ledgerhold, type NodeProps } from '#lib/cdk.ts';
import {
  COPY_SETTINGS,
  FLEET_ENV as env,
  listValidatorNames,
  RECIPIENTS,
  SECOND_VAULT,
  SNAPSHOT_QUOTA,
} from './config.ts';

/** The layout of docs/fleet.md. */
const NODES_PER_STACK = 8;
const NODES_PER_DATABASE_STACK = 20;

/** A provider's app, whose databases and secrets are tokens from other stacks. */
export function createFleetApp(app: App, count: number, layout: 'documented' | 'one stack' = 'documented'): Ledgerhold {
  const getStack = (id: string) => (app.node.tryFindChild(id) as Stack | undefined) ?? new Stack(app, id, { env });
  const vpc = new Vpc(getStack('Network'), 'Vpc', { maxAzs: 3 }) as IVpc;
  const storageEncryptionKey = new Key(getStack('Network'), 'Key');
  const isSpread = layout === 'documented';

  const nodes = listValidatorNames(count).map((name, index): NodeProps => {
    const data = getStack(`Databases${Math.floor(index / NODES_PER_DATABASE_STACK)}`);
    const createComponent = (databaseName: string) => {
      const props = { engine: DatabaseInstanceEngine.POSTGRES, vpc, storageEncryptionKey, deletionProtection: true };
      return { database: new DatabaseInstance(data, `${name}-${databaseName}`, props), positions: { databaseName } };
    };
    return {
      name,
      protocol: 'splice',
      vpc,
      probe: { vpc },
      components: { 'validator-app': createComponent('validator'), participant: createComponent('participant') },
      identities: {
        url: `https://wallet.${name}.example.com/api/validator`,
        tokenUrl: 'https://auth.example.com/oauth/token',
        clientId: 'backup',
        clientSecret: new Secret(data, `${name}-login`) as ISecret,
      },
      ...(isSpread && index > 0 && { stack: getStack(`Nodes${Math.ceil(index / NODES_PER_STACK)}`) }),
    };
  });

  const stack = getStack('LedgerBackup');
  const backup = new Ledgerhold(stack, 'Backup', {
    network: 'mainnet',
    nodes,
    recoveryWorkflow: true,
    testRestoreEvery: Duration.days(30),
    ...(isSpread && { testRestoreStack: getStack('RestoreTests') }),
    snapshotQuota: SNAPSHOT_QUOTA,
    recipients: RECIPIENTS,
    secondVault: { ...SECOND_VAULT, ...COPY_SETTINGS, intermediateCopies: true },
    settings: { notify: { emails: ['ops@example.com'] } },
  });
  backup.grantRestore(new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() }));
  return backup;
}
