import { createLambdaSigner } from '../../src/aws/kms-signer.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { claimSlot } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(claimSlot, run, (env) => {
  const signer = createLambdaSigner(env.SIGNING_KEY);
  return { ...createVaultPorts(env), readKeys: async () => [await signer.publicKeyPem()] };
});
