import { toCanonicalBytes } from '#core/canonical.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import type { Signer } from '#core/ports.ts';
import { formatReportHtml } from '#core/reports/html.ts';
import { type Report, ReportDocument } from '#core/reports/report.ts';
import { ObjectTooLarge, type Vault } from '#core/vault.ts';
import { createNote, createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { matchesKeyFingerprint, toCanonicalPem, verifySignature } from '#io/crypto/signatures.ts';
import { toColdFindings } from '../access/cold.ts';
import { listKeys } from '../access/listing.ts';
import { REPORTS_PREFIX } from '../layout/layout.ts';
import { parseCanonicalDocument } from '../logs/documents.ts';
import type { EvidenceReader } from '../logs/trust.ts';
import { readOrAddFinding, SIGNER_UNTRUSTED } from '../logs/verify-log.ts';

/** In the order in which they are written: a report counts once its JSON exists. */
export const REPORT_EXTENSIONS = ['html', 'sig', 'json'] as const;

/** The files of one report, by extension. */
export type ReportFiles = Readonly<Record<(typeof REPORT_EXTENSIONS)[number], Uint8Array | undefined>>;

/** Enough for 10,000 members and 1,000 nodes. */
export const MAX_REPORT_BYTES = 64 * 2 ** 20;

const REPORT_LIMIT: SizeLimit = {
  name: 'a file of a report',
  maxBytes: MAX_REPORT_BYTES,
  remedy: 'Write reports for shorter periods.',
};

/**
 * The same key signs manifests and other documents, which are JSON, and public keys, which are PEM. With this first line
 * the signed bytes are neither, so no signature of one kind is valid for another.
 */
const toSignedBytes = (json: Uint8Array): Uint8Array => Buffer.concat([Buffer.from('ledgerhold/report/1\n'), json]);

/** Renders a report, and signs it if there is a signer. `name` is the files' name without extension. */
export async function sealReport(
  report: Report,
  signer: Signer | undefined,
): Promise<{ readonly name: string; readonly files: ReportFiles; readonly document: ReportDocument }> {
  const key = signer && {
    fingerprint: await signer.fingerprint(),
    publicKey: toCanonicalPem(await signer.publicKeyPem()),
  };
  const name = getReportName(report);
  const html = Buffer.from(formatReportHtml(report, key && { name, fingerprint: key.fingerprint }));
  const document: ReportDocument = { ...report, html: sha256(html), signer: key ?? null };
  const json = toCanonicalBytes(document);
  assertStorable(name, Math.max(html.length, json.length), REPORT_LIMIT);
  return { name, document, files: { html, json, sig: await signer?.sign(toSignedBytes(json)) } };
}

/** Sorts by time. The digest keeps two reports of the same second apart. */
const getReportName = (report: Report): string =>
  `report-${report.createdAt.replace(/[-:]|\.\d+/g, '')}-${sha256(toCanonicalBytes(report)).slice(0, 8)}`;

/** Resolves to the key of the page. */
export async function storeReport(vault: Vault, name: string, files: ReportFiles): Promise<string> {
  for (const extension of REPORT_EXTENSIONS) {
    const bytes = files[extension];
    if (bytes !== undefined) await vault.putOnce(`${REPORTS_PREFIX}${name}.${extension}`, bytes);
  }
  return `${REPORTS_PREFIX}${name}.html`;
}

/** Checks that a trusted key has signed the JSON, and that the page is the one it names. `path` has no extension. */
export async function verifyReportFiles(
  path: string,
  { html, json, sig }: ReportFiles,
  trustedFingerprints: ReadonlySet<string>,
): Promise<{ readonly document: ReportDocument | undefined; readonly findings: Finding[] }> {
  const findings: Finding[] = [];
  const about = `${path}.json`;
  const fail = (code: string, text: string) => void findings.push(createViolation(code, about, text));
  if (json === undefined) fail('REPORT_INCOMPLETE', `${about} is missing`);
  const document =
    json && (await readOrAddFinding(findings, about, async () => parseCanonicalDocument(about, json, ReportDocument)));
  if (json === undefined || document === undefined) return { document: undefined, findings };
  if (html === undefined) fail('REPORT_INCOMPLETE', `${path}.html is missing`);
  else if (sha256(html) !== document.html) fail('REPORT_CHANGED', `${path}.html is not the page that ${about} names`);
  const { signer } = document;
  if (signer === null || sig === undefined) fail('SIGNATURE_MISSING', `${about} has no signature`);
  else if (
    !matchesKeyFingerprint(signer.fingerprint, Buffer.from(signer.publicKey)) ||
    !verifySignature(signer.publicKey, toSignedBytes(json), sig)
  )
    fail('SIGNATURE_WRONG', `the signature of ${about} does not match its bytes`);
  else if (trustedFingerprints.size === 0) {
    const text = `${about}: no public key was given, so its signer cannot be verified`;
    findings.push(createUnknownFinding('NO_PUBLIC_KEY', about, text));
  } else if (!trustedFingerprints.has(signer.fingerprint))
    fail(SIGNER_UNTRUSTED, `${about} is signed by an unknown key, ${signer.fingerprint}`);
  return { document, findings };
}

/** Reports are large. */
const REPORT_CONCURRENCY = 4;

/** Verifies the reports in a vault, skipping those of which no key passes `isNew`. */
export async function verifyStoredReports(
  { vault, network, trust }: EvidenceReader,
  isNew: (key: string) => boolean,
): Promise<Finding[]> {
  const keys = await listKeys(vault, REPORTS_PREFIX);
  const stored = new Set(keys);
  const paths = new Set(keys.filter(isNew).map((key) => key.replace(/\.(html|sig|json)$/, '')));
  const verifyOne = async (path: string): Promise<Finding[]> => {
    if (!stored.has(`${path}.json`)) {
      const text = `${path} is not a complete report, so do not rely on it: it is being written or copied, or was interrupted`;
      return [createNote('OBJECT_UNCITED', path, text)];
    }
    const [html, sig, json] = await Promise.all(REPORT_EXTENSIONS.map((each) => readStored(vault, `${path}.${each}`)));
    const { document, findings } = await verifyReportFiles(path, { html, sig, json }, new Set(trust.keys()));
    if (document === undefined) return findings;
    const { html: _, signer: __, ...report } = document;
    if (path === `${REPORTS_PREFIX}${getReportName(report)}` && (network ?? report.network) === report.network)
      return findings;
    return [
      ...findings,
      createViolation('REPORT_FOREIGN', path, `${path} was written under another key, or in another network`),
    ];
  };
  return (await mapConcurrent(paths, (path) => verifyOne(path).catch(toColdFindings), REPORT_CONCURRENCY)).flat();
}

/** An object that is too large is read as empty, which fails verification. */
const readStored = (vault: Vault, key: string): Promise<Uint8Array | undefined> =>
  vault.get(key, MAX_REPORT_BYTES).catch((error: unknown) => {
    if (error instanceof ObjectTooLarge) return new Uint8Array();
    throw error;
  });
