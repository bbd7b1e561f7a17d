import type { Evidence } from '../../../core/evidence/record.ts';
import type { Finding } from '../../../core/proof.ts';
import { listFaults } from '../../../core/restore/faults.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import type { Vault } from '../../../core/vault.ts';
import { memoize } from '../../../io/async/memoize.ts';
import { readEvidenceWithKeys } from '../../../vault/evidence.ts';
import {
  isReadable,
  listVaultSubfolderNames,
  readSetsIncludingUnreadable,
  type StoredSet,
  type UnreadableSet,
} from '../../../vault/manifests.ts';
import { describeManifest } from '../../../vault/sets/catalogue.ts';
import { listKeptSeqs } from '../../../vault/sets/kept.ts';
import { listObjectSizes } from '../../../vault/verify-size.ts';
import type { VaultContext } from '../../shared/context.ts';
import { createPhysicalBackupVerifier } from '../../verify/physical-backups.ts';
import { explainKeptSets } from './kept-for.ts';
import { checkSignaturesIfKeysGiven, type SignatureStatus } from './signatures.ts';

export interface ReadableSet extends StoredSet {
  readonly state: 'kept' | 'expired';
  /** Expired, but this vault still has its files, as a second vault may. */
  readonly isStillStored?: true;
  /** Its volume snapshots and pgBackRest backups that are gone, or could not be looked up. Only in a list. */
  readonly physical?: readonly Finding[];
  /** An earlier read or restore test has found it damaged. */
  readonly isDamaged?: boolean;
  /** Why it is kept; empty if the next retention removes it. Only in a list, with a policy or a hold. */
  readonly keptFor?: readonly string[] | undefined;
  /** Undefined if no public keys were given. */
  readonly signature: SignatureStatus | undefined;
}

/** `unreadable`: the manifest has the format of a newer version. */
export type ListedSet = ReadableSet | (UnreadableSet & { readonly state: 'damaged' | 'unreadable' });

export interface SetList {
  readonly status: 'SETS' | 'NO_SETS' | 'DAMAGED';
  /** The vault's URL. */
  readonly vault: string;
  readonly sets: readonly ListedSet[];
  readonly areSignaturesChecked: boolean;
  /** The names of the requested chains. Their backups are not among `sets`. */
  readonly chains: readonly string[];
}

interface SetListRequest {
  readonly node?: string;
  /** Leaves out expired backups, and does not read them. */
  readonly kept?: boolean;
}

/** Lists the sets of one node, or of all. Looks for their physical backups, and verifies signatures if keys are given. */
export async function listVaultSets(ctx: VaultContext, request: SetListRequest = {}): Promise<SetList> {
  const vault = await ctx.openVault();
  const stored: (StoredSet | UnreadableSet)[] = [];
  for (const node of request.node === undefined ? await listVaultSubfolderNames(vault) : [request.node]) {
    const seqs = request.kept === true ? await listKeptSeqs(vault, node) : undefined;
    for await (const set of readSetsIncludingUnreadable(vault, node, seqs)) stored.push(set);
  }
  const signatures = await checkSignaturesIfKeysGiven(ctx, stored.filter(isReadable));
  const stillStored = await findStillStored(vault, stored.filter(isReadable));
  const verifyPhysical = createPhysicalBackupVerifier(ctx);
  const physical = new Map<StoredSet, Finding[]>();
  const readEvidence = memoize((node: string) => readEvidenceWithKeys(vault, [], node, ctx.clock.now()));
  const damaged = new Set<StoredSet>();
  const kept = stored.filter(isReadable).filter(({ tombstone }) => tombstone === undefined);
  const keptFor = new Map<string, readonly string[]>();
  for (const [node, own] of Map.groupBy(kept, ({ manifest }) => manifest.value.node))
    for (const [id, reasons] of await explainKeptSets(ctx, vault, node, own)) keptFor.set(id, reasons);
  for (const set of kept) {
    const { value } = set.manifest;
    physical.set(set, await verifyPhysical(value));
    if (isKnownDamaged(await readEvidence(value.node), value)) damaged.add(set);
  }
  const sets = stored.map((set): ListedSet => {
    if (isReadable(set))
      return {
        ...toReadableSet(set, signatures?.get(set.id)),
        ...(stillStored.has(set) && { isStillStored: true }),
        physical: physical.get(set) ?? [],
        isDamaged: damaged.has(set),
        keptFor: keptFor.get(set.id),
      };
    return { ...set, state: set.fault.kind === 'violation' ? 'damaged' : 'unreadable' };
  });
  return {
    status: sets.some(isDamagedOrBadlySigned) ? 'DAMAGED' : sets.length === 0 ? 'NO_SETS' : 'SETS',
    vault: vault.url,
    sets,
    areSignaturesChecked: signatures !== undefined,
    chains: (await listVaultSubfolderNames(vault, 'chain')).filter((name) => name === (request.node ?? name)),
  };
}

async function findStillStored(vault: Vault, sets: readonly StoredSet[]): Promise<ReadonlySet<StoredSet>> {
  const listSizes = memoize((node: string) => listObjectSizes(vault, `sets/${node}/runs/`));
  const found = new Set<StoredSet>();
  for (const set of sets.filter(({ tombstone }) => tombstone !== undefined)) {
    const { node, components } = set.manifest.value;
    const sizes = await listSizes(node);
    if (components.every(({ artifacts }) => artifacts.every(({ key, size }) => sizes.get(key) === size)))
      found.add(set);
  }
  return found;
}

export const toReadableSet = (set: StoredSet, signature: SignatureStatus | undefined): ReadableSet => ({
  ...set,
  state: set.tombstone === undefined ? 'kept' : 'expired',
  signature,
});

export const isKnownDamaged = (evidence: Evidence, manifest: Manifest): boolean =>
  listFaults(describeManifest(manifest.seq, manifest, evidence)).length > 0;

export const isDataGone = ({ physical = [] }: ReadableSet): boolean =>
  physical.some(({ level }) => level === 'violation');

const isDamagedOrBadlySigned = (set: ListedSet): boolean =>
  'fault' in set
    ? set.state === 'damaged'
    : isDataGone(set) || set.signature === 'wrong' || set.signature === 'missing';
