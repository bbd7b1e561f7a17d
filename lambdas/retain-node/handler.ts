import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '../../src/aws/clients/create-client.ts';
import { buildClientOptions } from '../../src/aws/clients/request-handler.ts';
import { createCopyJanitor } from '../../src/aws/drills/copy-janitor.ts';
import { createLambdaSigner } from '../../src/aws/kms/kms-signer.ts';
import { createS3Janitor } from '../../src/aws/s3/vault.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createIntermediateJanitor } from '../../src/aws/snapshots/intermediates.ts';
import { createSnapshotJanitor } from '../../src/aws/snapshots/janitor.ts';
import { getProtocol } from '../../src/protocols/step-protocols.ts';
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
