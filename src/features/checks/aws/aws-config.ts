import { findLongCopyQueues } from '#config/aws/copy-queue.ts';
import { findAwsProblems } from '#config/aws/problems.ts';
import { hasAdoptedVault } from '#config/aws/second-account.ts';
import { findSecretVersionOverruns } from '#config/aws/secret-versions.ts';
import type { Config } from '#config/schema.ts';
import type { CheckFinding } from '#core/checks/results.ts';

interface AwsConfigContext {
  readonly config: Config;
  /** The nodes to check. Default: all. */
  readonly names: readonly string[] | undefined;
  readonly isDeploying?: boolean;
  /** Only `doctor` fails for what synthesis refuses. `status` judges the backups, which may still work. */
  readonly isProbing?: boolean;
}

/** Reports what the config alone shows about runs on AWS, such as a node whose every run must fail. */
export const awsConfigCheck = {
  id: 'aws-config',
  title: 'runs on AWS',
  run: async ({ config, names, isDeploying = false, isProbing = false }: AwsConfigContext): Promise<CheckFinding[]> => {
    const refuses = isProbing && !hasAdoptedVault(config);

    return [
      ...findAwsProblems(config, { isDeploying }),
      ...findSecretVersionOverruns(config),
      ...findLongCopyQueues(config),
    ]
      .filter(({ subject }) => names === undefined || [config.network, ...names].includes(subject))
      .map(({ subject, severity, isRefused, message, remedy }) => ({
        level: refuses && isRefused === true ? 'fail' : severity,
        problem: 'AWS_CONFIG_UNSUITABLE',
        text: message,
        remedy,
        subject,
        kind: 'usage',
      }));
  },
};
