import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { buildClientOptions } from '#aws/clients/request-handler.ts';
import { createCopyJanitor } from '#aws/drills/copy-janitor.ts';
import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { createS3Janitor } from '#aws/s3/vault.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { createIntermediateJanitor } from '#aws/snapshots/intermediates.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { createEmfGauges } from '../shared/emf-gauges.ts';
import { buildVaultOptions } from '../vault-ports.ts';
import { createVersionedVaultPorts } from '../versioned-vault-ports.ts';
import { retainNode } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(retainNode, run, (env, _, policy) => {
  const ports = createVersionedVaultPorts(env);
  const rds = createRdsClient();
  return {
    ...ports,
    network: env.NETWORK,
    stack: { account: env.VAULT_ACCOUNT, region: process.env['AWS_REGION'] ?? '' },
    janitor: createS3Janitor(buildVaultOptions(env)),
    signer: createLambdaSigner(env.SIGNING_KEY),
    snapshots: createSnapshotJanitor(rds, env.NETWORK, ports.vault),
    intermediates: createIntermediateJanitor(rds, env.NETWORK),
    copyJanitor: createCopyJanitor(rds, createAwsClient(SecretsManagerClient, buildClientOptions(undefined))),
    policy,
    lookupProtocol: getProtocol,
    gauges: createEmfGauges(),
  };
});
