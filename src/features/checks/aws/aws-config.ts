import { findAwsProblems } from '../../../config/aws/problems.ts';
import type { Check } from '../check.ts';

/** Reports what the config alone shows about runs on AWS, such as a node whose every run must fail. */
export const awsConfigCheck: Check = {
  id: 'aws-config',
  title: 'runs on AWS',
  run: async ({ config, setNodes, chains }) => {
    const subjects: string[] = [config.network, ...[...setNodes, ...chains].map(({ name }) => name)];
    return findAwsProblems(config)
      .filter(({ subject }) => subjects.includes(subject))
      .map(({ subject, severity, message, remedy }) => ({
        level: severity,
        text: message,
        remedy,
        subject,
        kind: 'usage',
      }));
  },
};
