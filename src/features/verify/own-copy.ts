import type { StatusView } from '#core/members/api.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import { getMemberPrefix } from '#core/names.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { type VerifyReport, withVaultFindings } from '#vault/verify/verify.ts';
import type { MemberClient } from '../members/client/client.ts';
import { type BaseContext, createVaultContext } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';
import { withStaleChains } from './stale-copy.ts';
import { type VerifyRequest, type VerifyResult, verifyBackups } from './verify-backups.ts';

export interface OwnCopyRequest
  extends Pick<VerifyRequest, 'remember' | 'checkpoint' | 'compare' | 'genesis' | 'trackFiles'> {
  /** The operator's keys. They never come from the API, or the operator would vouch for itself. */
  readonly publicKey: readonly string[];
  /** Chains that are no longer backed up. */
  readonly ended?: readonly string[];
}

/** Verifies everything in a member's bucket, with the member's credentials. The API says where it is. */
export async function verifyOwnCopy(
  base: BaseContext,
  client: MemberClient,
  { publicKey, ended = [], ...request }: OwnCopyRequest,
): Promise<VerifyResult> {
  const { destination, chainFiles, chains, behind } = await client.call('getMember');
  if (!isAwsBucketDestination(destination)) {
    const remedy = 'Register one. For a folder or another S3 server, run `ledgerhold verify --all --vault URL`.';
    throw new UsageError(`${client.member} has no bucket on AWS`, remedy);
  }
  const { network } = await client.call('getSetup');
  const { bucket, region } = destination;
  const vault = `s3://${bucket}/${getMemberPrefix(network, client.member)}?region=${region}`;
  const ctx = createVaultContext(base, { vault, publicKey }, () => undefined);
  const result = await verifyBackups(ctx, {
    ...request,
    sets: 'all',
    mode: chainFiles ? 'bytes' : 'without-chain-files',
  });
  const report = withVaultFindings(result.report, findMissingDeliveries(behind, result.report));
  const unwanted = report.chains.map(({ node }) => node).filter((node) => chains?.includes(node) === false);
  return withStaleChains(ctx, { ...result, report }, [...ended, ...unwanted]);
}

/** A copy that has lost its newest manifests is valid by itself. Only the record of deliveries shows the loss. */
function findMissingDeliveries(recorded: StatusView['behind'], { chains }: VerifyReport): Finding[] {
  return recorded.flatMap(({ node, block }) => {
    const copy = chains.find((chain) => chain.node === node);
    // After a reorganisation, a newer history may end earlier.
    if (block === null || (copy?.head?.number ?? -1) >= block || (copy?.orphaned ?? 0) > 0) return [];
    const text = `the operator has recorded ${node} as delivered up to block ${block}, but the copy ends before it`;
    return [createViolation('DELIVERY_MISSING', node, text)];
  });
}
