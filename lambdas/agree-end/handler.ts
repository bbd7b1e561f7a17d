import { serve } from '../serve.ts';
import { createChainOpener } from '../shared/chain-opener.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { agreeEnd } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(agreeEnd, run, (env) => ({ ...createVaultPorts(env), openChain: createChainOpener(env) }));
