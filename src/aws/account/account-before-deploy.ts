import { GetRoleCommand, IAMClient, type IAMClientConfig } from '@aws-sdk/client-iam';
import { KMSClient } from '@aws-sdk/client-kms';
import { GetObjectLockConfigurationCommand, HeadObjectCommand } from '@aws-sdk/client-s3';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { getAwsErrorCode, translateAwsError } from '../clients/translate-error.ts';
import { hasBackupStateMachine } from '../deployment/executions.ts';
import { describeKey } from '../kms/key-states.ts';
import { KmsKeyUnusable } from '../kms/kms-errors.ts';
import { createS3BucketContext } from '../s3/bucket.ts';
import { createS3Client } from '../s3/client.ts';
import { callS3IgnoringError } from '../s3/errors.ts';
import { findSecret } from '../secrets/secret-states.ts';
import { buildRoleRules } from './roles.ts';

/** Implements `AccountNames` of `src/features/doctor/deploy/names.ts` with AWS calls. Creates its own clients. */
export function createResourceExistenceChecks(
  region?: string,
  connection: Pick<IAMClientConfig, 'endpoint' | 'credentials'> = {},
) {
  const options = { ...buildClientOptions(region), ...connection };
  const iam = createAwsClient(IAMClient, options);
  const kms = createAwsClient(KMSClient, options);
  const secrets = createAwsClient(SecretsManagerClient, options);
  return {
    hasRole: async (RoleName: string): Promise<boolean> => {
      try {
        await iam.send(new GetRoleCommand({ RoleName }));
        return true;
      } catch (error) {
        if (getAwsErrorCode(error) === 'NoSuchEntityException') return false;
        throw translateAwsError(error, buildRoleRules(RoleName));
      }
    },
    hasKey: async (KeyId: string): Promise<boolean> => {
      try {
        await describeKey(kms, KeyId);
        return true;
      } catch (error) {
        if (error instanceof KmsKeyUnusable && error.reason === 'NotFoundException') return false;
        throw error;
      }
    },
    hasBackupMachine: (network: string) => hasBackupStateMachine(createAwsClient(SFNClient, options), network),
    secret: async (SecretId: string) => {
      const found = await findSecret(secrets, SecretId);
      if (found === undefined) return 'none';
      return found.DeletedDate === undefined ? 'exists' : 'being deleted';
    },
  };
}

interface VaultLocation {
  readonly bucket: string;
  readonly network: string;
  readonly account: string;
  readonly region: string;
}

/** Reads the bucket's default Object Lock mode and the lock mode of the vault's `format.json`. */
export async function fetchLockModes(
  { network, region, ...vault }: VaultLocation,
  client = createS3Client({ region }),
) {
  const bucket = createS3BucketContext({ ...vault, client });
  const request = client.send(new GetObjectLockConfigurationCommand(bucket.at));
  const locks = await callS3IgnoringError(bucket, 'ObjectLockConfigurationNotFoundError', request);
  const headFormatFile = new HeadObjectCommand({ ...bucket.at, Key: `${network}/format.json` });
  // If `format.json` is missing, the network has no vault here. Another check reports that.
  const records = (await callS3IgnoringError(bucket, 'NotFound', client.send(headFormatFile)))?.ObjectLockMode;
  const byDefault = locks?.ObjectLockConfiguration?.Rule?.DefaultRetention?.Mode;
  return { isEnabled: locks !== undefined, byDefault, records };
}
