import { IAMClient } from '@aws-sdk/client-iam';
import { fetchRoleCreationDate } from '#aws/account/roles.ts';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { createS3Janitor } from '#aws/s3/vault.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { createCopyStore } from '#aws/snapshots/copy-store.ts';
import { serve } from '../serve.ts';
import { buildVaultOptions } from '../vault-ports.ts';
import { createVersionedVaultPorts } from '../versioned-vault-ports.ts';
import { pruneCopies } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(pruneCopies, run, (env, journal, policy) => {
  const iam = createAwsClient(IAMClient);
  return {
    ...createVersionedVaultPorts(env),
    network: env.NETWORK,
    janitor: createS3Janitor(buildVaultOptions(env)),
    copies: createCopyStore(createRdsClient(), env.NETWORK),
    policy,
    fetchChosenAt: async () => (await fetchRoleCreationDate(iam, env.OWN_ROLE)) ?? new Date(),
    journal,
  };
});
