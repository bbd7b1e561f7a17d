import { createAssumedRoleProvider, createStsClient } from '../../src/aws/clients/assumed-role.ts';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { createWorkflowRdsClient } from '../../src/aws/snapshots/client.ts';
import { createRdsCopier } from '../../src/aws/snapshots/copier.ts';
import { serve } from '../serve.ts';
import { buildSecondVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { copySnapshots } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(copySnapshots, run, (env, journal) => {
  const { vault, clock } = createVaultPorts(env);
  const second = createS3Vault(buildSecondVaultOptions(env));
  const credentials = createAssumedRoleProvider(createStsClient(), env.SECOND_ROLE, 'ledgerhold-second-vault');
  const copier = createRdsCopier({
    here: createWorkflowRdsClient(),
    there: createWorkflowRdsClient(env.SECOND_REGION, credentials),
    key: env.SECOND_KEY,
    shareWith: env.SECOND_ACCOUNT === env.VAULT_ACCOUNT ? undefined : env.SECOND_ACCOUNT,
  });
  return { vault, second, copier, clock, journal };
});
