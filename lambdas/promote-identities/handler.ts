import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { promoteSecretVersion } from '#aws/sets/secrets-store.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { promoteIdentities } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(promoteIdentities, run, (env) => {
  const client = createAwsClient(SecretsManagerClient);
  return { ...createVaultPorts(env), promote: (version) => promoteSecretVersion(client, version) };
});
