import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { createCopyStore } from '../../src/aws/snapshots/copy-store.ts';
import { serve } from '../serve.ts';
import { CopyRetention, pruneCopies } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(pruneCopies, run, (env, journal) => ({
  copies: createCopyStore(createRdsClient(), env.NETWORK),
  policy: CopyRetention.parse(JSON.parse(env.RETENTION)),
  clock: { now: () => new Date() },
  journal,
}));
