import { drillsCheck } from '../drills.ts';
import { rdsCheck } from '../rds.ts';
import { snapshotQuotaCheck } from '../snapshot-quota.ts';
import type { DeployCheck } from './check.ts';
import { createLockCheck } from './lock.ts';
import { createNamesCheck } from './names.ts';
import { retainedCheck } from './retained.ts';
import { secondBucketCheck } from './second-vault.ts';
import { createSecretsCheck } from './secrets.ts';

const importAccountModule = () => import('../../../aws/account-before-deploy.ts');
const importDashboardsModule = () => import('../../../aws/dashboards.ts');
const namesCheck = createNamesCheck(async (region) => ({
  ...(await importAccountModule()).openAccountNames(region),
  hasDashboard: (await importDashboardsModule()).createDashboardExistsCheck(region),
}));
const secretsCheck = createSecretsCheck(async (region) => (await importAccountModule()).openAccountNames(region));
const lockCheck = createLockCheck(async () => (await importAccountModule()).readBucketLocks);

/** All checks before a network is deployed for the first time. */
export const DEPLOY_CHECKS: readonly DeployCheck[] = [
  retainedCheck,
  lockCheck,
  namesCheck,
  secretsCheck,
  secondBucketCheck,
  snapshotQuotaCheck,
  rdsCheck,
  drillsCheck,
];
