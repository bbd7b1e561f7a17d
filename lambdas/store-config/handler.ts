import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { storeDeployedConfig } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(storeDeployedConfig, run, (env) => ({
  ...createVaultPorts(env),
  signer: createLambdaSigner(env.SIGNING_KEY),
}));
