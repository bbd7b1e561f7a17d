import { type ChainManifest, HistoryDamaged } from '#core/chain/chain.ts';
import {
  type Deliverable,
  type Destination,
  MemberRefused,
  MemberUnavailable,
  type Stored,
} from '#core/members/delivery.ts';
import type { Member, MemberFault } from '#core/members/members.ts';
import { isDeliveryDue } from '#core/members/members.ts';
import { Instant, NetworkName, type Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getSignatureKey } from '#vault/layout/layout.ts';
import { type DeliverBounds, type DeliveryResult } from '#vault/members/deliver.ts';
import { readMember, readMembers, updateMember } from '#vault/members/members.ts';
import { CrashableVault, type PlannedFailure } from '../../fakes/crashable-vault.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { collect } from '../bytes.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { VirtualTime } from '../virtual-time.ts';
import { deliverOrThrow } from './deliver-or-throw.ts';
import { createToySigner, sharedToySigner, ToyHistory } from './toy-deliveries.ts';

/** The keys that members may receive. The rest of a vault is private. */
const SHARED =
  /^(format\.json|keys\/[0-9a-f]{64}\.(pem|endorsed-by-[0-9a-f]{64}\.sig)|chain\/[^/]+\/([^/]+\.rlp|records\/[^/]+\.json|runs\/[^/]+\/\d+\/agreement\.json|manifests\/\d{8}(\.json|-[0-9a-f]{64}\.sig)))$/;

/** The documented time that a running delivery may take to notice a change in the registry. */
const MAX_REGISTRY_LAG_MS = 5_000;

export const refusal: MemberFault = { name: 'ACCESS_DENIED', message: 'the policy says no', remedy: 'Mend it.' };
const hijacked: MemberFault = { name: 'ANOTHER_OWNER', message: 'it is somebody else’s', remedy: 'Register another.' };

export type Mode = 'well' | 'away' | 'loses answers' | 'hangs' | 'refuses' | 'slow';

/** A member's storage, with its failure mode. */
export class ModelDestination {
  readonly objects = new Map<string, Uint8Array>();
  readonly path: string;
  readonly copies: boolean;
  mode: Mode = 'well';
  stolen = false;
  /** When the member registered another destination. Nothing may be written here after that. */
  forbiddenAt = Number.POSITIVE_INFINITY;
  constructor(path: string, copies: boolean) {
    this.path = path;
    this.copies = copies;
  }
}

/** A delivering process: its view of the vault until it crashes, and when each member refused it. */
export interface Process {
  readonly vault: CrashableVault;
  readonly due: ReadonlySet<string>;
  readonly refused: Map<string, number>;
}

export interface DeliveryRequest {
  readonly plannedFailure?: PlannedFailure | undefined;
  readonly bounds?: DeliverBounds;
  /** Milliseconds until the delivery is aborted. */
  readonly patience?: number;
}

export interface DeliveryOutcome {
  readonly ends?: Record<string, DeliveryResult>;
  readonly error?: unknown;
  /** The vault or the process failed during the delivery. */
  readonly failed: boolean;
  /** The registry entries of the members that refused it. */
  readonly refused: readonly Member[];
}

export const newSigner: Signer = createToySigner();

/** A vault, members' stores and deliveries with seeded random faults. `broken` collects every violated invariant. */
export class DeliveryModel {
  readonly vault = new MemoryVault();
  readonly time = new VirtualTime();
  readonly places = new Map<string, ModelDestination>();
  readonly histories: readonly ToyHistory[];
  readonly broken: string[] = [];
  /** The original bytes of objects that a test has damaged in the vault. */
  readonly sealed = new Map<string, Uint8Array>();
  readonly registry = {
    vault: this.vault,
    clock: this.time.clock,
    network: NetworkName.parse('acme'),
    by: 'a model',
  };
  /** Actions to run in the middle of a delivery, by the number of puts before them. */
  readonly middle = new Map<number, () => Promise<unknown>>();
  /** When each disabled or suspended member was switched off. */
  readonly off = new Map<string, number>();
  /** When each member turned chain files off; `everWithout` has those that ever did. */
  readonly without = new Map<string, number>();
  readonly everWithout = new Set<string>();
  readonly #acts: Promise<unknown>[] = [];
  readonly #random: SeededRandom;
  readonly #read = new Map<string, { readonly value: unknown; readonly sha256: Sha256 }>();
  readonly #needs = new Map<string, readonly string[]>();
  puts = 0;
  /** The default time limit of a delivery, in milliseconds. */
  patience = 60_000;

  constructor(random: SeededRandom, from: ReadonlyMap<string, Uint8Array> = new Map()) {
    this.#random = random;
    for (const [key, bytes] of from) this.vault.objects.set(key, bytes);
    this.histories = ['consortium', 'second'].map((node) => new ToyHistory(this.vault, sharedToySigner, node));
  }

