import { RemovalPolicy, Tags } from 'aws-cdk-lib';
import { Key, type KeyProps } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import { keyAlias } from '../src/core/deployed-names.ts';

export interface RetainedKeyProps extends Pick<KeyProps, 'keySpec' | 'keyUsage'> {
  readonly network: string;
  /** The end of its alias, and its tag `purpose`. */
  readonly purpose: string;
  /** What it does, and what is lost with it. Whoever finds the key after years has only this. */
  readonly description: string;
  /** Default: one that is made of the network and the purpose. */
  readonly alias?: string;
  /** ARN of the key that an earlier stack has left. Default: a new key. */
  readonly existing?: string | undefined;
}

/**
 * A key that outlives its stack, except if the stack's creation fails. Its alias is deleted with the stack, so that the
 * network can be deployed again. Description and tags stay.
 */
export function retainedKey(scope: Construct, id: string, props: RetainedKeyProps): Key {
  const { network, purpose, description, alias = keyAlias(network, purpose), existing, ...kind } = props;
  if (existing !== undefined) {
    const left = Key.fromKeyArn(scope, id, existing);
    left.addAlias(alias);
    // The type of the first release. Who calls more than `IKey` has does so only with a new key.
    return left as Key;
  }
  const key = new Key(scope, id, {
    ...kind,
    alias,
    description: `Ledgerhold, network ${network}: ${description}`,
    // KMS rotates only keys that encrypt.
    ...(kind.keySpec === undefined && { enableKeyRotation: true }),
    removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
  });
  Tags.of(key).add('purpose', purpose);
  return key;
}
