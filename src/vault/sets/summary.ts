import { ignoreError } from '#core/errors.ts';
import { MAX_SEQ, type Sha256 } from '#core/names.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { RetentionSummary } from '#core/sets/summary.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { NEWEST_KEYS } from '../access/listing.ts';
import { getManifestKey, getTombstonesPrefix } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { isSignedByTrustedKey, resolveTrustedKeys, type Trust } from '../logs/trust.ts';

/** Retention writes a new summary when this many more backups have expired. */
export const EXPIRED_PER_SUMMARY = 32;

/** Below `tombstones/`, where retention may write, and where every release copies and verifies only numbered keys. */
const getSummariesPrefix = (node: string): string => `${getTombstonesPrefix(node)}summaries/`;

/** The numbers count down, so that a listing starts with the newest summary. */
export function getSummaryKey({
  node,
  seq,
  open,
  vault,
}: Pick<RetentionSummary, 'node' | 'seq' | 'open' | 'vault'>): string {
  const countDown = (n: number) => String(MAX_SEQ - n).padStart(8, '0');
  return `${getSummariesPrefix(node)}${countDown(seq)}-${countDown(seq - open.length)}-${vault.slice(0, 8)}.json`;
}

export const computeVaultDigest = ({ url }: Vault): Sha256 => sha256(Buffer.from(url));

export const isOwnSummary = (vault: Vault, summary: RetentionSummary): boolean =>
  summary.vault === computeVaultDigest(vault);

/** After this many unusable summaries, a reader goes on without one. */
const MAX_SUMMARIES_TRIED = 4;

interface SummaryOptions {
  /** Default: the key that has signed the manifest which the summary cites, and the keys that it endorses. */
  readonly trust?: Trust | undefined;
  /** Ignores summaries that were written in another copy of the vault. */
  readonly isOwnOnly?: boolean;
  /** Takes one of another copy only if this vault has none of its own. */
  readonly prefersOwn?: boolean;
}

/** The newest summary that is signed by a trusted key, and is about the manifests that the vault has now. */
export async function readRetentionSummary(
  vault: Vault,
  node: string,
  options: SummaryOptions = {},
): Promise<RetentionSummary | undefined> {
  const read = (key: string) => readSummaryIfValid(vault, node, key, options).catch(ignoreError(ColdObject));
  const ownEnding = `-${computeVaultDigest(vault).slice(0, 8)}.json`;
  const postponed: string[] = [];

  let tried = 0;
  for await (const { key } of vault.list(getSummariesPrefix(node), '', NEWEST_KEYS)) {
    if (!/\/\d{8}-\d{8}-[0-9a-f]{8}\.json$/.test(key)) continue;

    const isPostponed = options.prefersOwn === true && !key.endsWith(ownEnding);
    if (isPostponed) postponed.push(key);

    const summary = isPostponed ? undefined : await read(key);
    if (summary !== undefined) return summary;

    tried += 1;
    if (tried === MAX_SUMMARIES_TRIED) break;
  }

  for (const key of postponed) {
    const summary = await read(key);
    if (summary !== undefined) return summary;
  }

  return undefined;
}

async function readSummaryIfValid(
  vault: Vault,
  node: string,
  key: string,
  { trust, isOwnOnly = false }: SummaryOptions,
) {
  const summary = await readIfIntact(vault, key, RetentionSummary);
  if (summary === undefined || getSummaryKey(summary.value) !== key) return undefined;
  const { value } = summary;
  if (isOwnOnly && !isOwnSummary(vault, value)) return undefined;
  const manifest = await readIfIntact(vault, getManifestKey(node, value.seq), Manifest);
  if (manifest?.sha256 !== value.manifest) return undefined;
  const keys = trust ?? (await resolveTrustedKeys(vault, [manifest.value.signer]));
  return (await isSignedByTrustedKey(vault, keys, summary)) ? value : undefined;
}
