import { canonicalBytes } from '../../core/canonical.ts';
import { ALWAYS_PROVED, CHECKPOINT_DAYS, Checkpoint } from '../../core/checkpoint.ts';
import type { Clock } from '../../core/ports.ts';
import { trustFrom } from '../trust.ts';
import { digestOf, type Listing, listDocuments } from './listing.ts';
import { reachedBy } from './members-since.ts';
import { type VerifyOptions, type VerifyReport, verify } from './verify.ts';

/** Where whoever verifies keeps the newest checkpoint. */
export interface Checkpoints {
  readonly clock: Clock;
  /** The version of this software. */
  readonly version: string;
  /** The newest one that our own key has signed; undefined if there is none. */
  read(): Promise<Checkpoint | undefined>;
  write(checkpoint: Checkpoint): Promise<void>;
}

interface Bounds {
  /** Documents in a vault that is worth a checkpoint: fewer are read in a moment. */
  readonly fewest: number;
  /** The newest manifests of each log that a checkpoint leaves out. */
  readonly alwaysProved: number;
}

const BOUNDS: Bounds = { fewest: 1000, alwaysProved: ALWAYS_PROVED };

/**
 * Proves a whole vault like `verify`. If a checkpoint stands, reads only the documents that were written since then, and lists
 * the others. Whenever this does not prove the vault, proves it from the beginning: a checkpoint can only save time. Keeps a
 * new checkpoint after each complete proof.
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
  const text = `the contents of ${objects} objects that were proved at ${at}: their names, sizes and times are the same. \`--no-checkpoint\` reads them`;
  const skipped = [...report.skipped, { code: 'SINCE_CHECKPOINT', text }];
  return { ...report, skipped, checkpoint: { at, objects } };
}

const DAY_MS = 86_400_000;

/** Whether a checkpoint is about this vault as it is now, and says all that is asked for. */
async function stands(
  kept: Checkpoint,
  listing: Listing,
  { vault, publicKeys, depth, newest }: VerifyOptions,
  { clock, version }: Checkpoints,
): Promise<boolean> {
  const age = clock.now().getTime() - Date.parse(kept.at);
  if (kept.vault !== vault.url || kept.version !== version || age < 0 || age >= CHECKPOINT_DAYS * DAY_MS) return false;
  const hasSets = listing.objects.some(({ key }) => key.startsWith('sets/'));
  // It knows nothing of older sets. Without sets, a proof reads all chain files.
  if (hasSets ? newest !== true : depth === 'bytes' && !kept.filesRead) return false;
  const trust = await trustFrom(vault, publicKeys);
  if (!kept.signers.every((signer) => trust.has(signer))) return false;
  return Buffer.compare(canonicalBytes(digestOf(listing, kept.listed.upTo) ?? {}), canonicalBytes(kept.listed)) === 0;
}
