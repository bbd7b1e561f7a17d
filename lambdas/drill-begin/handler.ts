import { KMSClient } from '@aws-sdk/client-kms';
import { executionsOfMachine } from '../../src/aws/executions.ts';
import { kmsSigner } from '../../src/aws/kms-signer.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { drillBegin } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillBegin, run, (env) => ({
  ...vaultPorts(env),
  executions: executionsOfMachine(env.DRILL_MACHINE),
  publicKeyPem: kmsSigner(new KMSClient(), env.SIGNING_KEY).publicKeyPem,
  everyDays: Number(env.EVERY_DAYS),
  decrypts: env.ENVELOPE_KEY !== '',
}));
