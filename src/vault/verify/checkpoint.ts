import { isSameJson } from '#core/canonical.ts';
import type { Clock } from '#core/ports.ts';
import { DAY_MS } from '#core/time/day.ts';
import { ALWAYS_VERIFIED_MANIFESTS, CHECKPOINT_DAYS, Checkpoint } from '#core/verify/checkpoint.ts';
import { resolveTrustedKeys } from '../logs/trust.ts';
import { computeListingDigest, createCachedDocumentListing, type Listing } from './listing.ts';
import { buildMemberCheckpoints } from './members-since.ts';
import { withReadCache } from './read-cache.ts';
import { type VerifyOptions, type VerifyReport, verifyVault } from './verify.ts';

/** The verifier's own storage for its newest checkpoint. */
export interface Checkpoints {
  readonly clock: Clock;
  /** The version of this software. */
  readonly version: string;
  /** Reads the newest checkpoint signed by our own key; undefined if there is none. */
  read(): Promise<Checkpoint | undefined>;
  write(checkpoint: Checkpoint): Promise<void>;
}

interface CheckpointThresholds {
  /** Minimum number of documents for writing a checkpoint. Smaller vaults verify quickly without one. */
  readonly fewest: number;
  /** How many of each log's newest manifests a checkpoint omits, so that they are always verified again. */
  readonly alwaysProved: number;
}

const DEFAULT_BOUNDS: CheckpointThresholds = { fewest: 1000, alwaysProved: ALWAYS_VERIFIED_MANIFESTS };

/**
 * Verifies a vault like `verifyVault`. With a usable checkpoint, reads only the documents written since then and only
 * lists the others. If that does not succeed, verifies from the beginning, so a checkpoint can only save time. Writes a
 * new checkpoint after each successful full verification.
 */
export async function verifyVaultUsingCheckpoints(
  options: VerifyOptions,
  checkpoints: Checkpoints,
  { fewest, alwaysProved }: CheckpointThresholds = DEFAULT_BOUNDS,
): Promise<VerifyReport> {
  const at = checkpoints.clock.now();
  const [listing, previous] = await Promise.all([createCachedDocumentListing(options.vault), checkpoints.read()]);
  if (previous !== undefined && (await isCheckpointUsable(previous, listing, options, checkpoints))) {
    const upTo = Date.parse(previous.listed.upTo);
    const isNew = new Set(listing.objects.filter((each) => each.modifiedAt.getTime() > upTo).map(({ key }) => key));
    const known = { log: previous, isNew: (key: string) => isNew.has(key) };
    const report = await verifyVault({ ...options, vault: withReadCache(listing.vault), known });
    if (report.status === 'proven' && report.network === previous.network)
      return addCheckpointNoteToReport(report, previous);
  }
  const report = await verifyVault({ ...options, vault: listing.vault, alwaysProved });
  const listed = computeListingDigest(listing);
  if (report.status !== 'proven' || report.network === undefined || (listed?.objects ?? 0) < fewest) return report;
  await checkpoints.write(
    Checkpoint.parse({
      format: 'ledgerhold/checkpoint/1',
      vault: options.vault.url,
      network: report.network,
      at: at.toISOString(),
      version: checkpoints.version,
      filesRead: wereAllFileBytesRead(options, report),
      listed,
      logs: report.reached.logs,
      members: await buildMemberCheckpoints(listing.vault, report.members, report.reached.units),
      signers: report.reached.signers,
    }),
  );
  return report;
}

const wereAllFileBytesRead = ({ depth }: VerifyOptions, { chains }: VerifyReport): boolean =>
  depth === 'bytes' && chains.every(({ filesSkipped }) => filesSkipped === 0);

function addCheckpointNoteToReport(report: VerifyReport, { at, listed: { objects } }: Checkpoint): VerifyReport {
  const text = `the contents of ${objects} objects that were verified at ${at}: their names, sizes and times are the same. \`--no-checkpoint\` reads them`;
  const skipped = [...report.skipped, { code: 'SINCE_CHECKPOINT', text }];
  return { ...report, skipped, checkpoint: { at, objects } };
}

/** Whether a checkpoint is recent, matches the vault's current listing, and covers the requested checks. */
async function isCheckpointUsable(
  previous: Checkpoint,
  listing: Listing,
  { vault, publicKeys, depth, newest }: VerifyOptions,
  { clock, version }: Checkpoints,
): Promise<boolean> {
  const age = clock.now().getTime() - Date.parse(previous.at);
  if (previous.vault !== vault.url || previous.version !== version || age < 0 || age >= CHECKPOINT_DAYS * DAY_MS)
    return false;
  const hasSets = listing.objects.some(({ key }) => key.startsWith('sets/'));
  // A checkpoint has no results for older sets, so a vault with sets can use it only to verify the newest. Without
  // sets, a byte-level verification can use it only if the checkpoint's run also read the chain files.
  if (hasSets ? newest !== true : depth === 'bytes' && !previous.filesRead) return false;
  const trust = await resolveTrustedKeys(vault, publicKeys);
  if (!previous.signers.every((signer) => trust.has(signer))) return false;
  return isSameJson(computeListingDigest(listing, previous.listed.upTo) ?? {}, previous.listed);
}
