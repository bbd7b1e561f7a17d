import type { CliContext } from '../../cli/command.ts';
import type { LedgerholdError } from '../../core/errors.ts';
import type { Deliverable } from '../../core/members/delivery.ts';
import type { Member } from '../../core/members/members.ts';
import { recheckMissingDisk } from '../../vault/members/check.ts';
import { type DeliverOptions, type DeliverPorts, type DeliveryEnd, deliverAll } from '../../vault/members/deliver.ts';
import { isDamage } from '../../vault/members/deliverables.ts';
import { readMembers, type UnreadableMember } from '../../vault/members/members.ts';
import { formatBytes } from '../shared/format.ts';
import { openVaultSigner } from '../shared/signing-keys.ts';

import { deployedDelivery } from './deployed-delivery.ts';
import type { OpenRegistry } from './members.ts';

export interface DeliveredNow {
  readonly ends: readonly DeliveryEnd[];
  readonly unreadable: readonly UnreadableMember[];
  /** Damage to a chain or to receipts. Everything else was delivered. */
  readonly damages: readonly LedgerholdError[];
}

export interface ToDeliver extends Pick<DeliverPorts, 'onArrived'>, Pick<DeliverOptions, 'now'> {
  /** Chooses among the members of this machine; called once for each. Default: all of them. */
  readonly takes?: (member: Member) => boolean;
}

/** Delivers and shows the progress. Rejects at the end with the first error that is no damage. */
export async function deliverNow(
  { note, signal }: Pick<CliContext, 'note' | 'signal'>,
  registry: OpenRegistry,
  { takes = () => true, now = false, ...told }: ToDeliver = {},
): Promise<DeliveredNow> {
  const signer = await openVaultSigner(registry.loaded, registry.vault);
  const { members, unreadable } = await readMembers(registry.vault);
  const meant = (await ownOf(registry, members)).filter(takes);
  const ports = { ...registry, signer, signal, onObject: teller(note), ...told };
  const { ends, failures } = await deliverAll(ports, meant, { now });
  const others = failures.filter((error) => !isDamage(error));
  if (others.length > 0) throw others[0];
  return { ends, unreadable, damages: failures.filter(isDamage) };
}

/** Has the config disabled this member? Then it gets nothing, and may leave. */
export const isOff = ({ loaded }: Pick<OpenRegistry, 'loaded'>, { member }: Pick<Member, 'member'>): boolean =>
  loaded.config.members?.some(({ id, enabled }) => String(id) === member && !enabled) === true;

/**
 * Resumes members whose missing disk is back. A member that cannot be checked stays as it is, and does not stop the others.
 */
export async function takeUpReturned(registry: OpenRegistry, takes: (member: Member) => boolean): Promise<void> {
  const members = await ownOf(registry, (await readMembers(registry.vault)).members);
  await Promise.allSettled(members.filter(takes).map((member) => recheckMissingDisk(registry, member)));
}

/** The members that this machine delivers to, which a deployed delivery does not serve. */
export async function ownOf(registry: OpenRegistry, members: readonly { readonly value: Member }[]): Promise<Member[]> {
  const deployed = await deployedDelivery(registry);
  return members
    .map(({ value }) => value)
    .filter((member) => deployed?.serves(member) !== true && !isOff(registry, member));
}

/** Milliseconds between two lines of progress. */
const TELL_EVERY_MS = 5_000;

function teller(note: CliContext['note']): (member: string, item: Deliverable) => void {
  const sums = new Map<string, { objects: number; bytes: number; told: number }>();
  return (member, { size }) => {
    const sum = sums.get(member) ?? { objects: 0, bytes: 0, told: performance.now() };
    sums.set(member, sum);
    sum.objects += 1;
    sum.bytes += size;
    if (performance.now() - sum.told < TELL_EVERY_MS) return;
    sum.told = performance.now();
    note(`${member}: ${sum.objects} objects, ${formatBytes(sum.bytes)} delivered so far`);
  };
}
