import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { serve } from '../serve.ts';
import { createVersionedVaultPorts } from '../versioned-vault-ports.ts';
import { readBack } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(readBack, run, (env, journal, { second, ...settings }) => ({
  ...createVersionedVaultPorts(env),
  ...settings,
  journal,
  network: env.VAULT_PREFIX,
  second: second && createS3Vault({ ...second, client: createS3Client({ region: second.region }) }),
  signer: createLambdaSigner(env.SIGNING_KEY),
}));
