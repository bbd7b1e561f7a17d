import { findAwsProblems } from '../../../config/aws/problems.ts';
import type { DeployCheck } from './check.ts';

/** Reports the problems of a deployment that the config alone shows. */
export const awsConfigCheck: DeployCheck = {
  id: 'aws-config',
  title: 'runs on AWS',
  run: async ({ config, node }) =>
    findAwsProblems(config, { isDeploying: true })
      .filter(({ subject }) => node === undefined || subject === node || subject === config.network)
      .map(({ severity, message, remedy }) => ({ level: severity, text: message, remedy, kind: 'usage' })),
};
