import { GetRoleCommand, IAMClient, type IAMClientConfig } from '@aws-sdk/client-iam';
import { DescribeKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { GetObjectLockConfigurationCommand, HeadObjectCommand } from '@aws-sdk/client-s3';
import { DescribeSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { defineError } from '../core/errors.ts';
import { hasBackupMachine } from './first-stack.ts';
import { callKms, KmsKeyUnusable } from './kms-errors.ts';
import { requestHandler } from './request-handler.ts';
import { s3Bucket } from './s3/bucket.ts';
import { s3Client } from './s3/client.ts';
import { unlessS3 } from './s3/errors.ts';
import { callSecrets } from './secrets-errors.ts';

/** IAM did not say whether a role exists. */
export const RoleUnknown = defineError('RoleUnknown', 'external');

/** The `AccountNames` of `src/features/doctor/deploy/names.ts`, asked of AWS. Makes its own clients. */
export function openAccountNames(region?: string, connection: Pick<IAMClientConfig, 'endpoint' | 'credentials'> = {}) {
  const options = { requestHandler: requestHandler({}), ...(region !== undefined && { region }), ...connection };
  const [iam, kms, secrets] = [new IAMClient(options), new KMSClient(options), new SecretsManagerClient(options)];
  return {
    hasRole: async (RoleName: string): Promise<boolean> => {
      try {
        await iam.send(new GetRoleCommand({ RoleName }));
        return true;
      } catch (error) {
        const { name } = error as Error;
        if (name === 'NoSuchEntityException') return false;
        throw new RoleUnknown(`IAM does not say whether the role ${RoleName} exists: ${name}`, 'Run again.');
      }
    },
    hasKey: async (KeyId: string): Promise<boolean> => {
      try {
        await callKms(KeyId, () => kms.send(new DescribeKeyCommand({ KeyId })));
        return true;
      } catch (error) {
        if (error instanceof KmsKeyUnusable && error.reason === 'NotFoundException') return false;
        throw error;
      }
    },
    hasBackupMachine: (network: string) => hasBackupMachine(new SFNClient(options), network),
    secret: async (SecretId: string) => {
      const call = () => secrets.send(new DescribeSecretCommand({ SecretId }));
      const found = await callSecrets(SecretId, call, 'ResourceNotFoundException');
      if (found === undefined) return 'none';
      return found.DeletedDate === undefined ? 'exists' : 'being deleted';
    },
  };
}

interface VaultPlace {
  readonly bucket: string;
  readonly network: string;
  readonly account: string;
  readonly region: string;
}

/** The `LookAtLocks` of `src/features/doctor/deploy/lock.ts`, asked of S3. Makes its own client unless one is given. */
export async function lookAtLocks({ network, region, ...vault }: VaultPlace, client = s3Client({ region })) {
  const bucket = s3Bucket({ ...vault, client });
  const asked = client.send(new GetObjectLockConfigurationCommand(bucket.at));
  const locks = await unlessS3(bucket, 'ObjectLockConfigurationNotFoundError', asked);
  const first = new HeadObjectCommand({ ...bucket.at, Key: `${network}/format.json` });
  // Without it there is no vault of this network, which another check says.
  const records = (await unlessS3(bucket, 'NotFound', client.send(first)))?.ObjectLockMode;
  return { byDefault: locks?.ObjectLockConfiguration?.Rule?.DefaultRetention?.Mode, records };
}
