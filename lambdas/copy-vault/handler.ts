import { createS3Client } from '../../src/aws/s3/client.ts';
import { createS3MultipartCopier } from '../../src/aws/s3/large-copy.ts';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { serve } from '../serve.ts';
import { buildVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { copyVault } from './contract.ts';
import { run } from './run.ts';

/** Of the call's 14 minutes, 5 start new copies, and the last copy has 8.5 more. */
const TIMES = { timeBudgetMs: 5 * 60_000, timeLimitMs: 13.5 * 60_000 };

export const handler = serve(copyVault, run, (env, journal) => {
  const { vault, clock } = createVaultPorts(env);
  const first = buildVaultOptions(env);
  const second = {
    // Copied objects get the same Object Lock period, counted from the time of the copy.
    ...first,
    client: createS3Client({ region: env.SECOND_REGION }),
    bucket: env.SECOND_BUCKET,
    prefix: env.SECOND_PREFIX,
    account: env.SECOND_ACCOUNT,
  };
  const large = createS3MultipartCopier(first, second);
  return { vault, clock, journal, large, ...TIMES, second: createS3Vault(second) };
});
