import { Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { ENVIRONMENT_LIMIT } from '#core/aws/capture-environment.ts';
import { containsToken } from './contains-token.ts';

/** The steps to which an app may give tokens, and the variable that then has their settings. */
const VARIABLE_NAMES: Readonly<Record<string, string>> = {
  'retain-node': 'RETENTION',
  'prune-copies': 'RETENTION',
  'read-back': 'READ_BACK',
};

/** The other variables of these steps, with the longest names: the bucket, the network, the lock and two keys. */
const OTHER_BYTES = 600;

/**
 * CloudFormation resolves tokens in a function's environment, and not in its code. Undefined if the settings have no
 * token, or do not fit.
 */
export function buildSettingsVariable(
  scope: Construct,
  stepName: string,
  settings: object | undefined,
): { readonly name: string; readonly value: string } | undefined {
  const name = VARIABLE_NAMES[stepName];
  if (name === undefined || !containsToken(settings)) return undefined;

  // Lambda measures the environment as JSON, so the quotes in a value count twice.
  const bytes = Buffer.byteLength(JSON.stringify(JSON.stringify(settings)));
  if (bytes + OTHER_BYTES > ENVIRONMENT_LIMIT) return undefined;

  return { name, value: Stack.of(scope).toJsonString(settings) };
}
