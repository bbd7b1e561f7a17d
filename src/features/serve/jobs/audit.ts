import { type Audit, listOpenLosses } from '#core/audit/audit.ts';
import { LedgerholdError, runBestEffort } from '#core/errors.ts';
import { withoutV8NewSpaceGrowth } from '#io/system/new-space.ts';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { AUDIT_INTERVAL_MS, recordAudit } from '#vault/audit/schedule.ts';
import { openSigner } from '../../shared/config.ts';
import { type AuditedVault, openAuditedVaults } from '../../shared/inventory/losses.ts';
import { logWarning } from '../../shared/log.ts';
import { noteJobFailures } from '../../shared/schedules/job-failures.ts';
import { createStateStore } from '../../shared/state.ts';
import { formatVaultLocation } from '../../shared/vaults.ts';
import type { ServeContext } from '../context.ts';
import type { FailureRecorder } from '../failures.ts';
import { syncSecondVault } from './sync-second-vault.ts';

/** While a loss is open, the checks audit the vault by themselves, so an hourly record is enough. */
const OPEN_LOSS_INTERVAL_MS = 3_000_000;

/** Creates the job that audits both vaults when that is due. It resolves to true unless nothing was due. */
export function createAuditJob(ctx: ServeContext, recordFailure?: FailureRecorder) {
  // The note only saves the requests for the audit's record.
  const store = createStateStore<{ vaults: string; from: number; until: number }>(ctx, 'audit.json');
  const { vault, secondVault } = ctx.config;
  const vaults = [vault, secondVault ?? vault].map((each) => formatVaultLocation(each, ctx.path)).join(' ');

  const auditVaults = async (signal: AbortSignal, now: number): Promise<number> => {
    const failures = new Map<string, LedgerholdError>();
    let dueAt = Infinity;
    for (const ports of await openAuditedVaults({ ...ctx, signal })) {
      const audit = await auditWithRefill(ctx, ports, signal).catch((error: unknown) => {
        if (error instanceof LedgerholdError) failures.set(ports.address, error);
        return reportFailure(error);
      });
      const interval = listOpenLosses(audit).length > 0 ? OPEN_LOSS_INTERVAL_MS : AUDIT_INTERVAL_MS;
      dueAt = Math.min(dueAt, audit === undefined ? now : Date.parse(audit.completedAt) + interval);
    }

    await noteJobFailures(ctx, 'audit', failures);
    return dueAt;
  };
  const reportFailure = (error: unknown): undefined => {
    if (!(error instanceof LedgerholdError)) throw error;
    logWarning(ctx, `the audit has failed: ${error.message}. ${error.remedy}`);
    recordFailure?.({ step: 'audit', error });
  };

  return async (signal: AbortSignal): Promise<boolean> => {
    const now = ctx.clock.now().getTime();
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the audit then runs
    const idle = await store.read().catch(() => undefined);
    if (idle?.vaults === vaults && idle.from <= now && now < idle.until) return false;
    // A long listing would otherwise take 130 MB more, for pages that are garbage at once.
    const until = (await withoutV8NewSpaceGrowth(() => auditVaults(signal, now)).catch(reportFailure)) ?? now;
    await runBestEffort(() => store.write({ vaults, from: now, until }));
    return true;
  };
}

/** The usual copy compares only kept backups and a chain's newest runs, so a loss in the second vault needs a full one. */
async function auditWithRefill(
  ctx: ServeContext,
  ports: AuditedVault,
  signal: AbortSignal,
): Promise<Audit | undefined> {
  const options = { signer: await openSigner(ctx), network: ctx.config.network };
  const run = async (stop: AbortSignal) => (await recordAudit({ ...ports, signal: stop }, options))?.audit;
  if (ports.role === 'first') return run(signal);

  const folder = ctx.config.secondVault?.folder;
  const audit = await (folder === undefined ? run(signal) : withHangingDiskGuard(ctx.path(folder), signal, run));

  if (listOpenLosses(audit).length > 0) {
    // The loss has its own alarm, which stays raised if this fails.
    await runBestEffort(async () => {
      const refilled = await syncSecondVault(ctx, signal, { isRecheck: true });
      for (const line of refilled?.lines ?? []) logWarning(ctx, `the second vault has lost files: ${line}`);
    });
  }
  return audit;
}
