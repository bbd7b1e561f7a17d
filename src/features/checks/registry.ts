import { archivesCheck } from './archives.ts';
import { bucketCheck } from './bucket.ts';
import { chainsCheck } from './chains.ts';
import type { Check } from './check.ts';
import { databasesCheck } from './databases.ts';
import { documentsCheck } from './documents.ts';
import { drillsCheck } from './drills.ts';
import { haltedCheck } from './halted.ts';
import { encryptionCheck, signingCheck } from './keys.ts';
import { ledgerChecks } from './ledgers.ts';
import { machineCheck } from './machine.ts';
import { notificationsCheck } from './notifications.ts';
import { oldNodesCheck } from './old-nodes.ts';
import { rdsCheck } from './rds.ts';
import { replicasCheck } from './replicas.ts';
import { replicationCheck } from './replication.ts';
import { snapshotQuotaCheck } from './snapshot-quota.ts';
import { diskCheck, vaultCheck } from './vault.ts';

/** All checks, in the order in which a person should correct the findings. */
export const CHECKS: readonly Check[] = [
  haltedCheck,
  vaultCheck,
  bucketCheck,
  documentsCheck,
  signingCheck,
  encryptionCheck,
  databasesCheck,
  rdsCheck,
  replicationCheck,
  archivesCheck,
  snapshotQuotaCheck,
  drillsCheck,
  oldNodesCheck,
  ...ledgerChecks,
  replicasCheck,
  chainsCheck,
  notificationsCheck,
  diskCheck,
  machineCheck,
];
