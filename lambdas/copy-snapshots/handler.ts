import { KMSClient } from '@aws-sdk/client-kms';
import { createAssumedRoleProvider, createStsClient } from '#aws/clients/assumed-role.ts';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { createAwsManagedKeyCheck } from '#aws/kms/key-states.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { createWorkflowRdsClient } from '#aws/snapshots/client.ts';
import { createIntermediateCopier, createRdsCopier } from '#aws/snapshots/copier.ts';
import { SnapshotNeeds } from '#core/snapshots/quota.ts';
import { serve } from '../serve.ts';
import { buildSecondVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { copySnapshots } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(copySnapshots, run, (env, journal) => {
  const { vault, clock } = createVaultPorts(env);
  const second = createS3Vault(buildSecondVaultOptions(env));
  const credentials = createAssumedRoleProvider(createStsClient(), env.SECOND_ROLE, 'ledgerhold-second-vault');
  const rds = createWorkflowRdsClient();
  const copier = createRdsCopier({
    here: rds,
    there: createWorkflowRdsClient(env.SECOND_REGION, credentials),
    key: env.SECOND_KEY,
    shareWith: env.SECOND_ACCOUNT === env.VAULT_ACCOUNT ? undefined : env.SECOND_ACCOUNT,
  });

  const { NETWORK: network, INTERMEDIATE_KEY: key } = env;
  const isAwsManagedKey = createAwsManagedKeyCheck(createAwsClient(KMSClient));
  const intermediates = key === '' ? undefined : createIntermediateCopier({ rds, network, key, isAwsManagedKey });
  const reserved = SnapshotNeeds.parse(JSON.parse(env.RESERVED_SNAPSHOTS));
  const place = { sharesQuota: env.SHARES_QUOTA === 'yes', secondRegion: env.SECOND_REGION };

  return { vault, second, copier, intermediates, reserved, ...place, clock, journal };
});
