import * as z from 'zod';
import { ChainManifest } from '#core/chain/chain.ts';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import { getSetBytes } from '#core/sets/chunks.ts';
import { Manifest, Tombstone } from '#core/sets/manifest.ts';
import { EndReceipt, StartReceipt } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import { FindingJson } from '#core/verify/verify-report.ts';
import type { Json } from '../../shared/json.ts';
import { HistoryFileJson, toHistoryFileJson } from '../history/json.ts';
import type { ChainBackupDetails } from './chain-details.ts';
import type { SetDetails } from './details.ts';
import { isColdSet, type ListedSet, type ReadableSet, type SetList } from './list.ts';

export const VerdictStatus = z.enum(['proven', 'unknown', 'violated']);

/** Whether a set has the node's identities, and if not, why. */
export const IdentitiesJson = z.object({
  state: z.enum(['held', 'missing', 'kept-elsewhere']),
  why: z.string().optional(),
  error: z.string().optional(),
  remedy: z.string().optional(),
  lastIn: z.string().optional(),
});

/** Empty if the ledger has no identities. */
export function toIdentitiesField(manifest: Manifest): { readonly identities?: Json<typeof IdentitiesJson> } {
  const identities = getIdentitiesState(manifest);
  return identities === undefined ? {} : { identities };
}

const SetJson = z.object({
  set: z.string(),
  ...Manifest.pick({ node: true, seq: true, slot: true, fence: true, reason: true, sealedAt: true }).shape,
  verdict: VerdictStatus,
  state: z.enum(['kept', 'expired']),
  /** Expired, but this vault still has its files. Only in a list. */
  isStillStored: z.literal(true).optional(),
  /** A part is missing, or an earlier read or restore test has found it damaged. */
  isDamaged: z.literal(true).optional(),
  /** One of its files is in cold storage, and must be thawed before a restore. */
  isCold: z.literal(true).optional(),
  /** Volume snapshots and pgBackRest backups that are gone (`violation`), or out of reach (`unknown`). Only in a list. */
  findings: z.array(FindingJson).optional(),
  /** Why it is kept; empty if the next retention removes it. Only in a list, with a policy or a hold. */
  keptFor: z.array(z.string()).optional(),
  bytes: z.number(),
  components: z.array(z.string()),
  /** The manifest's SHA-256. */
  manifest: z.string(),
  identities: IdentitiesJson.optional(),
  signature: z.enum(['good', 'wrong', 'missing', 'untrusted']).optional(),
});

const UnreadableSetJson = z.object({
  set: z.string(),
  node: z.string(),
  seq: z.int(),
  state: z.enum(['damaged', 'unreadable']),
  /** Its manifest or tombstone is in cold storage. */
  isCold: z.literal(true).optional(),
  error: z.string(),
});

export const SetListJson = z.object({ vault: z.string(), sets: z.array(z.union([SetJson, UnreadableSetJson])) });

export const toSetListJson = ({ vault, sets }: SetList): Json<typeof SetListJson> => ({
  vault,
  sets: sets.map(toListedSetJson),
});

export const SetDetailsJson = SetJson.extend({
  /** The moment that it holds. A restore from it may lack any later change. */
  recoveryPoint: z.string(),
  signed: Manifest,
  /** By component. A missing receipt is left out. */
  receipts: z.record(z.string(), z.object({ start: StartReceipt.optional(), end: EndReceipt.optional() })),
  tombstone: Tombstone.optional(),
});

export const toSetDetailsJson = (set: SetDetails): Json<typeof SetDetailsJson> => ({
  ...toSetJson(set),
  recoveryPoint: getRecoveryPoint(
    set.manifest.value,
    [...set.receipts.values()].flatMap(({ end }) => end?.value ?? []),
  ),
  signed: set.manifest.value,
  receipts: Object.fromEntries(
    [...set.receipts].map(([component, { start, end }]) => [component, { start: start?.value, end: end?.value }]),
  ),
  ...(set.tombstone && { tombstone: set.tombstone.value }),
});

export const ChainBackupDetailsJson = SetJson.omit({
  verdict: true,
  state: true,
  isStillStored: true,
  isDamaged: true,
  isCold: true,
  findings: true,
  keptFor: true,
  components: true,
  identities: true,
}).extend({
  signed: ChainManifest,
  files: z.array(HistoryFileJson),
});

export function toChainBackupDetailsJson({
  id,
  manifest,
  entries,
  signature,
}: ChainBackupDetails): Json<typeof ChainBackupDetailsJson> {
  const files = entries.map(toHistoryFileJson);
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const common = { ...toSealJson(id, manifest.value), bytes, manifest: manifest.sha256 };
  return { ...common, ...(signature !== undefined && { signature }), signed: manifest.value, files };
}

function toListedSetJson(set: ListedSet): Json<typeof SetJson | typeof UnreadableSetJson> {
  if (!('fault' in set)) return toSetJson(set);
  const [node = '', seq] = set.id.split('/');
  return {
    set: set.id,
    node,
    seq: Number(seq),
    state: set.state,
    error: set.fault.message,
    ...(isColdSet(set) && { isCold: true }),
  };
}

function toSealJson(id: string, { node, seq, slot, fence, reason, sealedAt }: Manifest | ChainManifest) {
  return { set: id, node, seq, slot, fence, reason, sealedAt };
}

function toSetJson(set: ReadableSet): Json<typeof SetJson> {
  const { id, manifest, state, isStillStored, isDamaged, physical = [], keptFor, signature } = set;
  const { verdict, components } = manifest.value;
  return {
    ...toSealJson(id, manifest.value),
    verdict: verdict.status,
    state,
    ...(isStillStored && { isStillStored }),
    ...(isDamaged && { isDamaged }),
    ...(isColdSet(set) && { isCold: true }),
    ...(physical.length > 0 && { findings: physical }),
    ...(keptFor && { keptFor: keptFor.map(describeKeepReason) }),
    bytes: getSetBytes(manifest.value),
    components: components.map(({ component }) => component),
    manifest: manifest.sha256,
    ...toIdentitiesField(manifest.value),
    ...(signature !== undefined && { signature }),
  };
}
