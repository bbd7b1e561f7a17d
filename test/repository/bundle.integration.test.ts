import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Metafile } from 'esbuild';
import { QUICK_COMMANDS } from '#cli/fast-start.ts';

const root = resolve(import.meta.dirname, '../..');
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const dependencies: Record<string, string> = { ...manifest.dependencies, ...manifest.peerDependencies };

describe('the CLI’s bundle', () => {
  let dir = '';
  let outputs: Metafile['outputs'] = {};
  const program = () => join(dir, 'dist/ledgerhold.js');

  // Bundled in a child process, because esbuild fails in Jest's realm, and in a folder without node_modules above it.
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), 'ledgerhold-bundle-'));
    writeFileSync(
      join(dir, 'package.json'),
      JSON.stringify({ name: 'ledgerhold', version: '9.9.9', type: 'module', engines: { node: '>=26' } }),
    );
    // Through a file: the list is larger than the megabyte that `execFileSync` takes from a pipe.
    const listFile = join(dir, 'outputs.json');
    const script = `import { writeFileSync } from 'node:fs';
      import { bundleCli } from './scripts/build.ts';
      const outputs = await bundleCli(${JSON.stringify([Object.keys(dependencies), join(dir, 'dist')]).slice(1, -1)});
      writeFileSync(${JSON.stringify(listFile)}, JSON.stringify(outputs));`;
    execFileSync(process.execPath, ['--input-type=module', '-e', script], { cwd: root });
    outputs = JSON.parse(readFileSync(listFile, 'utf8'));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test('the CLI bundle imports no CDK, and nothing external but its dependencies and Node.js', () => {
    const outside = Object.values(outputs).flatMap(({ imports }) =>
      imports.filter(({ external }) => external).map(({ path }) => path),
    );
    const packages = new Set(outside.map(packageOf));
    const unknown = [...packages].filter((name) => dependencies[name] === undefined && !isBuiltin(name));
    expect(unknown).toEqual([]);
    expect(
      Object.values(outputs)
        .flatMap(({ inputs }) => Object.keys(inputs))
        .filter((file) => /^lib\/|cdk/.test(file)),
    ).toEqual([]);
  });

  test('the CLI bundle includes its worker thread modules', () => {
    expect(Object.keys(outputs).map((file) => file.split('/').at(-1))).toEqual(
      expect.arrayContaining(['verify-file-worker.js', 'seal-worker.js', 'copy-worker.js']),
    );
  });

  test('the CLI bundle shows its help and version without any package installed', () => {
    const help = spawnSync(process.execPath, [program(), '--help'], { encoding: 'utf8' });
    expect(help).toMatchObject({ status: 0, stderr: '' });
    expect(help.stdout).toContain('Exit codes:');
    expect(execFileSync(process.execPath, [program(), '--version'], { encoding: 'utf8' })).toBe('9.9.9\n');
  });

  /** The files of the bundle that are loaded with those whose paths match. */
  function listLoadedFiles(entry: RegExp): string[] {
    const loaded = new Set(Object.keys(outputs).filter((path) => entry.test(path)));
    for (const path of loaded) {
      for (const { path: next, kind, external } of outputs[path]?.imports ?? [])
        if (kind === 'import-statement' && external !== true) loaded.add(next);
    }
    return [...loaded];
  }

  // The time itself is measured by `npm run bench -- start`; a test of milliseconds would fail on a busy machine.
  test('the CLI bundle loads less than 200 kB of code at startup', () => {
    const loaded = listLoadedFiles(/\/dist\/(ledgerhold|cli)\.js$/);
    const bytes = loaded.reduce((sum, path) => sum + (outputs[path]?.bytes ?? Number.NaN), 0);
    expect(bytes).toBeGreaterThan(100_000);
    expect(bytes).toBeLessThan(200_000);
  });

  const runWithHome = (home: string, ...args: string[]) =>
    spawnSync(process.execPath, [program(), ...args], { cwd: dir, env: { HOME: home }, encoding: 'utf8' });

  test.each([...QUICK_COMMANDS.keys()])('`%s` has the same options in its own bundle', (command) => {
    const complete = runWithHome('', 'help', command);
    expect(complete.stdout).toMatch(/--vault|--slot/);
    expect(runWithHome('', command, '--help')).toMatchObject({ status: 0, stdout: complete.stdout });
  });

  test('`list` cannot call a ledger’s hook, because its own bundle has none', () => {
    const reached = new Set(Object.keys(outputs).filter((path) => path.endsWith('/dist/cli-list.js')));
    for (const path of reached) for (const { path: next } of outputs[path]?.imports ?? []) reached.add(next);
    const inputs = [...reached].flatMap((path) => Object.keys(outputs[path]?.inputs ?? {}));

    expect(inputs).toContain('src/cli/commands/sets/sets.ts');
    expect(inputs.filter((file) => /\/(hooks|ledger-table)\.ts$/.test(file))).toEqual([]);
  });

  test('a damaged or unwritable cache of compiled code changes no result', () => {
    const home = mkdtempSync(join(dir, 'home-'));
    const { status, stdout, stderr } = runWithHome(home, 'list', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ ok: false });
    const entries = globSync(join(home, '.cache/ledgerhold/compiled/*/*'));
    expect(entries.length).toBeGreaterThan(0);
    for (const entry of entries) writeFileSync(entry, readFileSync(entry).fill(7, 40));
    expect(runWithHome(home, 'list', '--json')).toMatchObject({ status, stdout, stderr });
    rmSync(join(home, '.cache'), { recursive: true });
    writeFileSync(join(home, '.cache'), '');
    expect(runWithHome(home, 'list', '--json')).toMatchObject({ status, stdout, stderr });
  });

  test('the CLI bundle keeps the names of error classes', () => {
    const config = join(dir, 'none.yaml');
    const { status, stdout } = spawnSync(process.execPath, [program(), 'bakup', '--json', '--config', config], {
      encoding: 'utf8',
    });
    expect(status).toBe(2);
    expect(JSON.parse(stdout)).toMatchObject({ error: { name: 'UsageError' } });
    // A step's contract reads the names of its error classes, and esbuild renames a class if its name is taken.
    const code = globSync(join(dir, 'dist/**/*.js')).map((file) => readFileSync(file, 'utf8'));
    const classes = code.flatMap((text) => text.match(/\w+ = class (\w+ )?extends LedgerholdError\b/g) ?? []);
    expect(classes).toContain('CaptureFailed = class extends LedgerholdError');
    expect(classes.filter((each) => !/^[A-Za-z]+ = class extends/.test(each))).toEqual([]);
  });
});

const packageOf = (path: string): string =>
  path
    .split('/')
    .slice(0, path.startsWith('@') ? 2 : 1)
    .join('/');
