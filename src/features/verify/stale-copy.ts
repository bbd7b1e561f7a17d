import { STALE_COPY_SECONDS } from '#core/members/delivery-alarm.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { isInFuture } from '#core/time/future.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { readChainManifestsNewestFirst } from '#vault/chain/newest-history.ts';
import { withVaultFindings } from '#vault/verify/verify.ts';
import type { VaultContext } from '../shared/context.ts';
import type { VerifyResult } from './verify-backups.ts';

/** For a member's daily check: a copy that nothing is added to stays valid for ever. `ended` names chains that may be old. */
export async function withStaleChains(
  ctx: VaultContext,
  result: VerifyResult,
  ended: readonly string[] = [],
): Promise<VerifyResult> {
  const now = ctx.clock.now();
  const findings: Finding[] = [];
  for (const { node } of result.report.chains.filter((chain) => !ended.includes(chain.node))) {
    for await (const { value } of readChainManifestsNewestFirst(await ctx.openVault(), node)) {
      if (isInFuture(new Date(value.sealedAt), now)) continue;
      const age = getAgeSeconds(value.sealedAt, now);
      const text = `the newest backup of ${node} in this copy is ${formatSeconds(age)} old: ask the operator why deliveries have stopped, or add --ended ${node}`;
      if (age > STALE_COPY_SECONDS) findings.push(createViolation('COPY_STALE', node, text));
      break;
    }
  }
  return { ...result, report: withVaultFindings(result.report, findings) };
}
