import { setTimeout as sleep } from 'node:timers/promises';
import { type Member, MemberId } from '#core/members/members.ts';
import { NetworkName, toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { run as look } from '#lambdas/list-members/run.ts';
import { MemberStore } from '#test/fakes/member-store.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { deliverOrThrow } from '#test/support/members/deliver-or-throw.ts';
import { sharedToySigner, ToyHistory } from '#test/support/members/toy-deliveries.ts';
import { readMembers, updateMember } from '#vault/members/members.ts';
import { readBackMemberFiles } from '#vault/members/read-back-member.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const NETWORK = NetworkName.parse('acme');
const MEMBERS = chooseSize(10_000, 5);
/** Assumed S3 latency per call, and keys per page of a listing. */
const CALL_MS = 20;
const KEYS_PER_PAGE = 1000;
/** The same concurrency as in `src/vault/members/status.ts`. */
const CONCURRENCY = 32;
/** The timeout of the step's Lambda. */
const TIMEOUT_SECONDS = 14 * 60;

/**
 * Times the step that lists a deployed network's members, on an in-memory vault with simulated latency. It runs after a
 * seal, so every member is missing files, and every member grants read access.
 */
export async function run(): Promise<BenchResult> {
  const vault = new GroupedVault();
  const history = new ToyHistory(vault);
  await history.seal(Buffer.from('a'));
  let now = Date.now();
  const clock = { now: () => new Date(now) };
  await registerDeliveredMembers(vault, clock);
  for (const body of ['b', 'c']) await history.seal(Buffer.from(body));
  now += 7_200_000;
  const counted = { calls: 0 };
  let lines = 0;
  const began = performance.now();
  const found = await look(
    {},
    {
      vault: withLatency(vault, counted),
      clock,
      network: NETWORK,
      listBusyMembers: async () => new Set<string>(),
      journal: { note: () => {}, failure: () => {} },
      serves: () => true,
      wait: async () => {},
      gauges: { set: () => void (lines += 1) },
    },
  );
  const seconds = (performance.now() - began) / 1000;
  console.log(`${found.members} members, ${counted.calls} calls of ${CALL_MS} ms, ${lines} values measured`);
  console.log(`${found.pages.flat().length} listed for their deliveries; there are more: ${found.more}`);
  return {
    name: 'list-members',
    unit: 'seconds',
    ours: seconds,
    ratio: seconds / TIMEOUT_SECONDS,
    peer: { name: 'what the step may take', value: TIMEOUT_SECONDS },
    limit: { name: `the same calls, ${CONCURRENCY} at once`, value: (counted.calls * CALL_MS) / 1000 / CONCURRENCY },
  };
}

/** Registers the members, delivers the full history to them, and reads each one back once. */
async function registerDeliveredMembers(vault: Vault, clock: { now: () => Date }): Promise<void> {
  const registry = { vault, clock, network: NETWORK, by: 'a benchmark' };
  const stores = new Map<string, MemberStore>();
  for (let n = 0; n < MEMBERS; n++) {
    const member = MemberId.parse(`bank-${n}`);
    const report = { at: toInstant(clock.now()), faults: [], reads: true };
    stores.set(member, Object.assign(new MemberStore(member), { grantsReads: true }));
    await updateMember(registry, member, { what: 'register', destination: { kind: 'folder', path: `/${member}` } });
    await updateMember(registry, member, { what: 'check', report });
    await updateMember(registry, member, { what: 'set', environmentBackupTarget: true });
  }
  const getDestination = ({ member }: Member) => stores.get(member) ?? new MemberStore(member);
  const ports = { ...registry, openDestination: getDestination, signer: sharedToySigner, signal: AbortSignal.any([]) };
  const all = (await readMembers(vault)).members.map(({ value }) => value);
  await deliverOrThrow(ports, all);
  for (const member of all) await readBackMemberFiles(ports, member, { bytes: 1e9 });
}

/** Groups keys by their first two path segments, so that a listing does not scan the whole vault. */
class GroupedVault extends MemoryVault {
  readonly #groups = new Map<string, MemoryVault>();

  override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    const won = await super.putOnce(key, body);
    const group = this.#groups.get(getKeyGroup(key)) ?? new MemoryVault();
    this.#groups.set(getKeyGroup(key), group);
    if (won) group.objects.set(key, body);
    return won;
  }

  override list(prefix: string, startAfter?: string) {
    const isInOne = prefix.split('/').length > 2;
    return isInOne
      ? (this.#groups.get(getKeyGroup(prefix)) ?? new MemoryVault()).list(prefix, startAfter)
      : super.list(prefix, startAfter);
  }
}

const getKeyGroup = (key: string): string => key.split('/').slice(0, 2).join('/');

/** Delays and counts each read of the vault, and each page of a listing. */
function withLatency(vault: MemoryVault, counted: { calls: number }): Vault {
  const wait = () => {
    counted.calls += 1;
    return sleep(CALL_MS);
  };
  return Object.assign(Object.create(vault) as MemoryVault, {
    get: async (...args: Parameters<Vault['get']>) => (await wait(), vault.get(...args)),
    stat: async (key: string) => (await wait(), vault.stat(key)),
    list: async function* (...args: Parameters<Vault['list']>) {
      let at = 0;
      await wait();
      for await (const each of vault.list(...args)) {
        if (at > 0 && at % KEYS_PER_PAGE === 0) await wait();
        at += 1;
        yield each;
      }
    },
  });
}
