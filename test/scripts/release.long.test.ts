import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ROOT, runProgram } from '../support/deploy/tools.ts';

const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const name = `ledgerhold-${manifest.version}`;
const archive = `${name}-linux-${process.arch}`;
let checkout = '';

const run = (...argv: string[]) => runProgram(argv, '', checkout);
const read = (path: string) => readFileSync(join(checkout, path));

function commit(changes: object): void {
  // The real build takes long, and `own-cdk-app.long.test.ts` installs what it makes.
  const scripts = { prepare: 'mkdir dist && echo "console.log(process.execPath)" > dist/ledgerhold.js' };
  writeFileSync(join(checkout, 'package.json'), JSON.stringify({ ...manifest, scripts, ...changes }));
  run('git', 'add', '.');
  run('git', '-c', 'user.name=test', '-c', 'user.email=test@example.test', 'commit', '--quiet', '--message', 'Test');
}

beforeAll(() => {
  checkout = mkdtempSync(join(tmpdir(), 'ledgerhold-release-'));
  for (const path of ['.gitignore', 'package-lock.json', 'scripts', 'deploy', 'SECURITY.md'])
    cpSync(join(ROOT, path), join(checkout, path), { recursive: true });
  run('git', 'init', '--quiet');
  commit({});
});
afterAll(() => rmSync(checkout, { recursive: true }));

test('a release has an npm tarball, an SBOM, a standalone archive and their checksums', () => {
  run('sh', 'scripts/release.sh');
  const toLine = (file: string) =>
    `${createHash('sha256')
      .update(read(`release/${file}`))
      .digest('hex')}  ${file}\n`;
  expect(String(read('release/SHA256SUMS'))).toBe(
    toLine(`${name}.tgz`) + toLine(`${name}.cdx.json`) + toLine(`${archive}.tar.gz`),
  );
  run('tar', '-xzf', `release/${archive}.tar.gz`, '-C', 'release');
  expect(run('env', 'PATH=', `release/${archive}/bin/ledgerhold`)).toContain(`${archive}/lib/ledgerhold/node/bin/node`);
  const { node } = JSON.parse(String(read('scripts/archive/package.json'))).dependencies;
  expect(run(`release/${archive}/lib/ledgerhold/node/bin/node`, '--version').trim()).toBe(`v${node}`);
  expect(String(read(`release/${archive}/lib/ledgerhold/node/LICENSE`))).toContain('Node.js is licensed');
  expect(run('tar', '-tf', `release/${name}.tgz`).split('\n')).toEqual(
    expect.arrayContaining(
      ['dist/ledgerhold.js', 'deploy/helm/Chart.yaml', 'SECURITY.md'].map((path) => `package/${path}`),
    ),
  );
  const sbom = JSON.parse(String(read(`release/${name}.cdx.json`)));
  const locked = Object.entries<{ dev?: true; version: string }>(JSON.parse(String(read('package-lock.json'))).packages)
    .filter(([path, { dev }]) => path !== '' && dev !== true)
    .map(([path, { version }]) => `${path.split('node_modules/').at(-1)}@${version}`);
  expect(sbom.metadata.component).toMatchObject({ name: 'ledgerhold', version: manifest.version });
  const listed = sbom.components.map((each: Record<string, string>) => each['bom-ref']);
  const toId = (each: string) => `${each}@${manifest.devDependencies[each]}`;
  expect(listed).toEqual(expect.arrayContaining([...locked, ...manifest.inlinedDependencies.map(toId)]));
  expect(listed).not.toContain(toId('jest'));
});

test('the release script refuses a dirty checkout or a mismatched Helm chart version', () => {
  expect(() => run('sh', 'scripts/release.sh', 'deploy')).toThrow('exists already');
  writeFileSync(join(checkout, 'notes.txt'), '');
  expect(() => run('sh', 'scripts/release.sh', 'other')).toThrow('has changes');
  writeFileSync(join(checkout, 'deploy/compose/identity.txt'), '');
  commit({});
  expect(() => run('sh', 'scripts/release.sh', 'other')).toThrow('in no commit: deploy/compose/identity.txt');
  commit({ version: '99.0.0' });
  expect(() => run('sh', 'scripts/release.sh', 'other')).toThrow('version is not 99.0.0');
  expect(existsSync(join(checkout, 'other'))).toBe(false);
});

test('the release script refuses wrong arguments and missing programs before it builds', () => {
  expect(() => run('sh', 'scripts/release.sh', '--al')).toThrow('--al is not an option');
  expect(() => run('sh', 'scripts/release.sh', 'other', '--all')).toThrow('one argument too many');
  expect(() => run('env', 'ARCH=amd64', 'sh', 'scripts/release.sh', 'other')).toThrow('no archive for amd64');
  expect(() => run('env', 'DOCKER=./none', 'sh', 'scripts/release.sh', '--all', 'other')).toThrow('needs ./none');
});

test('the notes of a release are its section of the changelog, and its tag must name the version', () => {
  const printNotes = (tag: string) => run('sh', 'scripts/release-notes.sh', tag);
  writeFileSync(join(checkout, 'CHANGELOG.md'), '## 1.0.10\nLater.\n## 1.0.1\n### Do\nThis.\n## 1.0.0\nEarlier.\n');
  commit({ version: '1.0.1' });
  expect(printNotes('v1.0.1')).toBe('### Do\nThis.\n');
  expect(() => printNotes('v1.0.0')).toThrow('must be v1.0.1');
  commit({ version: '2.0.0' });
  expect(() => printNotes('v2.0.0')).toThrow('nothing about 2.0.0');
});
