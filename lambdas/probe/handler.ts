import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { signRdsToken } from '../../src/aws/rds-token.ts';
import { readSecretValue } from '../../src/aws/read-secret.ts';
import { buildClientOptions } from '../../src/aws/request-handler.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createSnapshotRestorer } from '../../src/aws/snapshots/restores.ts';
import { ProbedNode } from '../../src/core/probe.ts';
import { serve } from '../serve.ts';
import { createCaptureHttp } from '../start-capture/outbound.ts';
import { probe } from './contract.ts';
import { type ProbePorts, run } from './run.ts';

export const handler = serve(probe, run, (env): ProbePorts => {
  const secrets = new SecretsManagerClient(buildClientOptions());
  return {
    deployed: ProbedNode.parse(JSON.parse(env.PROBED_NODE)),
    caFile: env.RDS_CA_FILE,
    rds: createSnapshotRestorer(createRdsClient()),
    readSecret: (arn) => readSecretValue(arn, secrets),
    signToken: signRdsToken,
    http: (urls, settings) => createCaptureHttp({}, urls, true, settings),
  };
});
