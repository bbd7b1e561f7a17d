import { createDrillJanitor } from '#aws/drills/janitor.ts';
import { createWorkflowRdsClient } from '#aws/snapshots/client.ts';
import { serve } from '../serve.ts';
import { drillClean } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillClean, run, ({ NETWORK }) => ({
  janitor: createDrillJanitor(createWorkflowRdsClient(), NETWORK, { now: () => new Date() }),
}));
