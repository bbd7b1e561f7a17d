import { createS3MultipartCopier } from '#aws/s3/large-copy.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { serve } from '../serve.ts';
import { buildSecondVaultOptions, buildVaultOptions, createVaultPorts } from '../vault-ports.ts';
import { copyVault } from './contract.ts';
import { run } from './run.ts';

/** Of the call's 14 minutes, 5 start new copies, and the last copy has 8.5 more. */
const TIMES = { timeBudgetMs: 5 * 60_000, timeLimitMs: 13.5 * 60_000 };

export const handler = serve(copyVault, run, (env, journal) => {
  const { vault, clock } = createVaultPorts(env);
  const second = buildSecondVaultOptions(env);
  const large = createS3MultipartCopier(buildVaultOptions(env), second);
  return { vault, clock, journal, large, ...TIMES, second: createS3Vault(second) };
});
