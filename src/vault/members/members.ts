import { isSameJson, toCanonicalBytes } from '#core/canonical.ts';
import { ignoreError, type LedgerholdError } from '#core/errors.ts';
import type { MemberDestination } from '#core/members/destination.ts';
import { applyMemberAction, Member, type MemberAction, MemberId, TooManyActs } from '#core/members/members.ts';
import { type NetworkName, type Sha256, toInstant } from '#core/names.ts';
import { DAY_MS } from '#core/time/day.ts';
import { isInFuture } from '#core/time/future.ts';
import { ColdObject, type Vault, type VaultPorts } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listNumberedKeys } from '../access/listing.ts';
import { getMemberKey, getMembersPrefix } from '../layout/layout.ts';
import { type Document, NotADocument, readDocument, UnknownFormat } from '../logs/documents.ts';
import { appendToLog } from '../logs/numbered.ts';

/** A member whose newest version cannot be read. */
export interface UnreadableMember {
  readonly id: string;
  readonly fault: LedgerholdError;
}

interface Registry {
  /** The newest version of each member, sorted by name. */
  readonly members: readonly Document<Member>[];
  readonly unreadable: readonly UnreadableMember[];
}

/** Each member takes two small reads. One after the other, 10,000 members would take minutes. */
const READ_CONCURRENCY = 32;

/** Reads the newest version of every member. Damaged and cold ones go to `unreadable`. */
export async function readMembers(vault: Vault): Promise<Registry> {
  const newest = new Map<string, string>();
  for (const key of await listNumberedKeys(vault, getMembersPrefix())) newest.set(key.split('/')[1] ?? '', key);
  const unreadable: UnreadableMember[] = [];
  const tryRead = (id: string, key: string) =>
    requireMemberVersion(vault, id, key).catch((error: unknown) => {
      if (!(error instanceof NotADocument || error instanceof UnknownFormat || error instanceof ColdObject))
        throw error;
      unreadable.push({ id, fault: error });
      return undefined;
    });
  const read = await mapConcurrent(newest, ([id, key]) => tryRead(id, key), READ_CONCURRENCY);
  const members = read.filter((member) => member !== undefined);
  return { members, unreadable: unreadable.toSorted((a, b) => (a.id < b.id ? -1 : 1)) };
}

/** A member's newest version. Undefined if it was never invited. Rejects with `NotADocument`. */
export async function readMember(vault: Vault, id: string): Promise<Document<Member> | undefined> {
  const newest = (await listNumberedKeys(vault, getMembersPrefix(id))).at(-1);
  return newest === undefined ? undefined : requireMemberVersion(vault, id, newest);
}

/** All versions of a member, oldest first. They say who did what and when. */
export async function readMemberVersions(vault: Vault, id: string): Promise<Document<Member>[]> {
  const keys = await listNumberedKeys(vault, getMembersPrefix(id));
  return Array.fromAsync(keys, (key) => requireMemberVersion(vault, id, key));
}

/** Checks a version against its key and the previous version, which detects moved and edited versions. */
async function requireMemberVersion(vault: Vault, id: string, key: string): Promise<Document<Member>> {
  const found = await readDocument(vault, key, Member);
  const remedy =
    'Put the original file back from another copy of the vault. Until then, nothing is delivered to this member.';
  if (found === undefined) throw new NotADocument(`${key} is missing`, remedy);
  const { member, n, previous } = found.value;
  if (getMemberKey(id, n) !== key || member !== id) {
    throw new NotADocument(`${key} holds version ${n} of ${member}: it was moved or copied there`, remedy);
  }
  if (computeSelfDigest(found.value) !== found.value.self) throw new NotADocument(`${key} was edited`, remedy);
  const readDigestBefore = async (): Promise<string | null> => {
    const before = n === 1 ? undefined : await vault.get(getMemberKey(id, n - 1));
    return before === undefined ? null : sha256(before);
  };
  // A cold earlier version must not end the deliveries.
  const digest = await readDigestBefore().catch(ignoreError(ColdObject));
  if (digest === undefined || digest === previous) return found;
  throw new NotADocument(`${key} does not follow the version before it`, remedy);
}

export interface RegistryPorts extends VaultPorts {
  readonly network: NetworkName;
  /** The actor to record in the new version. */
  readonly by: string;
  /** Throws if the caller may not change this member. Receives the version that the update is based on. */
  readonly permit?: (before: Member | undefined) => void;
}

/**
 * Applies an action to a member and writes the new version. Concurrent actions build on each other. Resolves to the
 * newest version, even if the action changed nothing. Rejects with `MemberActRefused`.
 */
