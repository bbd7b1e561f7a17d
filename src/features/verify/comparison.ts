import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type NetworkName, toInstant } from '#core/names.ts';
import { ForeignVault } from '#core/storage/foreign-vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import {
  buildSeenRecord,
  compareManifestLogs,
  mergeSeenRecords,
  type Seen,
  type SeenLog,
  verifyNoFork,
  verifyNoRollbackOrFork,
} from '#core/verify/seen.ts';
import { readSeenFile, updateSeenFile } from '#local/state/seen-file.ts';
import { verifyChainManifestsOfOtherCopy } from '#vault/chain/other-history.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { getLogHeads, type VerifyOptions, type VerifyReport, withVaultFindings } from '#vault/verify/verify.ts';
import type { BaseContext } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVaultAt, parseVaultLocation } from '../shared/vaults.ts';

export interface ComparisonRequest {
  /** A file with the manifests of the last verification. It shows removed ones, and is updated after a success. */
  readonly remember?: string;
  /** Other members' vaults, or their `remember` files. A difference from them is a fork. */
  readonly compare?: readonly string[];
}

export interface ComparisonSummary {
  /** For each other copy, the newest manifest that it has of each chain. */
  readonly compared: readonly { readonly with: string; readonly chains: VerifyReport['heads'] }[];
  readonly remembered?: { readonly file: string; readonly written: boolean };
}

/** What a vault is compared with: its state at the last verification, and other copies. */
export interface Baselines {
  /** The absolute path of `remember`. */
  readonly file: string | undefined;
  readonly seen: Seen | undefined;
  readonly copies: readonly OtherCopy[];
}

interface VaultToCompare extends Pick<VerifyOptions, 'vault' | 'publicKeys'> {
  /** If only some sets are verified, there is no history to compare. */
  readonly hasNamedSets: boolean;
}

/** Another copy of the same histories. */
interface OtherCopy {
  readonly where: string;
  readonly trails: readonly SeenLog[];
  /** Why some of this copy's histories could not be compared. */
  readonly findings: readonly Finding[];
}

/** Reads what the vault will be compared with. Call before the long verification, to report a wrong path at once. */
export async function readComparisonInputs(
  ctx: BaseContext,
  { remember, compare = [] }: ComparisonRequest,
  target: VaultToCompare,
): Promise<Baselines> {
  if (target.hasNamedSets && (remember !== undefined || compare.length > 0)) {
    throw new UsageError('--remember and --compare do not work with named backups', 'Leave out the backups.');
  }
  const file = remember === undefined ? undefined : ctx.resolvePath(remember);
  const seen = file === undefined ? undefined : await readPreviouslySeenManifests(file);
  return { file, seen, copies: compare.length === 0 ? [] : await readManifestLogsToCompare(ctx, compare, target) };
}

/** Compares a verified vault with the baselines, and remembers its state if nothing is wrong. */
export async function verifyAgainstBaselines(
  ctx: BaseContext,
  { file, seen, copies }: Baselines,
  report: VerifyReport,
): Promise<ComparisonSummary & { readonly findings: readonly Finding[] }> {
  const findings = [
    ...(seen === undefined ? [] : verifyNoRollbackOrFork(seen, report.network, report.trails)),
    ...copies.flatMap((copy) => [...copy.findings, ...compareManifestLogs(copy.where, copy.trails, report.trails)]),
  ];
  const compared = copies.map(({ where, trails }) => ({ with: where, chains: getLogHeads(trails) }));
  if (file === undefined) return { findings, compared };
  const combined = withVaultFindings(report, findings);
  const conflicts = await saveSeenManifestsIfVerified(ctx, file, combined);
  const written = combined.status === 'proven' && conflicts.length === 0;
  return { findings: [...findings, ...conflicts], compared, remembered: { file, written } };
}

async function readPreviouslySeenManifests(file: string): Promise<Seen | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next lines refuse the path
  const folder = await stat(dirname(file)).catch(() => undefined);
  if (folder?.isDirectory() !== true) {
    throw new UsageError(`${dirname(file)} is not a folder`, 'Name a file in an existing folder.');
  }
  return readSeenFile(file);
}

/** Saves only a verified state. If a concurrent run has saved a conflicting one, resolves to the differences. */
async function saveSeenManifestsIfVerified(
  { clock }: BaseContext,
  file: string,
  { status, network, trails }: VerifyReport,
): Promise<Finding[]> {
  if (status !== 'proven' || network === undefined) return [];
  const now = buildSeenRecord(network, trails, toInstant(clock.now()));
  let conflicts: Finding[] = [];
  await updateSeenFile(file, (current) => {
    conflicts = current === undefined ? [] : verifyNoFork(current, network, trails);
    return conflicts.length > 0 ? undefined : mergeSeenRecords(current, now);
  });
  return conflicts;
}

async function readManifestLogsToCompare(
  ctx: BaseContext,
  addresses: readonly string[],
  { vault, publicKeys }: VaultToCompare,
): Promise<OtherCopy[]> {
  const network = (await readOrAddFinding([], FORMAT_KEY, () => readVaultFormat(vault)))?.network;
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const others: OtherCopy[] = [];
  for (const address of new Set(addresses)) {
    const other = await readOtherCopy(ctx, address, { network, trust });
    if (other.trails.length + other.findings.length === 0) {
      const remedy = 'Name it like a `--vault`: the folder or prefix that contains `chain/`.';
      throw new UsageError(`${address} has no history to compare`, remedy);
    }
    others.push(other);
  }
  return others;
}

async function readOtherCopy(
  ctx: BaseContext,
  address: string,
  { network, trust }: { readonly network: NetworkName | undefined; readonly trust: Trust },
): Promise<OtherCopy> {
  const location = parseVaultLocation(address, ctx.resolvePath('.'));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next lines refuse the path
  const stats = location.folder === undefined ? undefined : await stat(location.folder).catch(() => undefined);
  if (location.folder !== undefined && stats === undefined) {
    throw new UsageError(
      `${address} cannot be read`,
      'Give a vault, or a file that `ledgerhold verify --remember` wrote.',
    );
  }
  if (location.folder === undefined || stats?.isDirectory() === true) {
    const vault = await openVaultAt(ctx, address);
    return {
      where: vault.url,
      ...(await verifyChainManifestsOfOtherCopy(vault, { network, trust, signal: ctx.signal })),
    };
  }
  const seen = await readSeenFile(location.folder);
  if (seen !== undefined && network !== undefined && seen.network !== network) {
    const text = `${address} is about network ${seen.network}, but the vault belongs to ${network}`;
    throw new ForeignVault(text, 'Use a file of the same network.');
  }
  return { where: address, trails: (seen?.chains ?? []).filter(({ kind }) => kind === 'chain'), findings: [] };
}
