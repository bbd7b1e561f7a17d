import { usesIntermediateCopies } from '#config/from-aws.ts';
import type { Config } from '#config/schema.ts';

/** Where the second vault is on AWS. */
export interface SecondPlace {
  readonly bucket: string;
  /** The second vault's folder in its bucket: empty, or ending in `/`. */
  readonly prefix: string;
  readonly account: string;
  readonly region: string;
  /** Whether snapshots under `aws/rds` are shared through a copy under a new key. Default: false. */
  readonly intermediateCopies?: boolean | undefined;
  /** The encryption header of uploads. Default: none. */
  readonly serverSideEncryption?: 'AES256' | 'aws:kms' | { readonly kmsKey: string } | undefined;
}

/** Undefined if the config has no second vault that is deployed on AWS. */
export function getSecondVaultLocation({ aws, secondVault }: Config): SecondPlace | undefined {
  const { bucket, prefix = '', account, region, endpoint, serverSideEncryption } = secondVault?.s3 ?? {};
  if (aws === undefined || endpoint !== undefined) return undefined;
  if (bucket === undefined || account === undefined || region === undefined) return undefined;
  return {
    bucket,
    account,
    region,
    prefix: prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`,
    ...(usesIntermediateCopies({ aws, secondVault }) && { intermediateCopies: true }),
    ...(serverSideEncryption && { serverSideEncryption }),
  };
}
