import { wantsChainFiles } from '#core/members/delivery.ts';
import { type Member, needsDestinationCheck } from '#core/members/members.ts';
import type { MemberFacts } from '#core/members/phase.ts';
import { judgeMember, type Standing, type Viewpoint } from '#core/members/standing.ts';
import { isServiceRunning } from '#core/time/heartbeat.ts';
import type { MemberSummary } from '#vault/members/status.ts';
import type { Context } from '../shared/context.ts';
import { readHeartbeat, toHeartbeat } from '../shared/schedules/schedules.ts';
import { isMemberDisabled } from './disabled.ts';
import type { MembersOverview } from './overview.ts';

/** How often `serve` looks for deliveries that others have made due. Requests to a bucket cost money. */
export const getWatchSeconds = ({ config }: Pick<Context, 'config'>): number =>
  config.vault.folder === undefined ? 180 : 60;

async function readOperatorViewpoint(ctx: Context, now: Date): Promise<Viewpoint> {
  const { stored } = await readHeartbeat(ctx);
  const isServed = stored !== undefined && isServiceRunning(toHeartbeat(stored).service, now);
  const serveSeconds = isServed ? getWatchSeconds(ctx) : null;
  return { reader: 'operator', now, isDeployed: ctx.config.aws !== undefined, serveSeconds };
}

/** For a reader that knows nothing about the schedulers, and so promises no delivery. */
export const createPlainViewpoint = (now: Date): Viewpoint => ({ reader: 'operator', now, isDeployed: false });

/** Without `progress`, it is not known what the member has. */
export const toMemberFacts = (member: Member, isDisabled: boolean, progress?: MemberSummary): MemberFacts => ({
  ...member,
  chainFiles: wantsChainFiles(member),
  checkWanted: needsDestinationCheck(member),
  behind: progress?.chains ?? null,
  lastReceiptAt: progress?.lastReceiptAt ?? null,
  readBack: progress?.readBack ?? null,
  isDisabled,
});

export interface JudgedMember {
  readonly status: MembersOverview['statuses'][number];
  readonly isDisabled: boolean;
  readonly standing: Standing;
}

/** Gives each member's standing for the operator. `ctx` is undefined without a config. */
export async function judgeMembers(
  ctx: Context | undefined,
  { statuses, warnings }: MembersOverview,
  now: Date,
): Promise<JudgedMember[]> {
  if (statuses.length === 0) return [];

  const viewpoint = ctx === undefined ? createPlainViewpoint(now) : await readOperatorViewpoint(ctx, now);
  return statuses.map((status) => {
    const isDisabled = ctx !== undefined && isMemberDisabled(ctx.config, status.member);
    const facts = toMemberFacts(status.member, isDisabled, status);
    // A damaged chain is missing from the member's lag.
    const isLagKnown = warnings.length === 0 || status.chains.some(({ manifests }) => manifests > 0);
    return { status, isDisabled, standing: judgeMember(isLagKnown ? facts : { ...facts, behind: null }, viewpoint) };
  });
}
