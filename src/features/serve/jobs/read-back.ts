import { isChainNode } from '#config/order.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import {
  type ReadBackPorts,
  type ReadBackReport,
  type ReadBackRequest,
  type RepairRequest,
  readBackNode,
  repairNode,
  toFailedReport,
} from '#vault/read-back/read-back.ts';
import { getNodeOutlook } from '../../backup/outlook.ts';
import { BackupDamaged } from '../../prune/outcome.ts';
import { openSigner, selectNamedOrEnabledNodes } from '../../shared/config.ts';
import { openRepositoryReader } from '../../shared/evidence/repository-reads.ts';
import { logProgress, logWarning } from '../../shared/log.ts';
import { readConfigPublicKeys } from '../../shared/signing-keys.ts';
import { withBackgroundRateLimit } from '../../shared/transfer/background-rate.ts';
import { openJanitor, openVault } from '../../shared/vaults.ts';
import type { ServeContext } from '../context.ts';
import type { FailureRecorder } from '../failures.ts';

/** Reads back what is due of a served node, and logs the result. Resolves to true if it has learned anything. */
export async function readBackServedNode(
  ctx: ServeContext,
  served: string,
  signal: AbortSignal,
  recordFailure?: FailureRecorder,
): Promise<boolean> {
  let hasNews = false;
  for (const each of selectNamedOrEnabledNodes(ctx.config, served)) {
    const kind = isChainNode(each) ? 'chain' : 'sets';
    const subject = { node: each.name, kind, ...getNodeOutlook(ctx.config, each) } as const;
    if (await readBackStoredNode(ctx, subject, signal, recordFailure)) hasNews = true;
  }
  return hasNews;
}

/** Like `readBackServedNode`, for a node that need not be in the config. */
export async function readBackStoredNode(
  ctx: ServeContext,
  subject: Omit<ReadBackRequest, 'bytesPerDay'>,
  signal: AbortSignal,
  recordFailure?: FailureRecorder,
): Promise<boolean> {
  const { node } = subject;
  const bytesPerDay = ctx.config.readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY;
  const reading = readBothVaults(ctx, node, (ports) => readBackNode(ports, { ...subject, bytesPerDay }), signal);
  const { whole, bytes, repaired, damaged, failure } = await reading.catch((error) => toFailedReport(error, signal));

  if (whole > 0 && damaged.length === 0)
    logProgress(ctx, `${node}: ${formatBytes(bytes)} of its backups read back and found intact`);
  for (const line of [...repaired, ...damaged]) logWarning(ctx, `${node}: damaged: ${line}`);
  if (failure !== undefined) logWarning(ctx, `${node}: not read back: ${failure.message}. ${failure.remedy}`);
  if (damaged.length > 0) recordFailure?.({ step: 'read-back', subject: node, error: new BackupDamaged(damaged) });

  return whole > 0 || damaged.length > 0;
}

/** Puts back a node's damaged files from the other vault, and logs them. The checks report what stays damaged. */
export async function repairStoredNode(
  ctx: ServeContext,
  request: RepairRequest,
  signal: AbortSignal,
): Promise<ReadBackReport> {
  const { node } = request;
  const repairing = readBothVaults(ctx, node, (ports) => repairNode(ports, request), signal);
  const report = await repairing.catch((error) => toFailedReport(error, signal));

  const { repaired, failure } = report;
  for (const line of repaired) logWarning(ctx, `${node}: damaged: ${line}`);
  if (failure !== undefined) logWarning(ctx, `${node}: not repaired: ${failure.message}. ${failure.remedy}`);
  return report;
}

async function readBothVaults(
  ctx: ServeContext,
  node: string,
  readNode: (ports: ReadBackPorts) => Promise<ReadBackReport>,
  signal: AbortSignal,
): Promise<ReadBackReport> {
  const { vault, clock, config, path } = ctx;
  assertStoreOfNetwork({ name: vault.url, network: (await readVaultFormat(vault))?.network }, config.network);
  const signer = await openSigner(ctx);
  const trust = await resolveTrustedKeys(vault, await readConfigPublicKeys(ctx, signer));
  const janitor = await openJanitor(config.vault, ctx);
  const repositories = openRepositoryReader({ ...ctx, signal }, config, vault, node, true);
  const limited = withBackgroundRateLimit(ctx, vault, signal);
  const ports = { vault: limited, janitor, repositories, network: config.network, trust, signer, clock, signal };
  const { secondVault } = config;
  if (secondVault === undefined) return readNode(ports);
  const second = { vault: withBackgroundRateLimit(ctx, await openVault(secondVault, ctx), signal) };
  // This machine should not have permission to delete from a second bucket.
  if (secondVault.folder === undefined) return readNode({ ...ports, second });
  const folder = { ...second, janitor: await openJanitor(secondVault, ctx) };
  const read = (signal: AbortSignal) => readNode({ ...ports, second: folder, signal });
  return withHangingDiskGuard(path(secondVault.folder), signal, read).catch(async (failure: unknown) => {
    if (!(failure instanceof VaultUnavailable)) throw failure;
    return { ...(await readNode(ports)), failure };
  });
}
