import { createLambdaExecutionsClient } from '#aws/deployment/executions.ts';
import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { drillBegin } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillBegin, run, (env) => ({
  ...createVaultPorts(env),
  executions: createLambdaExecutionsClient(env.DRILL_MACHINE),
  publicKeyPem: createLambdaSigner(env.SIGNING_KEY).publicKeyPem,
  everyDays: Number(env.EVERY_DAYS),
  oldestEveryDays: env.OLDEST_EVERY_DAYS === '' ? undefined : Number(env.OLDEST_EVERY_DAYS),
  decrypts: env.ENVELOPE_KEY !== '',
}));
