import { ECSClient } from '@aws-sdk/client-ecs';
import type { CaptureTrackers } from '../src/aws/sets/deployed-captures.ts';
import { createDumpTracker } from '../src/aws/sets/dump-tracker.ts';
import { createFinishedCaptureTracker } from '../src/aws/sets/lambda-captures.ts';
import { createRdsTracker } from '../src/aws/snapshots/captures.ts';
import type { RdsDeps } from '../src/aws/snapshots/source.ts';

type CaptureTrackerDeps = Pick<RdsDeps, 'rds' | 'vault' | 'clock'>;

/** Trackers with which `start-capture` confirms that earlier captures ended. Dumps need none: the vault has them. */
export const createCaptureTrackers = (deps: CaptureTrackerDeps): CaptureTrackers => ({
  identities: createFinishedCaptureTracker(),
  rds: createRdsTracker(deps),
});

/** The capture operations that follow `start` (poll, finish, attest), for each kind of source. */
export const createDeployedCaptureTrackers = (deps: CaptureTrackerDeps): CaptureTrackers => ({
  ...createCaptureTrackers(deps),
  dump: createDumpTracker({ ...deps, ecs: new ECSClient() }),
});
