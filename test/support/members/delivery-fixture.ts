import type { Member } from '#core/members/members.ts';
import { NetworkName } from '#core/names.ts';
import { type DeliverOptions, type DeliverPorts } from '#vault/members/deliver.ts';
import { readDeliveryReceiptsNewestFirst } from '#vault/members/deliveries.ts';
import { systemTimer, type Timer, withIdleTimeout } from '#vault/members/idle-timeout.ts';
import { readMember, readMembers, updateMember } from '#vault/members/members.ts';
import { type ReadBounds, readBackMemberFiles } from '#vault/members/read-back-member.ts';
import { MemberStore } from '../../fakes/member-store.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { deliverOrThrow } from './deliver-or-throw.ts';
import { sharedToySigner, ToyHistory } from './toy-deliveries.ts';

/** A vault with a history, and members whose stores are in memory. */
export function createDeliveryFixture() {
  const vault = new MemoryVault();
  const history = new ToyHistory(vault);
  const second = new ToyHistory(vault, sharedToySigner, 'second');
  const stores = new Map<string, MemberStore>();
  let now = Date.parse('2026-11-01T00:00:00Z');
  const clock = { now: () => new Date(now) };
  const registry = { vault, clock, network: NetworkName.parse('acme'), by: 'a test' };
  const storeOf = (member: string) => {
    const store = stores.get(member) ?? new MemberStore(member);
    stores.set(member, store);
    return store;
  };
  const openDestination = ({ member }: Member) => storeOf(member);
  const act = (member: string, ...acts: Parameters<typeof updateMember>[2][]) =>
    acts.reduce(
      async (before, each) => (await before, updateMember(registry, member, each)),
      Promise.resolve() as Promise<unknown>,
    );
  const at = '2026-11-01T00:00:00.000Z' as Member['at'];
  const register = (member: string) =>
    act(
      member,
      { what: 'register', destination: { kind: 'folder', path: `/${member}` } },
      { what: 'check', report: { at, faults: [] } },
    );
  const join = async (...members: string[]) => {
    for (const member of members) {
      await register(member);
      await act(member, { what: 'set', environmentBackupTarget: true });
    }
  };
  const stuck = new Map<string, Set<Promise<unknown>>>();
  const boundedBy =
    (timer: Timer) =>
    ({ member }: Member) => {
      const own = stuck.get(member) ?? new Set();
      stuck.set(member, own);
      return withIdleTimeout(storeOf(member), { timer, stuck: own });
    };
  let reads = 0;
  const counted = Object.assign(Object.create(vault) as MemoryVault, {
    read: (...args: Parameters<MemoryVault['read']>) => {
      reads += 1;
      return vault.read(...args);
    },
  });
  const run = async (
    bounds: DeliverOptions = {},
    signal = AbortSignal.any([]),
    timer = systemTimer,
    hooks: Pick<DeliverPorts, 'onArrived'> = {},
  ) => {
    const members = (await readMembers(vault)).members.map(({ value }) => value);
    const ports = {
      ...registry,
      vault: counted,
      signer: sharedToySigner,
      openDestination: boundedBy(timer),
      signal,
      ...hooks,
    };
    const results = await deliverOrThrow(ports, members, bounds);
    return Object.fromEntries(results.map((end) => [end.member, end]));
  };
  return {
    vault,
    history,
    second,
    storeOf,
    act,
    register,
    join,
    run,
    registry,
    openDestination,
    boundedBy,
    /** Reads back a member's files once. */
    readBack: async (member: string, bounds: ReadBounds = { bytes: 1e9 }) => {
      const found = await readMember(vault, member);
      if (found === undefined) throw new Error(`there is no ${member}`);
      const ports = { ...registry, signer: sharedToySigner, openDestination, signal: AbortSignal.any([]) };
      return readBackMemberFiles(ports, found.value, bounds);
    },
    /** Registers a member that lets us read, and makes it a target. */
    joinReadable: async (member: string) => {
      storeOf(member).grantsReads = true;
      await act(
        member,
        { what: 'register', destination: { kind: 'folder', path: `/${member}` } },
        { what: 'check', report: { at, faults: [], reads: true } },
        { what: 'set', environmentBackupTarget: true },
      );
    },
    reads: () => reads,
    later: (seconds: number) => {
      now += seconds * 1000;
    },
    /** The vault's keys that a member should end up with. */
    shared: () => [...vault.objects.keys()].filter((key) => /^(chain\/|keys\/|format\.json)/.test(key)).sort(),
    held: (member: string) => [...storeOf(member).objects.keys()].sort(),
    receipts: async (member: string) => Array.fromAsync(readDeliveryReceiptsNewestFirst(vault, member)),
  };
}
