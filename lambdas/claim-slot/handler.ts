import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { claimSlot } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(claimSlot, run, createVaultPorts);
