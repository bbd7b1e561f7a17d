import { createChainOpener } from '../chain-opener.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { exportRange } from './contract.ts';
import { run } from './run.ts';
import { readBundledGenesis, withValidatorSignatureCheck } from './seals.ts';

export const handler = serve(exportRange, run, (env, journal) => {
  const openChain = createChainOpener(env);
  const genesis = readBundledGenesis(import.meta.dirname);
  return {
    ...createVaultPorts(env),
    openChain: genesis === undefined ? openChain : withValidatorSignatureCheck(openChain, genesis, journal),
  };
});
