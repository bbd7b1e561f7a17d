import { drillsCheck } from '../drills.ts';
import { rdsCheck } from '../rds.ts';
import { snapshotQuotaCheck } from '../snapshot-quota.ts';
import type { DeployCheck } from './check.ts';
import { leftCheck } from './left.ts';
import { lockCheckWith } from './lock.ts';
import { namesCheckWith } from './names.ts';
import { secondBucketCheck } from './second-vault.ts';
import { secretsCheckWith } from './secrets.ts';

const account = () => import('../../../aws/account-before-deploy.ts');
const dashboards = () => import('../../../aws/dashboards.ts');
const namesCheck = namesCheckWith(async (region) => ({
  ...(await account()).openAccountNames(region),
  hasDashboard: (await dashboards()).createDashboardExistsCheck(region),
}));
const secretsCheck = secretsCheckWith(async (region) => (await account()).openAccountNames(region));
const lockCheck = lockCheckWith(async () => (await account()).readBucketLocks);

/** All checks before a network is deployed for the first time. */
export const DEPLOY_CHECKS: readonly DeployCheck[] = [
  leftCheck,
  lockCheck,
  namesCheck,
  secretsCheck,
  secondBucketCheck,
  snapshotQuotaCheck,
  rdsCheck,
  drillsCheck,
];
