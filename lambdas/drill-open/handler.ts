import { drillDecryption } from '../../src/aws/drills/decryption.ts';
import { protocolNamed } from '../../src/protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { drillOpen } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillOpen, run, (env) => ({
  ...vaultPorts(env),
  protocolNamed,
  ...(env.ENVELOPE_KEY !== '' && { decrypt: drillDecryption() }),
}));
