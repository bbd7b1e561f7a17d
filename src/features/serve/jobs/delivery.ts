import pLimit from 'p-limit';
import { LedgerholdError } from '#core/errors.ts';
import { isDeliveryDue, type Member } from '#core/members/members.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { checkDueMembers } from '#vault/members/check.ts';
import type { DeliveryResult } from '#vault/members/deliver.ts';
import { readMembers } from '#vault/members/members.ts';
import { readBackMemberFiles } from '#vault/members/read-back-member.ts';
import { isMemberDisabled } from '../../members/disabled.ts';
import { deliverLocally, listMembersServedByThisMachine } from '../../members/local-delivery.ts';
import type { OpenRegistry } from '../../members/registry.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { logProgress } from '../../shared/log.ts';
import { type FailureRecorder, MemberFaultError, type ServeFailure } from '../failures.ts';

interface RoundPorts {
  /** Opens the current registry. */
  readonly open: () => Promise<OpenRegistry>;
  readonly ctx: Context;
  readonly recordFailure?: FailureRecorder;
}

interface Round extends Required<Omit<RoundPorts, 'open'>> {
  readonly registry: OpenRegistry;
  readonly signal: AbortSignal;
  /** Members with a running delivery. The value is true if a later round has skipped the member meanwhile. */
  readonly inFlight: Map<string, boolean>;
}

/** An extra round reads nothing back, because that has a budget for each hour. */
export type MembersJob = (signal: AbortSignal, options?: { readonly isExtra: boolean }) => Promise<void>;

/**
 * One round of the work of `serve` for the members: deliveries and checks. A member with a
 * running delivery is skipped, and gets another one afterwards. So nobody waits for a slow member.
 */
export function createMembersJob({ open, ctx, recordFailure = () => {} }: RoundPorts): MembersJob {
  const inFlight = new Map<string, boolean>();
  const serially = pLimit(1);
  let isReading = false;
  return (signal, options) =>
    tryStep({ ctx, signal, recordFailure }, 'delivery', 'the members cannot be served', async () => {
      const round = { registry: await open(), ctx, signal, inFlight, recordFailure };
      await deliverToDueMembers(round, () => true);
      // Damage to one member or chain must not stop the steps after it.
      await serially(() =>
        tryStep(round, 'member-check', 'not every destination was checked', () => checkDueMemberDestinations(round)),
      );
      if (!isReading && options?.isExtra !== true) {
        isReading = true;
        await tryStep(round, 'read-back', 'what members have was not read back', () =>
          verifyDeliveredObjectsByReadBack(round),
        ).finally(() => {
          isReading = false;
        });
      }
      await serially(() =>
        tryStep(round, 'member-check', 'the state of the members cannot be read', () => recordMemberFaults(round)),
      );
    });
}

/** Runs `work`, and logs a `LedgerholdError` instead of throwing it: the next hour retries. Any other error is a bug. */
async function tryStep(
  { ctx, signal, recordFailure }: Pick<Round, 'ctx' | 'signal' | 'recordFailure'>,
  step: ServeFailure['step'],
  failureMessage: string,
  work: () => Promise<void>,
) {
  signal.throwIfAborted();
  try {
    await work();
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    logProgress(ctx, `${failureMessage}: ${error.message}`);
    recordFailure({ step, error });
  }
}

/** Delivers to the members that `isSelected` accepts, that are due, and that have no running delivery. */
async function deliverToDueMembers(round: Round, isSelected: (member: string) => boolean): Promise<void> {
  const { registry, ctx, signal, inFlight } = round;
  const claimed = new Set<string>();
  const followUps: Promise<void>[] = [];
  const tryClaimDueMember = (candidateMember: Member): boolean => {
    const { member } = candidateMember;
    if (!isSelected(member) || !isDeliveryDue(candidateMember, registry.clock.now())) return false;
    const isFree = !inFlight.has(member);
    inFlight.set(member, !isFree);
    if (isFree) claimed.add(member);
    return isFree;
  };
  const releaseMember = (member: string): void => {
    if (!claimed.delete(member)) return;
    const wasSkipped = inFlight.get(member) === true;
    inFlight.delete(member);
    if (!wasSkipped || signal.aborted) return;
    const followUp = deliverToDueMembers(round, (id) => id === member);
    // Avoids an unhandled rejection. The `finally` block below awaits all follow-up deliveries.
    followUp.catch(() => {});
    followUps.push(followUp);
  };
  const finishDelivery = (member: string, deliveryResult: DeliveryResult | undefined): void => {
    if (deliveryResult !== undefined && deliveryResult.objects > 0) {
      logProgress(
        ctx,
        `${member}: ${formatCount(deliveryResult.objects, 'file')} delivered; its copy has ${formatBytes(deliveryResult.totals.bytes)}`,
      );
    }
    releaseMember(member);
  };
  try {
    await tryStep(round, 'delivery', 'the delivery to members failed', async () => {
      const { damages } = await deliverLocally({ ...ctx, signal }, registry, {
        takes: tryClaimDueMember,
        onArrived: finishDelivery,
      });
      for (const error of damages) {
        logProgress(ctx, `the delivery to members failed: ${error.message}`);
        round.recordFailure({ step: 'delivery', error });
      }
    });
  } finally {
    for (const member of claimed) releaseMember(member);
    await Promise.all(followUps);
  }
}

/** The most bytes that are read back for each member and hour. A disk needs some minutes for this. */
const MAX_READ_BACK_BYTES = 32 * 2 ** 30;

const readLocallyServedMembers = async (registry: OpenRegistry): Promise<Member[]> =>
  listMembersServedByThisMachine(registry, (await readMembers(registry.vault)).members);

const checkDueMemberDestinations = async ({ registry }: Round): Promise<void> =>
  checkDueMembers(registry, await readLocallyServedMembers(registry));

/** Reads delivered objects back to verify them. One member at a time, because this is not urgent. */
async function verifyDeliveredObjectsByReadBack({ registry, ctx, signal, recordFailure }: Round): Promise<void> {
  const ports = { ...registry, signer: await openSigner(ctx), signal };
  for (const member of await readLocallyServedMembers(registry)) {
    try {
      const { objects, bytes, fault } = await readBackMemberFiles(ports, member, {
        bytes: MAX_READ_BACK_BYTES,
      });
      if (objects > 0)
        logProgress(
          ctx,
          `${member.member}: ${formatCount(objects, 'file')} of its copy read back and checked, ${formatBytes(bytes)}`,
        );
      if (fault !== undefined) logProgress(ctx, `${member.member}: ${fault.name}: ${fault.message}`);
    } catch (error) {
      // An error of one member must not stop the others.
      if (!(error instanceof LedgerholdError) || error instanceof VaultUnavailable) throw error;
      logProgress(ctx, `${member.member} was not read back: ${error.message}`);
      recordFailure({ step: 'read-back', subject: member.member, error });
    }
  }
}

/** The registry has the fault of a delivery, a check or a read-back, also while the member waits for its retry. */
async function recordMemberFaults({ registry, ctx, recordFailure }: Round): Promise<void> {
  const { members, unreadable } = await readMembers(registry.vault);
  for (const { id, fault } of unreadable) recordFailure({ step: 'delivery', subject: id, error: fault });
  for (const { value: member } of members) {
    const { environmentBackupTarget, fault, state } = member;
    if (!environmentBackupTarget || !fault || isMemberDisabled(ctx.config, member)) continue;
    if (state !== 'degraded' && state !== 'suspended') continue;
    recordFailure({
      step: 'delivery',
      subject: member.member,
      error: new MemberFaultError(fault, state === 'suspended'),
    });
  }
}
