import { tryOrUndefined } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { ObjectVersion } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createSeqRange } from '../access/concurrency.ts';
import { parseKeyNumber } from '../layout/layout.ts';
import { NotADocument, parseCanonicalDocument } from '../logs/documents.ts';
import { HISTORY, type ManifestLog, SETS } from '../logs/manifest-log.ts';
import type { AnyManifest, LeftOutBackup } from './branches.ts';
import type { RecordContext } from './recover-records.ts';

/** A manifest with a trusted signature. `version` is the oldest one with these bytes. */
export interface SignedManifest {
  readonly value: AnyManifest;
  readonly sha256: string;
  readonly version: ObjectVersion;
  readonly signature: ObjectVersion;
  readonly isSetAside: boolean;
}

export interface RecoveredLog {
  /** Oldest first. Each cites the one before it, unless that one is lost. */
  readonly manifests: readonly SignedManifest[];
  readonly leftOut: readonly LeftOutBackup[];
  /** When these manifests began to replace deleted ones, as in a vault that was emptied and then used again. */
  readonly restartedAt: Date | undefined;
}

/** Finds the newest history among all versions of one node's manifests. */
export async function recoverLog(context: RecordContext, keys: readonly string[]): Promise<RecoveredLog> {
  const { choice } = context;
  const found = await mapConcurrent(keys, (key) => readSignedManifests(context, key));
  const signed = found.flatMap((each) => each.signed);
  const isLate = ({ version, signature }: SignedManifest) => choice.isLate(version) || choice.isLate(signature);
  const manifests = linkManifests(signed.filter((each) => !isLate(each)));
  // A backup that `catch-up` has carried over has its slot under another number.
  const slots = new Set(manifests.map(({ value }) => value.slot));
  const others = signed.filter(({ value }) => !slots.has(value.slot));
  const leftOut = others.map((each): LeftOutBackup => {
    const { node, seq, slot } = each.value;
    const reason = isLate(each) ? 'later' : each.isSetAside ? 'set-aside' : 'other-history';
    return { backup: formatSetId(node, seq), slot, reason, at: each.version.modifiedAt.toISOString() };
  });
  const head = manifests.at(-1);
  const headSeq = head?.value.seq ?? 0;
  const signedSeqs = new Set<number>(signed.map(({ value }) => value.seq));
  const successor = found.find(({ key }) => parseKeyNumber(key) === headSeq + 1);
  const hasUnknownKey = successor?.unknownSuccessors.includes(head?.sha256 ?? null) === true;
  for (const seq of new Set([...createSeqRange(headSeq), ...keys.flatMap((key) => parseKeyNumber(key) ?? [])])) {
    const reason = hasUnknownKey && seq > headSeq ? 'unknown-key' : 'unsigned';
    if (!signedSeqs.has(seq)) leftOut.push({ backup: formatSetId(keys[0]?.split('/')[1] ?? '', seq), reason });
  }
  const replaced = others.findLast((each) => !isLate(each) && !each.isSetAside);
  const restart =
    replaced && manifests.find(({ version }) => version.modifiedAt.getTime() > replaced.version.modifiedAt.getTime());
  // A manifest that was sealed before the replaced one came from a copy, by a `catch-up` whose fork is gone.
  const isRestart = replaced !== undefined && restart !== undefined && restart.value.sealedAt > replaced.value.sealedAt;
  return { manifests, leftOut, restartedAt: isRestart ? restart.version.modifiedAt : undefined };
}

/** `unknownSuccessors`: the digests that are cited by versions which name an unknown key. */
async function readSignedManifests({ choice, trust, network }: RecordContext, key: string) {
  const log: ManifestLog<AnyManifest> = key.startsWith('chain/') ? HISTORY : SETS;
  const signed = new Map<string, SignedManifest>();
  const unknownSuccessors: unknown[] = [];
  for (const document of await mapConcurrent(choice.listStored(key), (each) => choice.readDocument(each, trust), 4)) {
    if (document === undefined) continue;
    const { version, signature, sha256, bytes, fields } = document;
    if (!trust.has(String(fields.signer)) && !choice.isLate(version)) unknownSuccessors.push(fields.previous);
    if (signature === undefined) continue;
    const value = tryOrUndefined(() => parseCanonicalDocument(key, bytes, log.schema), NotADocument);
    if (value?.network !== network || log.getKey(value.node, value.seq) !== key) continue;
    const first = signed.get(sha256) ?? { value, sha256, version, signature, isSetAside: false };
    signed.set(sha256, { ...first, isSetAside: first.isSetAside || (await choice.isSetAside(version)) });
  }
  return { key, signed: [...signed.values()], unknownSuccessors };
}

/** Follows the links from the first manifest. At a fork, takes the branch that was continued last. */
function linkManifests(candidates: readonly SignedManifest[]): SignedManifest[] {
  // A fork also has copies of the manifests before it, so one that was set aside counts if it has a successor.
  const continuedAt = new Map<string | null, number>();
  const getTime = ({ sha256, isSetAside, version }: SignedManifest) =>
    Math.max(continuedAt.get(sha256) ?? 0, isSetAside ? 0 : version.modifiedAt.getTime());
  for (const each of candidates.toReversed())
    continuedAt.set(each.value.previous, Math.max(continuedAt.get(each.value.previous) ?? 0, getTime(each)));
  const linked: SignedManifest[] = [];
  let lastSeq = 0;
  for (const [seq, rivals] of Map.groupBy(candidates, ({ value }) => value.seq)) {
    const last = linked.at(-1);
    const follows = ({ value }: SignedManifest) =>
      seq === lastSeq + 1 ? value.previous === (last?.sha256 ?? null) : value.sealedAt >= (last?.value.sealedAt ?? '');
    const next = rivals
      .filter((each) => follows(each) && getTime(each) > 0)
      .sort((a, b) => getTime(a) - getTime(b))
      .at(-1);
    if (next === undefined) break;
    linked.push(next);
    lastSeq = seq;
  }
  return linked;
}
