import { type KeepReason } from '#core/decision/keep-reasons.ts';
import { ignoreError, readOrElse } from '#core/errors.ts';
import { RDS } from '#core/kinds/rds.ts';
import { parseSetSeq } from '#core/names.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapAbortable } from '#io/async/map-concurrent.ts';
import { withResolvedTiers } from '#vault/access/cold.ts';
import { NODE_CONCURRENCY } from '#vault/access/concurrency.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import {
  isReadable,
  listManifestSeqs,
  listVaultSubfolderNames,
  readSetsIncludingUnreadable,
  type StoredSet,
  type UnreadableSet,
} from '#vault/logs/manifests.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { BackupRow, Inventory } from '#vault/sets/inventory.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import type { ProgressEvent, VaultContext } from '../../shared/context.ts';
import { identifyVault } from '../../shared/inventory/history.ts';
import { takeNodeInventory } from '../../shared/inventory/inventory.ts';
import { findValidConfig } from '../../shared/vaults.ts';
import { explainKeptSets } from './kept-for.ts';
import { checkSignaturesIfKeysGiven, type SignatureStatus } from './signatures.ts';

export interface ReadableSet extends StoredSet {
  readonly state: 'kept' | 'expired';
  /** Expired, but this vault still has its files, as a second vault may. */
  readonly isStillStored?: true;
  /** Its snapshots and pgBackRest backups that are gone, or could not be looked up. */
  readonly physical?: readonly Finding[];
  /** A part is missing, or an earlier read or restore test has found it damaged. */
  readonly isDamaged?: boolean;
  /** One of its files must be thawed before a restore. */
  readonly isCold?: boolean;
  /** Why it is kept; empty if the next retention removes it. Only in a list, with a policy or a hold. */
  readonly keptFor?: readonly KeepReason[] | undefined;
  /** A view has left some of the reasons out. */
  readonly hasMoreReasons?: true;
  /** Undefined if no public keys were given. */
  readonly signature: SignatureStatus | undefined;
}

/** `unreadable`: the manifest is cold, or has the format of a newer version. */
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

/** Each node lists the account's snapshots, and RDS allows only a few such calls a second. */
const RDS_CONCURRENCY = 4;

