import { canonicalBytes } from '../../core/canonical.ts';
import { ALWAYS_PROVED, CHECKPOINT_DAYS, Checkpoint } from '../../core/checkpoint.ts';
import type { Clock } from '../../core/ports.ts';
import { trustFrom } from '../trust.ts';
import { digestOf, type Listing, listDocuments } from './listing.ts';
import { reachedBy } from './members-since.ts';
import { type VerifyOptions, type VerifyReport, verify } from './verify.ts';

/** The verifier's own storage for its newest checkpoint. */
export interface Checkpoints {
  readonly clock: Clock;
  /** The version of this software. */
  readonly version: string;
  /** Reads the newest checkpoint signed by our own key; undefined if there is none. */
  read(): Promise<Checkpoint | undefined>;
  write(checkpoint: Checkpoint): Promise<void>;
}

interface Bounds {
  /** Minimum number of documents for writing a checkpoint. Smaller vaults verify quickly without one. */
  readonly fewest: number;
  /** How many of each log's newest manifests a checkpoint omits, so that they are always verified again. */
  readonly alwaysProved: number;
}

const BOUNDS: Bounds = { fewest: 1000, alwaysProved: ALWAYS_PROVED };

/**
 * Verifies a vault like `verifyVault`. With a usable checkpoint, reads only the documents written since then and only
 * lists the others. If that does not succeed, verifies from the beginning, so a checkpoint can only save time. Writes a
 * new checkpoint after each successful full verification.
 */
export async function verifySince(
  options: VerifyOptions,
  checkpoints: Checkpoints,
  { fewest, alwaysProved }: Bounds = BOUNDS,
): Promise<VerifyReport> {
  const at = checkpoints.clock.now();
  const kept = await checkpoints.read();
  const listing = await listDocuments(options.vault);
  if (kept !== undefined && (await stands(kept, listing, options, checkpoints))) {
    const upTo = Date.parse(kept.listed.upTo);
    const isNew = new Set(listing.objects.filter((each) => each.modifiedAt.getTime() > upTo).map(({ key }) => key));
    const known = { log: kept, isNew: (key: string) => isNew.has(key) };
    const report = await verify({ ...options, vault: listing.vault, known });
    if (report.status === 'proven' && report.network === kept.network) return withCheckpoint(report, kept);
  }
  const report = await verify({ ...options, vault: listing.vault, alwaysProved });
  const listed = digestOf(listing);
  if (report.status !== 'proven' || report.network === undefined || (listed?.objects ?? 0) < fewest) return report;
  await checkpoints.write(
    Checkpoint.parse({
      format: 'ledgerhold/checkpoint/1',
      vault: options.vault.url,
      network: report.network,
      at: at.toISOString(),
      version: checkpoints.version,
      filesRead: hasReadFiles(options, report),
      listed,
      logs: report.reached.logs,
      members: await reachedBy(listing.vault, report.members, report.reached.units),
      signers: report.reached.signers,
    }),
  );
  return report;
}

const hasReadFiles = ({ depth }: VerifyOptions, { chains }: VerifyReport): boolean =>
  depth === 'bytes' && chains.every(({ filesSkipped }) => filesSkipped === 0);

function withCheckpoint(report: VerifyReport, { at, listed: { objects } }: Checkpoint): VerifyReport {
  const text = `the contents of ${objects} objects that were verified at ${at}: their names, sizes and times are the same. \`--no-checkpoint\` reads them`;
  const skipped = [...report.skipped, { code: 'SINCE_CHECKPOINT', text }];
  return { ...report, skipped, checkpoint: { at, objects } };
}

const DAY_MS = 86_400_000;

/** Whether a checkpoint is recent, matches the vault's current listing, and covers the requested checks. */
async function stands(
  kept: Checkpoint,
  listing: Listing,
  { vault, publicKeys, depth, newest }: VerifyOptions,
  { clock, version }: Checkpoints,
): Promise<boolean> {
  const age = clock.now().getTime() - Date.parse(kept.at);
  if (kept.vault !== vault.url || kept.version !== version || age < 0 || age >= CHECKPOINT_DAYS * DAY_MS) return false;
  const hasSets = listing.objects.some(({ key }) => key.startsWith('sets/'));
  // A checkpoint has no results for older sets. In a vault without sets, verification reads all chain files.
  if (hasSets ? newest !== true : depth === 'bytes' && !kept.filesRead) return false;
  const trust = await trustFrom(vault, publicKeys);
  if (!kept.signers.every((signer) => trust.has(signer))) return false;
  return Buffer.compare(canonicalBytes(digestOf(listing, kept.listed.upTo) ?? {}), canonicalBytes(kept.listed)) === 0;
}
