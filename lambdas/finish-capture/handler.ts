import { combineCaptureTrackers } from '../../src/aws/sets/deployed-captures.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createDeployedCaptureTrackers } from '../capture-trackers.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { finishCapture } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(finishCapture, run, (env) => {
  const ports = createVaultPorts(env);
  return {
    ...ports,
    captures: combineCaptureTrackers(createDeployedCaptureTrackers({ ...ports, rds: createRdsClient() })),
  };
});