  placeAt(path: string): ModelDestination {
    const place = this.places.get(path) ?? new ModelDestination(path, this.#random.chance(0.2));
    this.places.set(path, place);
    return place;
  }

  placeOf(id: string): ModelDestination {
    return this.placeAt(getDestinationPath(this.member(id)));
  }

  /** The member's newest registry entry. */
  member(id: string): Member {
    const prefix = `members/${id}/`;
    const [newest = ''] = [...this.vault.objects.keys()]
      .filter((key) => key.startsWith(prefix))
      .toSorted()
      .toReversed();
    return this.json<Member>(newest).value;
  }

  /** Parses a vault object. Cached, because objects never change and a run checks them after every step. */
  json<T>(key: string): { readonly value: T; readonly sha256: Sha256 } {
    const bytes = this.vault.objects.get(key) ?? new Uint8Array();
    const known = this.#read.get(key) ?? { value: JSON.parse(Buffer.from(bytes).toString()), sha256: sha256(bytes) };
    this.#read.set(key, known);
    return known as { value: T; sha256: Sha256 };
  }

  /** Registers `path` for a member, and makes it a target. */
  async join(id: string, path: string): Promise<void> {
    const before = await readMember(this.vault, id);
    const at = this.time.clock.now().toISOString() as Member['at'];
    const old = before === undefined ? undefined : getDestinationPath(before.value);
    await updateMember(this.registry, id, { what: 'register', destination: { kind: 'folder', path } });
    if (old !== undefined && old !== path) this.placeAt(old).forbiddenAt = this.time.now();
    await updateMember(this.registry, id, { what: 'check', report: { at, faults: [] } });
    await updateMember(this.registry, id, { what: 'set', environmentBackupTarget: true });
  }

  /** Changes a member's settings, as the member or an operator would. */
  async set(id: string, how: 'on' | 'off' | 'suspended' | 'resumed' | 'files' | 'no files'): Promise<void> {
    if (how === 'files' || how === 'no files') return this.#take(id, how === 'files');
    if (how === 'suspended') await updateMember(this.registry, id, { what: 'suspend', fault: refusal });
    else if (how === 'resumed') {
      const at = Instant.parse(this.time.clock.now().toISOString());
      await updateMember(this.registry, id, { what: 'check', report: { at, faults: [] } });
      await updateMember(this.registry, id, { what: 'resume' });
    } else await updateMember(this.registry, id, { what: 'set', environmentBackupTarget: how === 'on' });
    if (how === 'off' || how === 'suspended') this.off.set(id, this.time.now());
    else this.off.delete(id);
  }

  async #take(id: string, chainFiles: boolean): Promise<void> {
    await updateMember(this.registry, id, { what: 'set', chainFiles });
    if (chainFiles) this.without.delete(id);
    else if (!this.without.has(id)) this.without.set(id, this.time.now());
    if (!chainFiles) this.everWithout.add(id);
  }

  /** The vault's keys that a member with these settings should have. */
  shared({ chains = null, chainFiles }: Pick<Partial<Member>, 'chains' | 'chainFiles'> = {}): string[] {
    const wanted = (key: string) => isWanted(key, chains) && (chainFiles !== false || !key.endsWith('.rlp'));
    return [...this.vault.objects.keys()].filter((key) => SHARED.test(key) && wanted(key)).sort();
  }

  held = (place: ModelDestination): string[] => [...place.objects.keys()].sort();

  /** One delivery, by a process of its own, from its start to its end. */
  async deliver(request: DeliveryRequest = {}): Promise<DeliveryOutcome> {
    const members = (await readMembers(this.vault)).members.map(({ value }) => value);
    const due = members.filter((member) => isDeliveryDue(member, this.time.clock.now())).map(({ member }) => member);
    const vault = new CrashableVault(this.vault, request.plannedFailure);
    const refused = () => members.filter(({ member }) => process.refused.has(member));
    const process: Process = { vault, due: new Set(due), refused: new Map() };
    const stop = new AbortController();
    const { signal } = stop;
    const ended = new AbortController();
    this.time.after(request.patience ?? this.patience, ended.signal).then(
      () => stop.abort(new Error('told to end')),
      () => {},
    );
    const openDestination = (member: Member) => this.#destination(process, member);
    const ports = { ...this.registry, vault, signer: sharedToySigner, openDestination, signal, timer: this.time };
    try {
      const ends = await deliverOrThrow(ports, members, request.bounds);
      return {
        ends: Object.fromEntries(ends.map((end) => [end.member, end])),
        failed: vault.failed,
        refused: refused(),
      };
    } catch (error) {
      return { error, failed: vault.failed, refused: refused() };
    } finally {
      ended.abort();
      await Promise.allSettled(this.#acts);
    }
  }

  #destination(process: Process, member: Member): Destination {
    const place = this.placeAt(getDestinationPath(member));
    return {
      url: `${place.path}/ledgerhold/acme/${member.member}`,
      check: async () => (place.stolen ? [hijacked] : []),
      put: (item, body, signal) => this.#put(process, member, place, { item, body, signal }),
    };
  }

