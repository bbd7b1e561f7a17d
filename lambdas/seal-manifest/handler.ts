import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { sealManifest } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(sealManifest, run, (env) => ({
  ...createVaultPorts(env),
  signer: createLambdaSigner(env.SIGNING_KEY),
  lookupProtocol: getProtocol,
}));
