import { isInRepository } from '#core/kinds/kinds.ts';
import type { Decryption } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import type { SecondVaultReport } from '#core/verify/verify-report.ts';
import { getProtocol } from '#protocols/registry.ts';
import { type BlocksVerdict, toBlockResults } from '#vault/chain/block-evidence.ts';
import { listVaultSubfolderNames, requireSetBySelector } from '#vault/logs/manifests.ts';
import { verifyVaultUsingCheckpoints } from '#vault/verify/checkpoint.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { reportDamagedFiles } from '#vault/verify/recorded-damage.ts';
import { type VerifyOptions, type VerifyReport, verifyVault, withVaultFindings } from '#vault/verify/verify.ts';
import type { BaseContext, VaultContext } from '../shared/context.ts';
import { openDecryption } from '../shared/decryption.ts';
import type { Recorded } from '../shared/evidence/evidence.ts';
import { type Recording, startRecording } from '../shared/evidence/recording.ts';
import { auditDuringVerification } from './audit.ts';
import { createChainVerifier } from './chain-verifier.ts';
import { openCheckpointsIfOwnVault } from './checkpoints.ts';
import {
  type ComparisonRequest,
  type ComparisonSummary,
  readComparisonInputs,
  verifyAgainstBaselines,
} from './comparison.ts';
import {
  type CheckpointedVerification,
  type CheckpointFileSummary,
  verifyWithCheckpointFile,
} from './copy-checkpoint.ts';
import { readGenesisFiles } from './genesis.ts';
import { listHistoryNotes } from './history-notes.ts';
import { createPhysicalBackupVerifier, withRepositoryReads } from './physical-backups.ts';
import {
  type Continuation,
  listUnreadSinceInterruption,
  openSavedProgress,
  type SavedProgress,
} from './saved-progress.ts';
import { verifySecondVault } from './second-vault.ts';
import { createSnapshotExistenceVerifier } from './snapshots.ts';
import type { TrackFiles } from './threads.ts';
import { listNetworkUpgradesSinceNewestSets } from './upgrade-notes.ts';

/**
 * How much is read.
 * - `structure`: documents and sizes, but no artifacts or chain files
 * - `without-chain-files`: every byte except those of chain files, for a member that receives none
 * - `bytes`: every byte
 * - `deep`: also opens each artifact, and reads its positions again
 */
export type VerifyMode = 'structure' | 'without-chain-files' | 'bytes' | 'deep';

export interface VerifyRequest extends ComparisonRequest {
  /** Which backup sets to verify. `newest`: each node's newest. A list has set ids, numbers, slots or `latest`. */
  readonly sets: 'newest' | 'all' | readonly string[];
  readonly mode: VerifyMode;
  /** Genesis files for checking the validators' seals: `CHAIN=FILE`, or `FILE` if the vault has one chain. */
  readonly genesis?: readonly string[];
  /** An age identity file, or `kms`. */
  readonly identity?: string;
  /** The SHA-256 of a manifest that must exist. */
  readonly expectHead?: string;
  /**
   * The file with a member's checkpoint, which needs `sets: 'all'`. If false, ignores the checkpoint of the config's own
   * vault and the progress of an interrupted run, and reads the data that they cover again.
   */
  readonly checkpoint?: string | boolean;
  readonly trackFiles?: TrackFiles;
}

export interface VerifyResult extends ComparisonSummary {
  /** The vault's URL. */
  readonly vault: string;
  readonly mode: VerifyMode;
  readonly report: VerifyReport;
  /** Its findings are also in `report`. */
  readonly secondVault?: SecondVaultReport;
  /** Absent if no file was read, or no record was wanted. */
  readonly recorded?: Recorded;
  readonly checkpointFile?: CheckpointFileSummary;
  /** Present if it has continued an interrupted verification. */
  readonly continued?: Continuation;
}

/** Verifies the sets, chains and member deliveries in a vault. Damage is a finding in the report, not an error. */
export async function verifyBackups(base: VaultContext, request: VerifyRequest): Promise<VerifyResult> {
  const recording = startRecording(base, 'verify');
  const result = await verifyWithSavedProgress(recording, request).catch(async (error: unknown) => {
    await recording.finish();
    throw error;
  });
  const recorded = await recording.finish();
  return { ...result, ...(recorded && { recorded }) };
}

async function verifyWithSavedProgress(
  recording: Recording<VaultContext>,
  request: VerifyRequest,
): Promise<VerifyResult> {
  const { ctx } = recording;
  const { sets, mode, identity, checkpoint } = request;
  const vault = await ctx.openVault();
  const decrypt = await openDecryption(ctx, identity);
  if (mode === 'structure') return verifyBothVaults(recording, request, decrypt);

  const progress = await openSavedProgress(ctx, {
    vault,
    // Another key must show that it decrypts the backups too.
    command: [sets, mode, identity, decrypt?.recipients],
    readsAll: sets === 'all',
    continues: checkpoint !== false,
    checkpointFile: typeof checkpoint === 'string' ? ctx.resolvePath(checkpoint) : undefined,
  });
  const result = await verifyBothVaults(recording, request, decrypt, progress).catch((error: unknown) => {
    progress?.reportInterruption();
    throw error;
  });

  const continued = await progress?.end();
  if (continued === undefined) return result;
  const skipped = [...result.report.skipped, ...listUnreadSinceInterruption(continued)];
  return { ...result, report: { ...result.report, skipped }, continued };
}