  async #put(
    process: Process,
    { member }: Member,
    place: ModelDestination,
    put: { item: Deliverable; body: () => AsyncIterable<Uint8Array>; signal: AbortSignal },
  ): Promise<Stored> {
    const { item, body, signal } = put;
    process.vault.live();
    this.#checkPutIsAllowed(process, member, place, item);
    this.puts += 1;
    const act = this.middle.get(this.puts);
    if (act !== undefined) this.#acts.push(act());
    const refuse = (fault: MemberFault): never => {
      process.refused.set(member, Math.min(process.refused.get(member) ?? Infinity, this.time.now()));
      throw new MemberRefused(fault);
    };
    const roll = place.mode === 'well' || place.mode === 'slow' ? 1 : this.#random.next();
    if (place.mode === 'slow') await this.time.after(400, signal);
    else if (this.#random.chance(0.1)) await this.time.after(this.#random.below(30), signal);
    if (place.stolen) refuse(hijacked);
    if (place.mode === 'refuses' && roll < 0.7) refuse(refusal);
    if (place.mode === 'away' && roll < 0.7) throw new MemberUnavailable('it is away', 'Wait.');
    if (place.mode === 'hangs' && roll < 0.5) await this.time.after(1e9, signal);
    const isTaken = () => place.objects.has(item.key);
    if (isTaken()) return { outcome: place.copies ? 'there' : 'same' };
    const own = item.bytes ?? this.vault.objects.get(item.key);
    if (place.copies && (own === undefined || sha256(own) !== item.sha256))
      throw new HistoryDamaged('damaged', 'Mend it.');
    const bytes = place.copies ? own : await collect(body());
    // A retry on a flaky connection reads the body twice. The second read must be verified like the first.
    const again = this.#random.chance(0.05) && !place.copies ? await collect(body()) : bytes;
    signal.throwIfAborted();
    process.vault.live();
    if (place.stolen) refuse(hijacked);
    if (isTaken()) return { outcome: place.copies ? 'there' : 'same' };
    this.#accept(place, item.key, again ?? new Uint8Array(), this.everWithout.has(member));
    if (place.mode === 'loses answers' && roll < 0.4) throw new MemberUnavailable('the answer was lost', 'Wait.');
    return { outcome: 'written' };
  }

  #checkPutIsAllowed(process: Process, member: string, place: ModelDestination, { key, kind }: Deliverable): void {
    const now = this.time.now();
    if (!process.due.has(member)) this.broken.push(`${member} got ${key}, and was not due`);
    if (now > place.forbiddenAt + MAX_REGISTRY_LAG_MS)
      this.broken.push(`${key} went to ${place.path}, which nobody wants`);
    if (now > (this.off.get(member) ?? Infinity) + MAX_REGISTRY_LAG_MS)
      this.broken.push(`${member} got ${key} while it is off`);
    if (kind === 'file' && now > (this.without.get(member) ?? Infinity) + MAX_REGISTRY_LAG_MS)
      this.broken.push(`${member} got ${key}, and takes no files`);
    if (now > (process.refused.get(member) ?? Infinity)) this.broken.push(`${member} refused, and was asked again`);
  }

  /** Stores an object, and checks the invariants on what the member can now see. */
  #accept({ objects, path }: ModelDestination, key: string, bytes: Uint8Array, perhapsWithout: boolean): void {
    const reportViolation = (what: string) => this.broken.push(`${path}: ${what}`);
    const own = this.sealed.get(key) ?? this.vault.objects.get(key);
    if (!SHARED.test(key)) reportViolation(`${key} is private`);
    if (objects.has(key)) reportViolation(`${key} was written twice`);
    if (own === undefined || Buffer.compare(own, bytes) !== 0) reportViolation(`${key} has other bytes than the vault`);
    objects.set(key, bytes);
    if (!/\/manifests\/\d{8}\.json$/.test(key)) return;
    for (const need of this.#needsOf(key, bytes)) {
      if (perhapsWithout && need.endsWith('.rlp')) continue;
      if (!objects.has(need)) reportViolation(`${key} is there, and ${need} is not`);
    }
  }

  #needsOf(key: string, bytes: Uint8Array): readonly string[] {
    const known = this.#needs.get(key);
    if (known !== undefined) return known;
    const manifest = JSON.parse(Buffer.from(bytes).toString()) as ChainManifest;
    const { seq, signer, agreement, records, orphaned } = manifest;
    const files = [...records, ...orphaned].flatMap(({ key: record }) => [
      record,
      record.replace('/records/', '/').replace(/\.json$/, ''),
    ]);
    const before = seq === 1 ? [] : [key.replace(/\d{8}\.json$/, `${String(seq - 1).padStart(8, '0')}.json`)];
    const trust = ['format.json', `keys/${signer}.pem`];
    const needs = [...files, ...before, ...trust, agreement.key, getSignatureKey(key, sha256(bytes))];
    this.#needs.set(key, needs);
    return needs;
  }
}

const getDestinationPath = ({ destination }: Member): string =>
  destination?.kind === 'folder' ? destination.path : '/nowhere';

const isWanted = (key: string, chains: readonly string[] | null): boolean =>
  chains === null || !key.startsWith('chain/') || chains.includes(key.split('/')[1] ?? '');
