import { createAssumedRoleProvider, createStsClient } from '../../src/aws/assumed-role.ts';
import { createS3Client } from '../../src/aws/s3/client.ts';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createRdsCopier } from '../../src/aws/snapshots/copier.ts';
import { serve } from '../serve.ts';
import { buildVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { copySnapshots } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(copySnapshots, run, (env, journal) => {
  const { vault, clock } = createVaultPorts(env);
  const { SECOND_BUCKET: bucket, SECOND_PREFIX: prefix, SECOND_ACCOUNT: account, SECOND_REGION: region } = env;
  const second = createS3Vault({
    ...buildVaultOptions(env),
    client: createS3Client({ region }),
    bucket,
    prefix,
    account,
  });
  const credentials = createAssumedRoleProvider(createStsClient(), env.SECOND_ROLE, 'ledgerhold-second-vault');
  const copier = createRdsCopier({
    here: createRdsClient(),
    there: createRdsClient(region, credentials),
    key: env.SECOND_KEY,
    shareWith: account === env.VAULT_ACCOUNT ? undefined : account,
  });
  return { vault, second, copier, clock, journal };
});
