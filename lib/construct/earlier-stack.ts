import { Key } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import { KEY_ARN } from '#core/aws/partitions.ts';
import { loadEarlierKeyFingerprints } from '../app/earlier-keys.ts';
import type { LedgerholdProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';

/** Throws `PropsInvalid`. A key in `settings` gets only a warning, as in a config file. */
export function assertUsableEarlierKeys({ earlierKeys = [] }: LedgerholdProps): void {
  const remedy = 'Give a list of PEM files, their texts or their fingerprints.';
  if (!Array.isArray(earlierKeys)) throw new PropsInvalid('`earlierKeys` is not a list', remedy);
  for (const [index, key] of earlierKeys.entries())
    if (loadEarlierKeyFingerprints({ signing: { kms: '', earlier: [key] } }).remarks.length > 0)
      throw new PropsInvalid(`earlierKeys[${index}] cannot be read as a public key`, remedy);
}

/**
 * A config adopts a vault only with all its keys. An app with a bucket or key of its own leaves only some behind, so
 * those are imported like its own. Throws `PropsInvalid`.
 */
export function importRetainedKeys(scope: Construct, props: LedgerholdProps): LedgerholdProps {
  const { retained, bucket, encryptionKey, signingKey } = props;
  if (retained === undefined || (bucket ?? encryptionKey ?? signingKey) === undefined) return props;
  const { backups, signing, ...keys } = retained.keys ?? {};
  if ((bucket && retained.bucket) || (encryptionKey && backups) || (signingKey && signing))
    throw new PropsInvalid('`retained` names a bucket or key that another prop gives too', 'Leave out one of them.');
  const importKey = (id: string, arn: string) => {
    if (KEY_ARN.test(arn)) return Key.fromKeyArn(scope, id, arn);
    throw new PropsInvalid(`${arn} in \`retained.keys\` is not a key`, 'Write its full ARN.');
  };
  return {
    ...props,
    retained: { ...retained, keys },
    ...(backups !== undefined && { encryptionKey: importKey('RetainedBackupsKey', backups) }),
    ...(signing !== undefined && { signingKey: importKey('RetainedSigningKey', signing) }),
  };
}
