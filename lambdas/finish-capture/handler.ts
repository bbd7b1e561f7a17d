import { combineCaptureTrackers } from '../../src/aws/sets/deployed-captures.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createDeployedCaptureEnds } from '../capture-ends.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { finishCapture } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(finishCapture, run, (env) => {
  const ports = createVaultPorts(env);
  return {
    ...ports,
    captures: combineCaptureTrackers(createDeployedCaptureEnds({ ...ports, rds: createRdsClient() })),
  };
});
