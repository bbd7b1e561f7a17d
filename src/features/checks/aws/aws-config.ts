import { findLongCopyQueues } from '../../../config/aws/copy-queue.ts';
import { findAwsProblems } from '../../../config/aws/problems.ts';
import { findSecretVersionOverruns } from '../../../config/aws/secret-versions.ts';
import type { Config } from '../../../config/schema.ts';
import type { CheckFinding } from '../../../core/checks/results.ts';

interface AwsConfigContext {
  readonly config: Config;
  /** The nodes to check. Default: all. */
  readonly names: readonly string[] | undefined;
  readonly isDeploying?: boolean;
}

/** Reports what the config alone shows about runs on AWS, such as a node whose every run must fail. */
export const awsConfigCheck = {
  id: 'aws-config',
  title: 'runs on AWS',
  run: async ({ config, names, isDeploying = false }: AwsConfigContext): Promise<CheckFinding[]> =>
    [...findAwsProblems(config, { isDeploying }), ...findSecretVersionOverruns(config), ...findLongCopyQueues(config)]
      .filter(({ subject }) => names === undefined || [config.network, ...names].includes(subject))
      .map(({ subject, severity, message, remedy }) => ({
        level: severity,
        problem: 'AWS_CONFIG_UNSUITABLE',
        text: message,
        remedy,
        subject,
        kind: 'usage',
      })),
};
