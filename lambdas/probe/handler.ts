import { tmpdir } from 'node:os';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { buildClientOptions } from '#aws/clients/request-handler.ts';
import { readSecretValue } from '#aws/secrets/read-secret.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { signRdsToken } from '#aws/snapshots/rds-token.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { ProbedNode } from '#core/aws/probe.ts';
import { serve } from '../serve.ts';
import { createCaptureHttp } from '../start-capture/outbound.ts';
import { explainUnverified, writeAuthorities } from './authorities.ts';
import { probe } from './contract.ts';
import { type ProbePorts, run } from './run.ts';

const region = process.env['AWS_REGION'] ?? '';
const answer: typeof run = async (request, ports) => explainUnverified(await run(request, ports), region);

export const handler = serve(probe, answer, (env): ProbePorts => {
  const secrets = createAwsClient(SecretsManagerClient, buildClientOptions());
  return {
    deployed: ProbedNode.parse(JSON.parse(env.PROBED_NODE)),
    caFile: writeAuthorities(region, env.RDS_CA_FILE, tmpdir()),
    rds: createSnapshotRestorer(createRdsClient()),
    readSecret: (arn) => readSecretValue(arn, secrets),
    signToken: signRdsToken,
    http: (urls, settings) => createCaptureHttp({}, urls, true, settings),
  };
});
