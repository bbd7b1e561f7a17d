import { withBundledGenesis } from '../bundled-genesis.ts';
import { createChainOpener } from '../chain-opener.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { exportRange } from './contract.ts';
import { run } from './run.ts';
import { addSealRules } from './seals.ts';

export const handler = serve(exportRange, run, (env, journal) => {
  const openChain = withBundledGenesis(createChainOpener(env), import.meta.dirname, journal);
  return { ...createVaultPorts(env), openChain: (node: string) => openChain(node).then(addSealRules) };
});