export async function updateMember(ports: RegistryPorts, id: string, action: MemberAction): Promise<Document<Member>> {
  const { vault, clock, network, by, permit } = ports;
  return appendToLog(vault, async (put) => {
    const before = await readMember(vault, id);
    permit?.(before?.value);
    const n = (before?.value.n ?? 0) + 1;
    const now = clock.now();
    const version: Omit<Member, 'self'> = {
      format: 'ledgerhold/member/1',
      network,
      member: MemberId.parse(id),
      n,
      previous: before?.sha256 ?? null,
      at: toInstant(now),
      by,
      what: action.what,
      ...applyMemberAction(before?.value, action, n, now),
    };
    if (before !== undefined && action.what !== 'register' && hasSameMemberState(before.value, version)) return before;
    return put(getMemberKey(id, n), { ...version, self: computeSelfDigest(version) });
  });
}

/** Every registration costs a check and a full delivery, so a client stuck in a loop must be stopped. */
const MAX_REGISTRATIONS_PER_DAY = 10;
/** Changes of any kind: many more than a person makes, and few enough to list quickly. */
const MAX_VERSIONS_PER_DAY = 200;

/**
 * Registers a destination. If the member has this destination already, as when a client repeats a call, nothing
 * changes, because a new registration would send all files again; `again` asks for exactly that.
 * Rejects with `MemberActRefused`, or with `TooManyActs`.
 */
export async function registerDestination(
  ports: RegistryPorts,
  id: string,
  destination: MemberDestination,
  again = false,
  { keepsSuspension = false } = {},
): Promise<Member> {
  const dayAgo = ports.clock.now().getTime() - DAY_MS;
  const newest = MemberId.safeParse(id).success ? await readMember(ports.vault, id) : undefined;
  const isCurrent =
    newest !== undefined && isActiveMember(newest.value) && hasSameDestination(newest.value, destination);
  if (isCurrent && !again) return newest.value;
  let registered = 0;
  for await (const { at, what } of readVersionsNewestFirst(ports.vault, id, newest)) {
    if (Date.parse(at) <= dayAgo || isInFuture(new Date(at), ports.clock.now())) break;
    if (what === 'register') registered += 1;
  }
  if (registered >= MAX_REGISTRATIONS_PER_DAY)
    throw createRateLimitError(`${id} was registered ${registered} times within a day`);
  return (await updateMember(ports, id, { what: 'register', destination, keepsSuspension })).value;
}

/** Whether anybody except the actor `by` has changed a member since the given version number. */
export async function wasChangedByOthers(
  { vault, by }: Pick<RegistryPorts, 'vault' | 'by'>,
  id: string,
  sinceVersion: number,
) {
  for await (const version of readVersionsNewestFirst(vault, id, await readMember(vault, id))) {
    if (version.n <= sinceVersion) return false;
    if (version.by !== by) return true;
  }
  return false;
}

async function* readVersionsNewestFirst(
  vault: Vault,
  id: string,
  newest: Document<Member> | undefined,
): AsyncGenerator<Member> {
  for (let version = newest; version !== undefined;) {
    yield version.value;
    const { n } = version.value;
    version = n === 1 ? undefined : await requireMemberVersion(vault, id, getMemberKey(id, n - 1));
  }
}

const isActiveMember = ({ state }: Member): boolean => state !== 'suspended' && state !== 'left';

const hasSameDestination = ({ destination: there }: Member, requested: MemberDestination): boolean =>
  there !== null && isSameJson(there, requested);

/** Rejects with `TooManyActs` if a member was changed too often within a day. */
export async function assertChangeRateLimit({ vault, clock }: RegistryPorts, id: string): Promise<void> {
  const n = (await readMember(vault, id))?.value.n ?? 0;
  const then =
    n < MAX_VERSIONS_PER_DAY
      ? undefined
      : await requireMemberVersion(vault, id, getMemberKey(id, n - MAX_VERSIONS_PER_DAY + 1));
  if (then === undefined || Date.parse(then.value.at) <= clock.now().getTime() - DAY_MS) return;
  if (isInFuture(new Date(then.value.at), clock.now())) return;
  throw createRateLimitError(`${id} was changed ${MAX_VERSIONS_PER_DAY} times within a day`);
}

const createRateLimitError = (message: string): TooManyActs =>
  new TooManyActs(message, 'Find out what repeats this. You can try again a day later.');

/** Whether an action changed nothing. Such a version is not written. */
function hasSameMemberState(before: Member, after: Omit<Member, 'self'>): boolean {
  const { n, previous, at, by, what } = before;
  return computeSelfDigest(before) === computeSelfDigest({ ...after, n, previous, at, by, what });
}

/** Computes the checksum stored in a version's `self` field: the SHA-256 of all its other fields. */
export function computeSelfDigest({ self: _, ...version }: Omit<Member, 'self'> & { self?: string }): Sha256 {
  return sha256(toCanonicalBytes(version));
}
