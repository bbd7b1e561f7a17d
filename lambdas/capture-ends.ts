import { ECSClient } from '@aws-sdk/client-ecs';
import type { CaptureEnds } from '../src/aws/sets/deployed-captures.ts';
import { dumpEnds } from '../src/aws/sets/dump-ends.ts';
import { endedCaptures } from '../src/aws/sets/lambda-captures.ts';
import { rdsEnds } from '../src/aws/snapshots/captures.ts';
import type { RdsReach } from '../src/aws/snapshots/source.ts';

type EndsReach = Pick<RdsReach, 'rds' | 'vault' | 'clock'>;

/** For `start-capture`, which only attests predecessors. Dumps need none: they are only in the vault. */
export const attestedEnds = (reach: EndsReach): CaptureEnds => ({
  identities: endedCaptures(),
  rds: rdsEnds(reach),
});

/** The steps after `start`, for each kind of source. */
export const deployedEnds = (reach: EndsReach): CaptureEnds => ({
  ...attestedEnds(reach),
  dump: dumpEnds({ ...reach, ecs: new ECSClient() }),
});
