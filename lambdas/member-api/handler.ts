import { createLambdaExecutionsClient } from '#aws/deployment/executions.ts';
import { createPresignedUrlProvider } from '#aws/s3/downloads.ts';
import { NetworkName } from '#core/names.ts';
import { serve } from '../serve.ts';
import { buildVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { memberApi } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(memberApi, run, (env, journal, settings) => ({
  ...createVaultPorts(env),
  journal,
  network: NetworkName.parse(env.VAULT_PREFIX),
  operator: env.VAULT_ACCOUNT,
  vaultBucket: env.VAULT_BUCKET,
  downloads: createPresignedUrlProvider(buildVaultOptions(env)),
  deliveries: createLambdaExecutionsClient(env.DELIVERIES),
  ...settings,
}));
