import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { getReportPolicy } from '#config/reports/report-policy.ts';
import { findDenial, isMissingPermission } from '#core/aws/denial.ts';
import { getLastCompletePeriod, type Period, type PeriodUnit } from '#core/reports/period.ts';
import { type Report, ReportDocument } from '#core/reports/report.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { isSameVault } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { buildVaultReport } from '#vault/reports/build.ts';
import { REPORT_EXTENSIONS, sealReport, storeReport } from '#vault/verify/report-files.ts';
import { openSigner } from '../shared/config.ts';
import type { VaultContext } from '../shared/context.ts';
import { openListings } from '../shared/inventory/inventory.ts';
import { parseRequestTime } from '../shared/requests/request-time.ts';
import { FileNotWritten, writeNewFile } from '../shared/system/new-file.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault, openWritableVault } from '../shared/vaults.ts';

export interface ReportRequest {
  /** A date or time. Default: 30 days before `to`, or the first backup if that is later. */
  readonly from?: string | undefined;
  /** A time, or the last day of the period. Default, and at most: now. */
  readonly to?: string | undefined;
  /** The last complete period of this kind, instead of `from` and `to`. */
  readonly last?: PeriodUnit | undefined;
}

const DEFAULT_PERIOD_MS = 30 * 86_400_000;

/** Verifies the vault's documents, and assesses a period. Writes nothing. */
export async function buildReport(ctx: VaultContext, request: ReportRequest = {}): Promise<Report> {
  const loaded = ctx.findConfig();
  const now = ctx.clock.now();
  const period = resolvePeriod(request, now, loaded?.config.timeZone ?? 'UTC');
  const vault = await ctx.openVault();
  const second = loaded?.config.secondVault && (await openVault(loaded.config.secondVault, loaded));
  ctx.report({ type: 'progress', message: `verifying the signed backup records in ${vault.url}` });
  return buildVaultReport({
    vault,
    // A vault is not its own second copy.
    second: second && isSameVault(second, vault) ? undefined : second,
    publicKeys: await ctx.readTrustedKeys(),
    policy: loaded && getReportPolicy(loaded.config),
    lookupProtocol: getProtocol,
    openListings: (node) => openListings(ctx, vault, node),
    period,
    skipsTimeBeforeFirstBackup: request.from === undefined && request.last === undefined,
    now,
    createdBy: ctx.actor,
    signal: ctx.signal,
  });
}

function resolvePeriod({ from, to, last }: ReportRequest, now: Date, timeZone: string): Period {
  if (last !== undefined) {
    if (from === undefined && to === undefined) return getLastCompletePeriod(last, now, timeZone);
    throw new UsageError('--last cannot be used with --from or --to', 'Choose one.');
  }
  const { getDayNumber, getDayStart } = createCalendar(timeZone);
  const named = to === undefined ? now : parseRequestTime(to, timeZone);
  const isWholeDay = to !== undefined && !to.includes('T');
  const end = Math.min(now.getTime(), (isWholeDay ? getDayStart(getDayNumber(named) + 1) : named).getTime());
  const start = from === undefined ? end - DEFAULT_PERIOD_MS : parseRequestTime(from, timeZone).getTime();
  if (start < end) return { from: start, to: end };
  throw new UsageError('the period is empty, or has not begun', 'Give a --from that is before --to, and in the past.');
}

export interface WriteReportRequest extends ReportRequest {
  /** The folder for the files. Default: the working directory. */
  readonly out?: string;
  /** Default: true, if there is a config and the vault is its own. */
  readonly sign?: boolean;
  /** Also stores the report in the vault. */
  readonly store?: boolean;
}

export const WrittenReport = z.object({
  report: ReportDocument,
  /** The paths of the page, the signature if there is one, and the JSON. */
  files: z.array(z.string()),
  /** The page's key in the vault. */
  stored: z.string().nullable(),
});
export type WrittenReport = z.infer<typeof WrittenReport>;

/** A role that only reads, such as one with `grantRead`, is not meant to sign. Nothing is wrong with the key then. */
function explainDeniedSignature(cause: unknown): never {
  const denial = findDenial(cause);
  if (denial === undefined || !isMissingPermission(denial)) throw cause;

  throw new UsageError(
    'these credentials may not sign the report: KMS denies kms:Sign, which `grantRead` does not include',
    'Run it with --no-sign, and without --store. For signed reports, use a role with `grantRestore`, or let the stack write them: see docs/report.md#by-schedule.',
    { cause },
  );
}

/** Builds a report, signs it with the config's key, and writes it to new files. */
export async function writeReport(ctx: VaultContext, request: WriteReportRequest): Promise<WrittenReport> {
  const { out = '.', sign = true, store = false } = request;
  // The key must not vouch for a vault that is not the config's.
  const owner = sign && ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  if (store && owner === undefined)
    throw new UsageError(
      'only a signed report can be stored',
      'Run it with the config, without --vault and --no-sign.',
    );
  if (out === '') throw new UsageError('--out is empty', 'Name the folder for the report.');
  const report = await buildReport(ctx, request);
  const signer = owner && (await openSigner(owner));
  const { name, files, document } = await sealReport(report, signer).catch(explainDeniedSignature);
  const folder = ctx.resolvePath(out);
  await mkdir(folder, { recursive: true }).catch((cause: unknown) => {
    throw new FileNotWritten(`the folder ${folder} cannot be created`, 'Name another folder with --out.', { cause });
  });
  const paths: string[] = [];
  for (const extension of REPORT_EXTENSIONS) {
    const bytes = files[extension];
    if (bytes === undefined) continue;
    const path = join(folder, `${name}.${extension}`);
    await writeNewFile(path, bytes);
    paths.push(path);
  }
  if (owner === undefined || !store) return { report: document, files: paths, stored: null };
  const vault = await openWritableVault(owner.config.vault, owner);
  await initOrAssertVaultNetwork(vault, owner.config.network);
  return { report: document, files: paths, stored: await storeReport(vault, name, files) };
}
