import { ECSClient } from '@aws-sdk/client-ecs';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { type CaptureTrackers, combineCaptureTrackers } from '#aws/sets/deployed-captures.ts';
import { createDumpTracker } from '#aws/sets/dump-tracker.ts';
import { createFinishedCaptureTracker } from '#aws/sets/lambda-captures.ts';
import { createRdsTracker } from '#aws/snapshots/captures.ts';
import { createWorkflowRdsClient } from '#aws/snapshots/client.ts';
import type { RdsDeps } from '#aws/snapshots/source.ts';
import { createVaultPorts } from '../vault-ports.ts';

/** Trackers with which `start-capture` confirms that earlier captures ended. Dumps need none: the vault has them. */
export const createCaptureTrackers = (deps: Pick<RdsDeps, 'rds' | 'vault' | 'clock'>): CaptureTrackers => ({
  identities: createFinishedCaptureTracker(),
  rds: createRdsTracker(deps),
});

/** The ports of the steps that follow `start-capture`, for each kind of source. */
export function createTrackingPorts(env: Parameters<typeof createVaultPorts>[0]) {
  const ports = createVaultPorts(env);
  const trackers = createCaptureTrackers({ ...ports, rds: createWorkflowRdsClient() });
  const dump = createDumpTracker({ ...ports, ecs: createAwsClient(ECSClient) });
  return { ...ports, captures: combineCaptureTrackers({ ...trackers, dump }) };
}
