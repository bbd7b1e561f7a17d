import { createDrillKmsDecryption } from '#aws/drills/decryption.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { drillOpen } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillOpen, run, (env) => ({
  ...createVaultPorts(env),
  lookupProtocol: getProtocol,
  ...(env.ENVELOPE_KEY !== '' && { decrypt: createDrillKmsDecryption() }),
}));
