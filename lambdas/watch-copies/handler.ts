import { createRdsClient } from '#aws/snapshots/client.ts';
import { createCopyStore } from '#aws/snapshots/copy-store.ts';
import { serve } from '../serve.ts';
import { createVersionedVaultPorts } from '../versioned-vault-ports.ts';
import { watchCopies } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(watchCopies, run, (env) => ({
  ...createVersionedVaultPorts(env),
  copies: createCopyStore(createRdsClient(), env.NETWORK),
  functionName: process.env['AWS_LAMBDA_FUNCTION_NAME'],
}));
