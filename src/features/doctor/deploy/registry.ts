import { awsConfigCheck } from '../../checks/aws/aws-config.ts';
import { drillsCheck } from '../../checks/aws/drills.ts';
import { lambdaConcurrencyCheck } from '../../checks/aws/lambda-concurrency.ts';
import { rdsCheck } from '../../checks/aws/rds.ts';
import { snapshotQuotaCheck } from '../../checks/aws/snapshot-quota.ts';
import { vpcCheck } from '../../checks/aws/vpc.ts';
import type { DeployCheck } from './check.ts';
import { lifecycleCheck } from './lifecycle.ts';
import { createRetainedObjectLockCheck } from './lock.ts';
import { createNameAvailabilityCheck } from './names.ts';
import { retainedCheck } from './retained.ts';
import { secondBucketCheck } from './second-vault.ts';
import { createReferencedSecretsExistCheck } from './secrets.ts';

const importAccountModule = () => import('#aws/account/account-before-deploy.ts');
const importDashboardsModule = () => import('#aws/account/dashboards.ts');
const namesCheck = createNameAvailabilityCheck(async (region) => ({
  ...(await importAccountModule()).createResourceExistenceChecks(region),
  hasDashboard: (await importDashboardsModule()).createDashboardExistsCheck(region),
}));
const secretsCheck = createReferencedSecretsExistCheck(async (region) =>
  (await importAccountModule()).createResourceExistenceChecks(region),
);
const lockCheck = createRetainedObjectLockCheck(async () => (await importAccountModule()).fetchLockModes);

/** All checks before a network is deployed for the first time. */
export const DEPLOY_CHECKS: readonly DeployCheck[] = [
  {
    ...awsConfigCheck,
    run: ({ config, document, node, clock }) =>
      awsConfigCheck.run({
        config,
        document,
        names: node === undefined ? undefined : [node],
        isDeploying: true,
        isProbing: true,
        now: clock.now(),
      }),
  },
  retainedCheck,
  lockCheck,
  lifecycleCheck,
  namesCheck,
  secretsCheck,
  secondBucketCheck,
  snapshotQuotaCheck,
  lambdaConcurrencyCheck,
  vpcCheck,
  rdsCheck,
  drillsCheck,
];
