import { RemovalPolicy, Tags } from 'aws-cdk-lib';
import { Key, type KeyProps } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import { getKeyAlias } from '#core/aws/deployed-names.ts';
import { requireRetention } from './require-retention.ts';

export interface RetainedKeyProps extends Pick<KeyProps, 'keySpec' | 'keyUsage'> {
  readonly network: string;
  /** The last part of the key's alias, and the value of its `purpose` tag. */
  readonly purpose: string;
  /** What the key does, and what is lost without it. Someone who finds the key years later has only this text. */
  readonly description: string;
  /** Default: an alias derived from the network and the purpose. */
  readonly alias?: string;
  /** ARN of a key retained from an earlier stack. Default: a new key is created. */
  readonly existing?: string | undefined;
}

/**
 * A key that outlives its stack, except if the stack's creation fails. Its alias is deleted with the stack, so that the
 * network can be deployed again. Description and tags stay.
 */
export function createOrImportRetainedKey(scope: Construct, id: string, props: RetainedKeyProps): Key {
  const { network, purpose, description, alias = getKeyAlias(network, purpose), existing, ...kind } = props;
  if (existing !== undefined) {
    const imported = Key.fromKeyArn(scope, id, existing);
    imported.addAlias(alias);
    // The cast keeps the public return type. An imported key has only the `IKey` members; the rest need a new key.
    return imported as Key;
  }
  const key = new Key(scope, id, {
    ...kind,
    alias,
    description: `Ledgerhold, network ${network}: ${description}`,
    // KMS rotates only keys that encrypt.
    ...(kind.keySpec === undefined && { enableKeyRotation: true }),
    removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
  });
  requireRetention(key);
  Tags.of(key).add('purpose', purpose);
  Tags.of(key).add('network', network);
  return key;
}
