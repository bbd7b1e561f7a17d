import pLimit from 'p-limit';
import type { CliContext } from '../../cli/command.ts';
import type { ServeAlarm } from '../../core/alarms/alarms.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { evaluateMemberAlarms } from '../../core/members/alarms.ts';
import { isDeliveryDue, type Member } from '../../core/members/members.ts';
import { VaultUnavailable } from '../../core/vault.ts';
import { checkDueMembers } from '../../vault/members/check.ts';
import type { DeliveryEnd } from '../../vault/members/deliver.ts';
import { readMembers } from '../../vault/members/members.ts';
import { readBackMember } from '../../vault/members/read-back-member.ts';
import { deliverNow, isOff, ownOf } from '../members/deliver-now.ts';
import { lookAtMembers } from '../members/look.ts';
import type { OpenRegistry } from '../members/members.ts';
import { openSigner } from '../shared/config.ts';
import { formatBytes } from '../shared/format.ts';
import type { AlarmBoard } from './alarm-board.ts';

interface TurnPorts {
  /** Opens the current registry. */
  readonly open: () => Promise<OpenRegistry>;
  readonly note: CliContext['note'];
  readonly alarms: AlarmBoard;
}

interface Turn extends Omit<TurnPorts, 'open'> {
  readonly registry: OpenRegistry;
  readonly signal: AbortSignal;
  /** Members with a running delivery. True: a later turn has skipped the member meanwhile. */
  readonly onTheWay: Map<string, boolean>;
}

/**
 * The work of `serve` for the members, every hour and after each sealed run: deliveries, checks and alarms. A member with a
 * running delivery is skipped, and gets another one afterwards. So nobody waits for a slow member.
 */
export function memberTurns({ open, note, alarms }: TurnPorts): (signal: AbortSignal) => Promise<void> {
  const onTheWay = new Map<string, boolean>();
  const oneByOne = pLimit(1);
  let isReading = false;
  return (signal) =>
    orLog({ note, signal }, 'the members cannot be served', async () => {
      const turn = { registry: await open(), note, alarms, signal, onTheWay };
      await deliverTo(turn, () => true);
      // Damage to one member or chain must not stop the steps after it.
      await oneByOne(() => orLog(turn, 'not every destination was checked', () => checkAll(turn)));
      if (!isReading) {
        isReading = true;
        await orLog(turn, 'what members have was not read back', () => proveAll(turn)).finally(() => {
          isReading = false;
        });
      }
      await oneByOne(() => orLog(turn, 'the progress of the members cannot be read', () => updateAlarms(turn)));
    });
}

/** Logs a `LedgerholdError` of `work`; the next hour tries again. Throws any other error, which is a bug. */
async function orLog({ note, signal }: Pick<Turn, 'note' | 'signal'>, what: string, work: () => Promise<void>) {
  signal.throwIfAborted();
  try {
    await work();
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    note(`${what}: ${error.message}`);
  }
}

/** Delivers to members of `among` that are due and have no running delivery. */
async function deliverTo(turn: Turn, among: (member: string) => boolean): Promise<void> {
  const { registry, note, signal, onTheWay } = turn;
  const own = new Set<string>();
  const again: Promise<void>[] = [];
  const takes = (each: Member): boolean => {
    const { member } = each;
    if (!among(member) || !isDeliveryDue(each, registry.clock.now())) return false;
    const isFree = !onTheWay.has(member);
    onTheWay.set(member, !isFree);
    if (isFree) own.add(member);
    return isFree;
  };
  const release = (member: string): void => {
    if (!own.delete(member)) return;
    const wasLeftOut = onTheWay.get(member) === true;
    onTheWay.delete(member);
    if (!wasLeftOut || signal.aborted) return;
    const behind = deliverTo(turn, (id) => id === member);
    // Awaited at the end, with the others.
    behind.catch(() => {});
    again.push(behind);
  };
  const onArrived = (member: string, end: DeliveryEnd | undefined): void => {
    if (end !== undefined && end.objects > 0) {
      note(`${member}: ${end.objects} objects delivered, ${formatBytes(end.totals.bytes)} in all`);
    }
    release(member);
  };
  try {
    await orLog(turn, 'the delivery to members failed', async () => {
      const { damages } = await deliverNow({ note, signal }, registry, { takes, onArrived });
      for (const { message } of damages) note(`the delivery to members failed: ${message}`);
    });
  } finally {
    for (const member of own) release(member);
    await Promise.all(again);
  }
}

/** Limit for each member and hour: a disk needs some minutes for it. */
const READ_IN_A_TURN = 32 * 2 ** 30;

const ownMembers = async (registry: OpenRegistry): Promise<Member[]> =>
  ownOf(registry, (await readMembers(registry.vault)).members);

const checkAll = async ({ registry }: Turn): Promise<void> => checkDueMembers(registry, await ownMembers(registry));

/** One member at a time, because reading back is not urgent. */
async function proveAll({ registry, note, signal }: Turn): Promise<void> {
  const ports = { ...registry, signer: await openSigner(registry.loaded), signal };
  for (const member of await ownMembers(registry)) {
    try {
      const { objects, bytes, fault } = await readBackMember(ports, member, { bytes: READ_IN_A_TURN });
      if (objects > 0) note(`${member.member}: ${objects} objects read back, ${formatBytes(bytes)}`);
      if (fault !== undefined) note(`${member.member}: ${fault.name}: ${fault.message}`);
    } catch (error) {
      // An error of one member must not stop the others.
      if (!(error instanceof LedgerholdError) || error instanceof VaultUnavailable) throw error;
      note(`${member.member} was not read back: ${error.message}`);
    }
  }
}

async function updateAlarms({ registry, note, alarms, signal }: Turn): Promise<void> {
  const { vault, clock } = registry;
  const { statuses, unreadable, lost } = await lookAtMembers(vault);
  for (const line of lost) note(line);
  for (const { id, fault } of unreadable) {
    await alarms.raise('MEMBER_SUSPENDED', id, fault.name, { what: fault.message, error: fault }, signal);
  }
  for (const { member, chains, lastReceiptAt } of statuses) {
    if (isOff(registry, member)) continue;
    const behindSince = chains.map((chain) => chain.behindSince);
    for (const [alarm, what] of Object.entries(
      evaluateMemberAlarms({ ...member, lastReceiptAt, behindSince }, clock.now()),
    )) {
      const name = alarm as ServeAlarm;
      if (what !== undefined) await alarms.raise(name, member.member, member.fault?.name ?? '', { what }, signal);
      // With a damaged chain it is unknown if a member has everything.
      else if (lost.length === 0) await alarms.clear(name, member.member, 'it has all of its files', signal);
    }
  }
}
