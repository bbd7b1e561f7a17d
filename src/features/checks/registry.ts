import type { AnyNode } from '../../config/nodes.ts';
import { isChainNode, isSetNode } from '../../config/order.ts';
import { Config } from '../../config/schema.ts';
import type { ComponentConfig } from '../../protocols/node-schema.ts';
import { getProtocol, getSetLedger } from '../../protocols/registry.ts';
import { findPgBackRestConfig } from '../restore/plan/wal/servers.ts';
import { archivesCheck } from './archives.ts';
import { awsConfigCheck } from './aws/aws-config.ts';
import { bucketCheck } from './aws/bucket.ts';
import { drillsCheck } from './aws/drills.ts';
import { rdsCheck } from './aws/rds.ts';
import { snapshotQuotaCheck } from './aws/snapshot-quota.ts';
import { chainsCheck } from './chains.ts';
import type { ListedCheck } from './check.ts';
import { memberCopiesCheck, secondVaultCheck } from './copies.ts';
import { databasesCheck } from './databases.ts';
import { documentsCheck } from './documents.ts';
import { haltedCheck } from './halted.ts';
import { encryptionCheck, publicKeyCopyCheck, signingCheck } from './keys.ts';
import { ledgerChecks } from './ledgers.ts';
import { machineCheck, stateFolderCheck } from './machine.ts';
import { notificationsCheck } from './notifications.ts';
import { oldNodesCheck } from './old-nodes.ts';
import { positionsCheck } from './positions.ts';
import { replicasCheck } from './replicas.ts';
import { replicationCheck } from './replication.ts';
import { diskCheck, networkCheck, vaultCheck } from './vault.ts';

const hasComponent =
  (matches: (component: ComponentConfig) => boolean) =>
  (node: AnyNode): boolean =>
    isSetNode(node) && Object.values(node.components).some(matches);

const hasPostgres = hasComponent(({ postgres }) => postgres !== undefined);
const hasRds = hasComponent(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined);
const hasArchive = (node: AnyNode): boolean =>
  isSetNode(node) && Object.keys(node.components).some((name) => findPgBackRestConfig(node.components, name));
const hasLightningReplica = (node: AnyNode): boolean =>
  isSetNode(node) && getSetLedger(node.protocol).getReplicationFolder?.(node) !== undefined;
const comparesPositions = (node: AnyNode): boolean => isSetNode(node) && getProtocol(node.protocol).laws.length > 0;

const hasNode =
  (matches: (node: AnyNode) => boolean) =>
  ({ nodes }: Config): boolean =>
    nodes.some(matches);

/**
 * The checks that need the config, in the order in which a person should correct the findings. Together with
 * `VAULT_CHECKS`, `KEYS_CHECK` and `MEMBERS_CHECK` they are all checks: no command has others.
 */
export const CHECKS: readonly ListedCheck[] = [
  { ...haltedCheck, needs: 'config', forEach: isSetNode },
  { ...networkCheck, needs: 'config' },
  { ...vaultCheck, needs: 'probe' },
  { ...bucketCheck, needs: 'aws', appliesTo: ({ vault }) => vault.s3 !== undefined },
  { ...awsConfigCheck, needs: 'config', appliesTo: ({ aws }) => aws !== undefined },
  { ...stateFolderCheck, needs: 'probe' },
  {
    ...secondVaultCheck,
    needs: 'config',
    alarm: 'SECOND_VAULT_BEHIND',
    forEach: () => true,
    appliesTo: ({ secondVault }) => secondVault !== undefined,
  },
  { ...memberCopiesCheck, needs: 'config', alarm: 'VAULT_BEHIND', appliesTo: hasNode(isChainNode) },
  { ...documentsCheck, needs: 'config', forEach: isSetNode },
  { ...signingCheck, needs: 'config' },
  { ...publicKeyCopyCheck, needs: 'probe' },
  { ...encryptionCheck, needs: 'probe' },
  { ...databasesCheck, needs: 'probe', forEach: hasPostgres },
  { ...positionsCheck, needs: 'node', appliesTo: hasNode((node) => hasPostgres(node) && comparesPositions(node)) },
  { ...rdsCheck, needs: 'aws', forEach: hasRds },
  {
    ...replicationCheck,
    needs: 'node',
    alarm: 'REPLICATION_UNSAFE',
    forEach: (node) => hasPostgres(node) || hasRds(node),
  },
  { ...archivesCheck, needs: 'node', appliesTo: hasNode(hasArchive) },
  { ...snapshotQuotaCheck, needs: 'aws', appliesTo: hasNode(hasRds) },
  { ...drillsCheck, needs: 'config', appliesTo: ({ aws }) => aws?.drills !== undefined },
  { ...oldNodesCheck, needs: 'config', forEach: isSetNode },
  ...ledgerChecks,
  { ...replicasCheck, needs: 'node', alarm: 'REPLICA_FAILING', forEach: hasLightningReplica },
  { ...chainsCheck, needs: 'node', forEach: isChainNode },
  { ...notificationsCheck, needs: 'probe', appliesTo: ({ notify }) => notify !== undefined },
  { ...diskCheck, needs: 'probe', appliesTo: ({ vault }) => vault.folder !== undefined },
  { ...machineCheck, needs: 'probe' },
];
