import { createLambdaExecutionsClient } from '../../src/aws/executions.ts';
import { createLambdaSigner } from '../../src/aws/kms-signer.ts';
import { withBundledGenesis } from '../bundled-genesis.ts';
import { createChainOpener } from '../chain-opener.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { sealChain } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(sealChain, run, (env, journal) => ({
  ...createVaultPorts(env),
  journal,
  warn: (text: string) => journal.note(text, {}),
  signer: createLambdaSigner(env.SIGNING_KEY),
  openChain: withBundledGenesis(createChainOpener(env), import.meta.dirname, journal),
  ...(env.DELIVERIES !== '' && { deliveries: createLambdaExecutionsClient(env.DELIVERIES) }),
}));
