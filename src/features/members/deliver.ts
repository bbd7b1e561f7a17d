import { isFileFault } from '#core/members/check-reports.ts';
import { isAwaited, type Member } from '#core/members/members.ts';
import { VaultOutdated } from '#vault/members/compare-logs.ts';
import type { Context } from '../shared/context.ts';
import { listSigningKeyWarnings } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { isMemberDisabled } from './disabled.ts';
import { deliverLocally, type LocalDelivery, recheckWaitingMembers } from './local-delivery.ts';
import { openOrInitializeMemberRegistry, requireMember } from './registry.ts';
import { storeMemberAction } from './update.ts';

export interface DeliverRequest {
  /** The id of the only member to deliver to. Default: every member that is a backup target. */
  readonly member?: string;
}

/** The result if AWS makes all the deliveries. They may take hours, so their outcome appears in the registry. */
interface DeliveryStarted {
  readonly status: 'STARTED';
  readonly execution: string;
  readonly member?: string;
}

interface DeliveryFinished extends LocalDelivery {
  readonly status:
    | 'DELIVERED'
    | 'NOBODY_TO_DELIVER_TO'
    | 'VAULT_BEHIND'
    | 'DAMAGED'
    | 'TAMPERED'
    | 'MEMBER_SUSPENDED'
    | 'MEMBER_FAILED';
  readonly warnings: readonly string[];
  /** The execution on AWS that delivers to the other members. */
  readonly execution: string | undefined;
}

export type DeliverResult = DeliveryStarted | DeliveryFinished;

/** Delivers the chain files that the members' receipts do not list yet. */
export async function runDelivery(ctx: Context, request: DeliverRequest): Promise<DeliverResult> {
  const registry = await openOrInitializeMemberRegistry(ctx);
  const only = request.member === undefined ? undefined : await requireMember(registry, request.member);
  if (only !== undefined && isMemberDisabled(ctx.config, only)) {
    const message = `${only.member} is disabled in the config (enabled: false)`;
    throw new UsageError(message, 'Remove that line to deliver to it.');
  }
  const deployed = await openAwsDeliveryIfDeployed(registry);
  if (only !== undefined && deployed?.serves(only) === true) {
    // Requests a check of a member whose deliveries have failed, so that it is retried now instead of after a delay.
    if (only.state === 'degraded' || isAwaited(only)) await storeMemberAction(registry, only, { what: 'ask' });
    // Starts a fresh workflow execution, so that files sealed since the member's last change are delivered too.
    return { status: 'STARTED', execution: await deployed.start(), member: only.member };
  }
  const warnings = await listSigningKeyWarnings(ctx);
  for (const message of warnings) ctx.report({ type: 'warning', message });
  const isSelected = (member: Member) => only === undefined || member.member === only.member;
  await recheckWaitingMembers(registry, isSelected);
  const all = await deliverLocally(ctx, registry, { takes: isSelected, now: only !== undefined, looksFor: 'all' });
  const local = only === undefined ? all : { ...all, unreadable: [] };
  const execution = only === undefined ? await deployed?.start() : undefined;
  const isEmpty = local.results.length + local.unreadable.length + local.damages.length === 0;
  if (execution !== undefined && isEmpty) return { status: 'STARTED', execution };
  return { status: getWorstDeliveryStatus(local), ...local, warnings, execution };
}

/** The worst outcome decides. Paused deliveries are not a failure. */
export function getWorstDeliveryStatus({
  results,
  unreadable,
  damages,
}: Omit<LocalDelivery, 'chainFiles'>): DeliveryFinished['status'] {
  if (damages.some((error) => error instanceof VaultOutdated)) return 'VAULT_BEHIND';
  if (unreadable.length + damages.length > 0) return 'DAMAGED';
  if (results.some(({ fault }) => fault !== undefined && isFileFault(fault))) return 'TAMPERED';
  const outcomes = results.map(({ outcome }) => outcome).filter((outcome) => outcome !== 'off');
  if (outcomes.includes('suspended')) return 'MEMBER_SUSPENDED';
  if (outcomes.some((outcome) => outcome !== 'whole')) return 'MEMBER_FAILED';
  // A member may be turned off after it has received some files.
  return outcomes.length > 0 || results.some(({ objects }) => objects > 0) ? 'DELIVERED' : 'NOBODY_TO_DELIVER_TO';
}
