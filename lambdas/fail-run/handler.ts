import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { failRun } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(failRun, run, createVaultPorts);