/** Lists the sets of one node, or of all. Looks for their physical backups, and verifies signatures if keys are given. */
export async function listVaultSets(base: VaultContext, request: SetListRequest = {}): Promise<SetList> {
  const vault = withRequestLimit(await base.openVault());
  const ctx: VaultContext = { ...base, openVault: async () => vault };

  const names = request.node === undefined ? await listVaultSubfolderNames(vault) : [request.node];
  const asksRds = findValidConfig(ctx)?.config.aws !== undefined;
  const concurrency = asksRds ? RDS_CONCURRENCY : NODE_CONCURRENCY;
  const nodes = await mapAbortable(names, (node) => readNodeList(ctx, node, request), concurrency);
  for (const event of nodes.flatMap(({ events }) => events)) ctx.report(event);

  const stored = nodes.flatMap((node) => node.stored);
  const rows = new Map(nodes.flatMap((node) => node.rows).map((row) => [row.stored.id, row]));
  const keptFor = new Map(nodes.flatMap((node) => [...node.keptFor]));
  const signatures = await checkSignaturesIfKeysGiven(ctx, stored.filter(isReadable));

  const sets = stored.map((set): ListedSet => {
    if (isReadable(set))
      return {
        ...toReadableSet(set, signatures?.get(set.id), rows.get(set.id)),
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

interface NodeList {
  readonly stored: readonly (StoredSet | UnreadableSet)[];
  readonly rows: readonly BackupRow[];
  readonly keptFor: ReadonlyMap<string, readonly KeepReason[]>;
  /** Held back, so that warnings keep the order of the nodes. */
  readonly events: readonly ProgressEvent[];
}

async function readNodeList(base: VaultContext, node: string, { kept }: SetListRequest): Promise<NodeList> {
  const events: ProgressEvent[] = [];
  const ctx: VaultContext = { ...base, report: (event) => void events.push(event) };
  const vault = await ctx.openVault();

  const seqs = await (kept === true ? listKeptSeqs(vault, node) : listManifestSeqs(vault, node));
  if (seqs.length === 0) return { stored: [], rows: [], keptFor: new Map(), events };

  const inventory = await takeListedInventory(ctx, node);
  const stored = await readSets(inventory, seqs);
  return { stored, rows: inventory.rows, keptFor: await explainKeptSets(ctx, inventory), events };
}

/** Reads only the backups that the inventory has not verified: those that expired long ago, and damaged ones. */
async function readSets({ request: { vault, node }, rows }: Inventory, seqs: readonly number[]) {
  const verified = new Map(rows.flatMap(({ seq, isVerified, stored }) => (isVerified ? [[seq, stored]] : [])));
  const others = await Array.fromAsync(
    readSetsIncludingUnreadable(
      vault,
      node,
      seqs.filter((seq) => !verified.has(seq)),
    ),
  );
  return [...others, ...seqs.flatMap((seq) => verified.get(seq) ?? [])].sort(
    (a, b) => parseSetSeq(a.id) - parseSetSeq(b.id),
  );
}

/** A list needs no keys, so the vault's own are trusted, unless they are cold. RDS is asked only with a config. */
export async function takeListedInventory(
  ctx: VaultContext,
  node: string,
  scope?: readonly number[],
): Promise<Inventory> {
  // The preview of retention reads the same documents.
  const vault = withReadCache(withResolvedTiers(await ctx.openVault()));
  const ownKeys = await resolveTrustedKeys(vault, await listKeyFingerprints(vault)).catch(ignoreError(ColdObject));
  const trust = ownKeys ?? (await resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
  const hasConfig = findValidConfig(ctx) !== undefined;
  const take = (firstVault: Vault | undefined) =>
    takeNodeInventory(ctx, node, { vault, firstVault, trust, scope, ...(!hasConfig && { listAvailable: undefined }) });
  const { firstVault } = await identifyVault(ctx, vault);
  // The first vault has the evidence about the second, whose list must work even while the first fails.
  const inventory = await readOrElse(
    () => take(firstVault),
    (failure) => {
      if (firstVault === undefined || firstVault === vault) throw failure;

      ctx.report({
        type: 'warning',
        message: `what the first vault knows about ${node} is left out: ${failure.message}`,
      });
      return take(vault);
    },
  );
  const isUnasked = ({ about }: Finding) => !hasConfig && RDS.ownsId(about);
  const rows = inventory.rows.map((row) => ({ ...row, outside: row.outside.filter((each) => !isUnasked(each)) }));
  return { ...inventory, rows };
}

export function toReadableSet(set: StoredSet, signature: SignatureStatus | undefined, row?: BackupRow): ReadableSet {
  const hasFiles = row?.defects.every(({ code }) => code !== 'FILE_MISSING') === true;
  const isCold = row?.components.some(({ condition }) => condition === 'cold') === true;
  const common = { ...set, signature, ...(isCold && { isCold }) };

  if (set.tombstone !== undefined) {
    const isDamaged = row?.shouldExist === true && row.isWhole === false;
    const marks = { ...(hasFiles && { isStillStored: true as const }), ...(isDamaged && { isDamaged }) };
    return { ...common, state: 'expired', ...marks };
  }
  const isDamaged = row !== undefined && (row.isWhole === false || row.hasFailedTest);
  return { ...common, state: 'kept', physical: row?.outside ?? [], isDamaged };
}

export const isColdSet = (set: ListedSet): boolean =>
  'fault' in set ? set.fault instanceof ColdObject : set.isCold === true;

export const isDataGone = ({ physical = [] }: ReadableSet): boolean =>
  physical.some(({ level }) => level === 'violation');

const isDamagedOrBadlySigned = (set: ListedSet): boolean =>
  'fault' in set
    ? set.state === 'damaged'
    : isDataGone(set) || set.signature === 'wrong' || set.signature === 'missing';
