import { Logger } from '@aws-lambda-powertools/logger';
import { combineCaptureTrackers } from '../../src/aws/sets/deployed-captures.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createDeployedCaptureTrackers } from '../capture-trackers.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { pollCapture } from './contract.ts';
import { run } from './run.ts';

const logger = new Logger({ serviceName: 'poll-capture' });

export const handler = serve(pollCapture, run, (env) => {
  const ports = createVaultPorts(env);
  const captures = combineCaptureTrackers(createDeployedCaptureTrackers({ ...ports, rds: createRdsClient() }));
  return { ...ports, captures, warn: (message, facts) => logger.warn(message, facts) };
});
