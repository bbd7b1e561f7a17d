import { createLockRenewer } from '#aws/s3/locks.ts';
import { LockPolicy } from '#core/storage/object-lock.ts';
import { serve } from '../serve.ts';
import { buildVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { renewLocks } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(renewLocks, run, (env) => {
  const { vault, clock } = createVaultPorts(env);
  const policy = LockPolicy.parse(JSON.parse(env.VAULT_LOCK));
  return { vault, clock, policy, renew: createLockRenewer(buildVaultOptions(env), policy, async () => clock.now()) };
});
