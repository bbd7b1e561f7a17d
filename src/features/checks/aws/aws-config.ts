import { findLongCopyQueues } from '#config/aws/copy-queue.ts';
import { findAwsProblems } from '#config/aws/problems.ts';
import { appendRefusalNote, decideRefusals } from '#config/aws/recovery-mark.ts';
import { findSecretVersionOverruns } from '#config/aws/secret-versions.ts';
import { findUnprotectedSnapshots } from '#config/aws/unprotected.ts';
import type { Config } from '#config/schema.ts';
import type { CheckFinding } from '#core/checks/results.ts';

interface AwsConfigContext {
  readonly config: Config;
  /** The nodes to check. Default: all. */
  readonly names: readonly string[] | undefined;
  readonly isDeploying?: boolean;
  /** The config file that is to be deployed, as it was written. */
  readonly document?: unknown;
  /** Only `doctor` fails for what synthesis refuses. `status` judges the backups, which may still work. */
  readonly isProbing?: boolean;
  readonly now?: Date;
}

/** Reports what the config alone shows about runs on AWS, such as a node whose every run must fail. */
export const awsConfigCheck = {
  id: 'aws-config',
  title: 'runs on AWS',
  run: async (ctx: AwsConfigContext): Promise<CheckFinding[]> => {
    const { config, names, document, isDeploying = false, isProbing = false, now = new Date() } = ctx;
    const policy = isProbing ? decideRefusals(config, now) : { refuses: false };

    return [
      ...findAwsProblems(config, { isDeploying }),
      ...(document === undefined ? [] : findUnprotectedSnapshots(config, document)),
      ...findSecretVersionOverruns(config),
      ...findLongCopyQueues(config),
    ]
      .filter(({ subject }) => names === undefined || [config.network, ...names].includes(subject))
      .map(({ subject, severity, isRefused, message, remedy }) => ({
        level: policy.refuses && isRefused === true ? 'fail' : severity,
        problem: 'AWS_CONFIG_UNSUITABLE',
        text: message,
        remedy: isRefused === true ? appendRefusalNote(remedy, policy) : remedy,
        subject,
        kind: 'usage',
      }));
  },
};