async function verifyBothVaults(
  recording: Recording<VaultContext>,
  request: VerifyRequest,
  decrypt: Decryption | undefined,
  progress?: SavedProgress,
): Promise<VerifyResult> {
  const { ctx } = recording;
  const { sets, mode, genesis, expectHead } = request;
  const hasNamedSets = typeof sets !== 'string';
  const vault = await ctx.openVault();
  const publicKeys = await ctx.readTrustedKeys();
  const geneses = genesis && (await readGenesisFiles(ctx, genesis, await listVaultSubfolderNames(vault, 'chain')));
  const baselines = await readComparisonInputs(ctx, request, { vault, publicKeys, hasNamedSets });
  const common = { vault, lookupProtocol: getProtocol, signal: ctx.signal, onBytes: createPerGibProgressReporter(ctx) };
  const opening = { ...common, ...(decrypt && { decrypt }) };
  const verdicts: BlocksVerdict[] = [];
  const onVerdict = (verdict: BlocksVerdict): void => void verdicts.push(verdict);
  const deepChain = createChainVerifier(ctx, vault, geneses, request.trackFiles, onVerdict, progress?.blocks);
  const verifyExistence = mode === 'deep' ? createSnapshotExistenceVerifier(ctx) : createLenientVerifier(ctx);
  const options: VerifyOptions = {
    ...common,
    publicKeys,
    resume: progress?.resume,
    ...(await resolveSetSelectionOptions(vault, sets)),
    // A vault that is named may be a second one, which keeps backups by its own rule.
    ...(ctx.access.vault !== undefined && { revivesExpired: true }),
    depth: mode === 'structure' ? 'structure' : 'bytes',
    chainFiles: mode !== 'without-chain-files',
    ...(mode === 'deep' && { deep: (set, manifest) => verifySetContents(set, manifest, opening) }),
    ...(mode !== 'structure' && { deepChain }),
    findOutsideData:
      mode === 'structure' ? verifyExistence : withRepositoryReads(recording, verifyExistence, sets === 'all'),
    ...(expectHead !== undefined && { expectHead }),
  };
  const { report: verified, saveCheckpoint } = await verifyFirstVault(ctx, request, options);
  reportDamagedFiles(vault, verified);
  recordBlockVerdicts(recording, verdicts, verified);
  const { findings, ...summary } = await verifyAgainstBaselines(ctx, baselines, verified);
  const secondVault = await verifySecondVault(ctx, options);
  const report = withVaultFindings(verified, [
    ...findings,
    ...(secondVault?.findings ?? []),
    ...(sets === 'all' ? await auditDuringVerification(ctx, verified) : []),
    ...(await listNetworkUpgradesSinceNewestSets(ctx, vault, verified.heads)),
    ...(hasNamedSets ? [] : await listHistoryNotes(ctx, verified)),
  ]);
  const saved = saveCheckpoint && { checkpointFile: await saveCheckpoint(report) };
  return { vault: vault.url, mode, report, ...summary, ...saved, ...(secondVault && { secondVault }) };
}

function recordBlockVerdicts(
  recording: Recording<VaultContext>,
  verdicts: readonly BlocksVerdict[],
  report: VerifyReport,
): void {
  for (const verdict of verdicts) {
    const chain = report.chains.find(({ node }) => node === verdict.node);
    for (const result of chain ? toBlockResults(verdict, chain) : []) recording.add(verdict.node, result);
  }
}

async function verifyFirstVault(
  ctx: VaultContext,
  request: VerifyRequest,
  options: VerifyOptions,
): Promise<CheckpointedVerification> {
  const { sets, mode, checkpoint } = request;
  if (typeof checkpoint === 'string') {
    const named = [request.remember, request.compare, request.genesis, request.identity, ctx.access.publicKey];
    return verifyWithCheckpointFile(
      ctx,
      options,
      checkpoint,
      named.flatMap((files) => files ?? []),
    );
  }

  const resume = sets === 'newest' && mode !== 'deep' && checkpoint !== false;
  const canCheckpoint = typeof sets === 'string' && mode !== 'without-chain-files';
  const checkpoints = canCheckpoint ? await openCheckpointsIfOwnVault(ctx, options.vault, { resume }) : undefined;
  return { report: await (checkpoints ? verifyVaultUsingCheckpoints(options, checkpoints) : verifyVault(options)) };
}

async function resolveSetSelectionOptions(
  vault: Vault,
  sets: VerifyRequest['sets'],
): Promise<Pick<VerifyOptions, 'sets' | 'newest'>> {
  if (sets === 'all') return {};
  if (sets === 'newest') return { newest: true };
  return { sets: await Array.fromAsync(sets, async (name) => (await requireSetBySelector(vault, name)).id) };
}

/**
 * Anyone with a copy of the vault can verify it, so physical backups that are out of reach are only noted. But the
 * config's own pgBackRest repository must answer: one that was emptied looks like one that is out of reach.
 */
function createLenientVerifier(ctx: VaultContext): NonNullable<VerifyOptions['findOutsideData']> {
  const verify = createPhysicalBackupVerifier(ctx);
  const mustAnswer = (id: string) => isInRepository(id) && ctx.access.vault === undefined;
  return async (set) =>
    (await verify(set)).map((each) =>
      each.level === 'unknown' && !mustAnswer(each.about) ? { ...each, level: 'note' } : each,
    );
}

const GIB = 2 ** 30;

/** Reports a line of progress after each GiB. */
function createPerGibProgressReporter({ report }: BaseContext): (addedBytes: number, currentItemName: string) => void {
  let bytes = 0;
  let reported = 0;
  return (addedBytes, currentItemName) => {
    bytes += addedBytes;
    if (bytes - reported < GIB) return;
    reported = bytes;
    report({ type: 'progress', message: `read ${(bytes / GIB).toFixed(0)} GiB, now ${currentItemName}` });
  };
}
