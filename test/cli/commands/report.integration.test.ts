import { execFileSync } from 'node:child_process';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Instant, NetworkName, NodeName } from '#core/names.ts';
import { WrittenReport } from '#features/reports/report.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { startChainCli } from '../../support/chain/cli.ts';
import { runCli } from '../../support/cli/cli.ts';

test('an operator writes a report, and an auditor verifies it with only the public key', async () => {
  let now = new Date('2026-11-01T00:00:00Z');
  await using fixture = await startChainCli(10, () => now);
  const { cli, cwd } = fixture;
  await cli('backup');
  now = new Date('2026-11-01T05:00:00Z');
  const written = await cli('report', '--out', 'audit', '--store');
  const { report, files, stored } = WrittenReport.parse(written.json());
  expect([written.exit, report.from, report.to]).toEqual([1, '2026-11-01T00:00:00.000Z', now.toISOString()]);
  expect(report.controls.map(({ result }) => result)).toEqual([
    'met',
    'met',
    'not-applicable',
    'not-met',
    'not-met',
    'not-applicable',
  ]);
  const [page = ''] = files;
  expect(await readFile(join(cwd, 'vault', stored ?? ''))).toEqual(await readFile(page));
  expect((await cli('verify', '--all')).json()).toMatchObject({ code: 'PROVEN', findings: [] });

  const audit = (...args: string[]) => runCli(['verify', '--report', page, ...args], { cwd: join(cwd, 'audit') });
  const key = ['--public-key', '../public-key.pem'];
  expect(await audit(...key)).toMatchObject({
    exit: 0,
    stdout: expect.stringMatching(/genuine[^]*It says: Not all requirements are met/),
  });
  expect((await audit('--public-key', report.signer?.fingerprint ?? '')).exit).toBe(0);
  expect(await audit()).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining('public key with --public-key FILE'),
  });
  expect((await audit('--vault', '../vault')).exit).toBe(3);
  expect((await audit(...key, '--deep')).exit).toBe(2);
  expect((await cli('verify', '--report', page)).exit).toBe(0);
  const guide = await readFile(new URL('../../../docs/report.md', import.meta.url), 'utf8');
  const script = /^\{ echo ledgerhold[^`]+/m.exec(guide)?.[0].replace('operator.pem', 'public-key.pem') ?? 'false';
  const env = { PATH: process.env['PATH'], REPORT: page.replace(/\.html$/, '') };
  expect(execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8' })).toMatch(/^Verified OK\n.*html: OK\n$/);
  await rm(join(cwd, 'vault/chain/consortium/manifests/00000001.json'));
  expect(await audit(...key, '--vault', '../vault')).toMatchObject({
    exit: 1,
    stdout: expect.stringMatching(/EVIDENCE_CHANGED/),
  });
  await writeFile(page, (await readFile(page, 'utf8')).replace('Not all', 'All'));
  expect(await audit(...key)).toMatchObject({ exit: 1, stdout: expect.stringMatching(/REPORT_CHANGED/) });
});

test('`report` exits with 0 once the backup has a copy and has passed a restore test', async () => {
  let now = new Date('2026-11-01T00:00:00Z');
  await using fixture = await startChainCli(2, () => now);
  const { cli, cwd } = fixture;
  await fixture.configure('secondVault: { folder: ./second }');
  await cli('serve', '--once');
  const at = Instant.parse(now.toISOString());
  await recordDrill(createFolderVault(join(cwd, 'vault')), await createKeyFileSigner(join(cwd, 'signing-key.pem')), {
    format: 'ledgerhold/drill/1',
    network: NetworkName.parse('acme'),
    node: NodeName.parse('consortium'),
    set: 'consortium/1',
    manifest: sha256(await readFile(join(cwd, 'vault/chain/consortium/manifests/00000001.json'))),
    startedAt: at,
    endedAt: at,
    outcome: 'passed',
    steps: [],
    rtoMilliseconds: 1000,
  });
  now = new Date('2026-11-01T05:00:00Z');
  const { exit, json } = await cli('report');
  expect([exit, json()]).toMatchObject([0, { code: 'MET' }]);
});

test('`report` exits with 2 for invalid dates or conflicting options', async () => {
  await using fixture = await startChainCli(2, () => new Date('2026-11-20T00:00:00Z'));
  const { cli, cwd } = fixture;
  const before = await readdir(cwd);
  for (const args of [
    ['--from', 'yesterday'],
    ['--from', '2026-12-01'],
    ['--from', '2026-11-05', '--to', '2026-11-04'],
    ['--last', 'year'],
    ['--last', 'day', '--to', '2026-11-04'],
    ['--store', '--no-sign'],
    ['--out', ''],
  ])
    expect([args, (await cli('report', ...args)).exit]).toEqual([args, 2]);
  expect(await cli('verify', '--report', 'absent.html', '--public-key', 'public-key.pem')).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining('absent.html does not exist'),
  });
  expect(await readdir(cwd)).toEqual(before);
  await mkdir(join(cwd, 'empty'));
  const period = ['--from', '2026-11-04', '--to', '2026-11-04'];
  const result = await runCli(['report', '--json', '--vault', '.', '--out', '../out', ...period], {
    cwd: join(cwd, 'empty'),
  });
  expect([result.exit, result.json()]).toMatchObject([3, { report: { to: '2026-11-05T00:00:00.000Z', signer: null } }]);
  expect(await readdir(join(cwd, 'out'))).toHaveLength(2);
});
