/** Validators' keys in AWS Secrets Manager: `restore.keySecrets` of a chain. */

import * as z from 'zod';
import { defineError } from '../errors.ts';
import type { StoredNodeFile } from './identity.ts';

export const KeySecretArn = z
  .string()
  .regex(/^arn:[\w-]+:secretsmanager:\S+$/, { error: 'write the full ARN of the secret, never its name or the key' });

/** The record of a secret has its ARN as the path. */
export const isKeySecretRecord = ({ path }: Pick<StoredNodeFile, 'path'>): boolean =>
  KeySecretArn.safeParse(path).success;

/** The name in a secret's ARN, without the six characters that Secrets Manager appends. */
export const getSecretName = (arn: string): string => arn.replace(/^.*?:secret:/, '').replace(/-\w{6}$/, '');

export interface SecretVersion {
  /** The value of a version never changes. */
  readonly versionId: string;
  readonly value: Uint8Array;
  /** The value is the secret's `SecretBinary`, and not its `SecretString`. */
  readonly isBinary?: boolean;
}

/** The encrypted contents of a binary secret have an empty entry of this name beside the value. */
export const BINARY_MARK = 'SecretBinary';

/** A secret is gone or denied, so a retry does not help. */
export const KeySecretUnreadable = defineError('KeySecretUnreadable', 'usage');

const KeySecretProblem = z.strictObject({
  /** `unchecked`: the vault has the key, and an outage has kept the backup from looking for a newer one. */
  kind: z.enum(['not-stored', 'unchecked', 'unmatched']),
  text: z.string(),
  remedy: z.string(),
});
export type KeySecretProblem = z.infer<typeof KeySecretProblem>;

/** What the last backup has found. Null until a backup has read the secrets. */
export const KeySecretProblems = z.array(KeySecretProblem).nullable();
export type KeySecretProblems = z.infer<typeof KeySecretProblems>;

export const formatKeySecretProblem = ({ text, remedy }: KeySecretProblem): string => `${text}. ${remedy}`;

/** The settings of the steps that store validators' keys. */
export const KeySecretSettings = z.strictObject({
  /** The ARNs in `restore.keySecrets`, except those in `KEY_SECRETS`. */
  keySecrets: z.array(z.string()).readonly().optional(),
  /** `encryption.recipients`, if the chain has such secrets. */
  recipients: z.array(z.string()).readonly().optional(),
});

/** An optional variable: the ARNs in `restore.keySecrets` that only CloudFormation knows, with spaces between them. */
export const KEY_SECRETS = 'KEY_SECRETS';

export const listKeySecretArns = (bundled: readonly string[], variable: string | undefined): string[] => [
  ...bundled,
  ...(variable?.split(' ') ?? []),
];
