import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { watchCopies } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(watchCopies, run, createVaultPorts);
