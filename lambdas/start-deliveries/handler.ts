import { createLambdaExecutionsClient } from '#aws/deployment/executions.ts';
import { serve } from '../serve.ts';
import { startDeliveries } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(startDeliveries, run, (env) => ({
  machine: createLambdaExecutionsClient(env.MEMBER_MACHINE),
  clock: { now: () => new Date() },
}));
