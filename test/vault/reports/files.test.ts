import { beforeAll, expect, test } from '@jest/globals';
import { formatReportHtml } from '#core/reports/html.ts';
import type { Report } from '#core/reports/report.ts';
import { verifySignature } from '#io/crypto/signatures.ts';
import { run } from '#lambdas/write-report/run.ts';
import { DOCUMENTS } from '#lib/storage/vault-documents.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import {
  MAX_REPORT_BYTES,
  type ReportFiles,
  sealReport,
  storeReport,
  verifyReportFiles,
} from '#vault/verify/report-files.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { MemoryVault } from '../../fakes/memory-vault.ts';
import { createCompliantDay, type ReportFixture, WITH_CHAIN } from '../../support/reports/fixture.ts';
import { generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';

let fixture: ReportFixture;
let report: Report;
let files: Record<keyof ReportFiles, Uint8Array>;
beforeAll(async () => {
  fixture = await createCompliantDay();
  report = await fixture.report();
  files = (await sealReport(report, fixture.keys.signer)).files as typeof files;
});

const listCodes = async (changed: Partial<ReportFiles>, trusted?: string[]) => {
  const keys = new Set(trusted ?? [await fixture.keys.signer.fingerprint()]);
  return (await verifyReportFiles('r', { ...files, ...changed }, keys)).findings.map(({ code }) => code);
};
const replace = (bytes: Uint8Array, from: string, to: string) =>
  Buffer.from(Buffer.from(bytes).toString().replace(from, to));

test('any tampering with a signed compliance report is detected', async () => {
  expect(await listCodes({})).toEqual([]);
  expect(await listCodes({}, [])).toEqual(['NO_PUBLIC_KEY']);
  expect(await listCodes({ html: replace(files.html, 'unknown', 'met') })).toEqual(['REPORT_CHANGED']);
  expect(await listCodes({ json: replace(files.json, '"result":"unknown"', '"result":"met"') })).toEqual([
    'SIGNATURE_WRONG',
  ]);
  expect(await listCodes({ json: files.json.subarray(1) })).toEqual(['DOCUMENT_DAMAGED']);
  expect(await listCodes({ json: replace(files.json, 'report/1', 'report/2') })).toEqual(['FORMAT_UNKNOWN']);
  expect(await listCodes({ sig: undefined })).toEqual(['SIGNATURE_MISSING']);
  expect(await listCodes({ html: undefined })).toEqual(['REPORT_INCOMPLETE']);
  expect(await listCodes((await sealReport(report, undefined)).files)).toEqual(['SIGNATURE_MISSING']);
  expect(await listCodes((await sealReport(report, generateKeys().signer)).files)).toEqual(['SIGNER_UNTRUSTED']);
});

test('a compliance report cannot pass as another signed file, nor another signed file as a report', async () => {
  expect(verifySignature(fixture.keys.publicKey, files.json, files.sig)).toBe(false);
  expect(await listCodes({ sig: await fixture.keys.signer.sign(files.json) })).toEqual(['SIGNATURE_WRONG']);
});

test('verifying a vault also verifies its compliance reports', async () => {
  const { vault, keys } = await createCompliantDay();
  const verify = async () =>
    (
      await verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'structure' })
    ).findings.map(({ code }) => code);
  const sealed = await sealReport(report, keys.signer);
  const page = await storeReport(vault, sealed.name, sealed.files);
  expect([isVaultKey(page), await verify()]).toEqual([true, []]);
  await storeReport(vault, 'report-moved', sealed.files);
  vault.objects.set('reports/unsigned.html', files.html);
  vault.objects.set(page, Buffer.from('all is well'));
  expect(await verify()).toEqual(['REPORT_CHANGED', 'REPORT_FOREIGN', 'OBJECT_UNCITED']);
});

test('a scheduled compliance report reads only the files that its IAM role allows', async () => {
  const { vault, second, keys, registry, setHour } = await createCompliantDay();
  const forbidden: string[] = [];
  const watch = (watched: MemoryVault, patterns: readonly string[]) => {
    const allowed = new RegExp(`^(${patterns.join('|').replaceAll('.', '\\.').replaceAll('*', '.*')})$`);
    const read = watched.read.bind(watched);
    watched.read = (key, range) => {
      if (!allowed.test(key)) forbidden.push(key);
      return read(key, range);
    };
    expect(
      [...watched.objects.keys()].filter(
        (key) => /\.(bin|rlp(\.\w+)?)$/.test(key) && !key.endsWith('.json') && allowed.test(key),
      ),
    ).toEqual([]);
  };
  watch(vault, [...DOCUMENTS, 'reports/*']);
  watch(second, DOCUMENTS);
  const ports = {
    vault,
    second,
    clock: registry.clock,
    signer: keys.signer,
    policy: WITH_CHAIN,
    lookupProtocol: () => toyProtocol,
    listSnapshots: async () => new Set<string>(),
  };
  setHour(31);
  const first = await run({ last: 'day' }, ports);
  setHour(55);
  const next = await run({ last: 'day' }, ports);
  expect([first.outcome, next.outcome, forbidden]).toEqual(['met', 'not-met', []]);
  expect(await Array.fromAsync(vault.list('reports/'))).toHaveLength(6);
});

test('the compliance report escapes HTML and truncates very long text', async () => {
  const hostile = `</style></title><script>alert(1)</script>"><img src=x>\u202e${'😀'.repeat(100_000)}`;
  const day = await createCompliantDay();
  await day.testRestore(23, {
    outcome: 'failed',
    steps: [{ name: 'x', text: hostile, outcome: 'failed', milliseconds: 1 }],
  });
  await day.act(23, 'bank-a', { what: 'suspend', fault: { name: 'SUSPENDED', message: hostile, remedy: '' } });
  const built = await day.report({ createdBy: hostile });
  const { html, json } = (await sealReport(built, day.keys.signer)).files;
  expect(json?.length).toBeLessThan(30_000);
  for (const page of [Buffer.from(html ?? []).toString(), formatReportHtml({ ...built, network: hostile })]) {
    expect(page).not.toMatch(/<script|<img|\u202e/);
    expect(page.match(/<\/(style|title)>/g)).toHaveLength(2);
    expect(page.split('&#60;script&#62;').length).toBeGreaterThan(3);
  }
});

test('a report that could not be verified for its size is not written', async () => {
  const padded = { ...report, padding: 'x'.repeat(MAX_REPORT_BYTES) };
  await expect(sealReport(padded, undefined)).rejects.toThrow('the limit for a file of a report is 64 MiB');
});
