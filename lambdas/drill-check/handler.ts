import { LambdaClient } from '@aws-sdk/client-lambda';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { createRestoredDatabaseReader } from '#aws/drills/reader.ts';
import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { drillCheck } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillCheck, run, (env) => {
  const rds = createRdsClient();
  return {
    ...createVaultPorts(env),
    lookupProtocol: getProtocol,
    signer: createLambdaSigner(env.SIGNING_KEY),
    copies: createSnapshotRestorer(rds),
    // No retries: a second invocation would read everything again while the first is still running.
    reader: createRestoredDatabaseReader({
      rds,
      lambda: createAwsClient(LambdaClient, { maxAttempts: 1 }),
      reader: env.DRILL_READER,
    }),
    place: { subnetGroup: env.SUBNET_GROUP, securityGroup: env.SECURITY_GROUP },
  };
});
