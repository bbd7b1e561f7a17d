import { readFile, stat } from 'node:fs/promises';
import * as z from 'zod';
import { getErrorCode } from '#core/errors.ts';
import { Report, type ReportDocument } from '#core/reports/report.ts';
import type { Vault } from '#core/vault.ts';
import { createViolation, type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import { FindingJson, VerifyStatusJson } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { resolveTrustedKeys, toFingerprint } from '#vault/logs/trust.ts';
import { MAX_REPORT_BYTES, REPORT_EXTENSIONS, verifyReportFiles } from '#vault/verify/report-files.ts';
import type { BaseContext, VaultContext } from '../shared/context.ts';
import { readPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';

export const VerifiedReport = z.object({
  /** Whether the report is genuine. What it says is `report.result`. */
  status: VerifyStatusJson,
  /** Null unless the report is genuine. */
  report: Report.pick({ network: true, from: true, to: true, timeZone: true, createdAt: true, result: true })
    .extend({ signer: z.string() })
    .nullable(),
  /** The vault that the cited documents were compared with. */
  vault: z.string().nullable(),
  findings: z.array(FindingJson),
});
export type VerifiedReport = z.infer<typeof VerifiedReport>;

/** Verifies a report's files with public keys alone. `file` is any of the three. */
export async function verifyReportOffline(
  ctx: BaseContext,
  { file, publicKey }: { readonly file: string; readonly publicKey: readonly string[] },
): Promise<VerifiedReport> {
  const keys = await readPublicKeys(publicKey, ctx.resolvePath);
  const { document, findings } = await verifyReportAt(ctx, file, new Set(keys.map(toFingerprint)));
  return summarize(document, findings, null);
}

/** Also follows the vault's endorsements of keys, and checks that the vault has each document that the report cites. */
export async function verifyReportWithVault(ctx: VaultContext, file: string): Promise<VerifiedReport> {
  const vault = await ctx.openVault();
  const keys = await ctx.readTrustedKeys();
  const trust = await resolveTrustedKeys(vault, keys);
  const { document, findings } = await verifyReportAt(
    ctx,
    file,
    new Set([...keys.map(toFingerprint), ...trust.keys()]),
  );
  if (document === undefined || findings.length > 0) return summarize(document, findings, null);
  return summarize(document, await verifyCitations(vault, document), vault.url);
}

async function verifyReportAt({ resolvePath }: BaseContext, file: string, trusted: ReadonlySet<string>) {
  const named = resolvePath(file);
  const path = named.replace(/\.(html|json|sig)$/, '');
  const remedy = 'Name the report’s .html file, with the .json and .sig in the same folder.';
  if (path === named) throw new UsageError(`${named} is not a report file`, remedy);
  if ((await readIfPresent(named)) === undefined) throw new UsageError(`${named} does not exist`, remedy);
  const [html, sig, json] = await Promise.all(REPORT_EXTENSIONS.map((each) => readIfPresent(`${path}.${each}`)));
  return verifyReportFiles(path, { html, sig, json }, trusted);
}

async function readIfPresent(path: string): Promise<Uint8Array | undefined> {
  try {
    const stats = await stat(path);
    if (stats.isFile() && stats.size <= MAX_REPORT_BYTES) return await readFile(path);
  } catch (cause) {
    if (getErrorCode(cause) === 'ENOENT') return undefined;
    throw new UsageError(`${path} cannot be read`, 'Check its permissions.', { cause });
  }
  throw new UsageError(`${path} is not a file, or too large for a report`, 'Name the .html file of a report.');
}

async function verifyCitations(vault: Vault, { controls, events = [] }: Report): Promise<Finding[]> {
  const cited = [...controls.flatMap(({ rows }) => rows), ...events].flatMap(({ evidence }) => evidence);
  const findings = await mapConcurrent(new Map(cited.map((each) => [each.key, each.sha256])), async ([key, digest]) => {
    const bytes = await vault.get(key);
    if (bytes !== undefined && sha256(bytes) === digest) return [];
    const what = bytes === undefined ? 'is missing' : 'has changed';
    return [createViolation('EVIDENCE_CHANGED', key, `${key}, which the report refers to, ${what} in ${vault.url}`)];
  });
  return findings.flat();
}

function summarize(document: ReportDocument | undefined, findings: Finding[], vault: string | null): VerifiedReport {
  const status = getWorstFindingStatus(findings);
  if (status !== 'proven' || !document?.signer) return { status, report: null, vault, findings };
  const { network, from, to, timeZone, createdAt, result, signer } = document;
  return {
    status,
    report: { network, from, to, timeZone, createdAt, result, signer: signer.fingerprint },
    vault,
    findings,
  };
}
