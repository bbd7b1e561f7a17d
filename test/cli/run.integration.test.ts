import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { runCli } from '../support/cli/cli.ts';
import { serve } from '../support/loopback.ts';

let cwd = '';
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-cli-'));
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

describe('the command line', () => {
  test('--help lists the commands and ends with the exit codes', async () => {
    const { exit, stdout, stderr } = await runCli(['--help'], { cwd });
    expect(exit).toBe(0);
    expect(stdout).toContain('backup');
    expect(stdout.trimEnd().split('\n').at(-1)).toMatch(/143 +terminated/);
    expect(stderr).toBe('');
  });

  test.each([[['backup', '--help']], [['help', 'backup']]])('%j prints the command’s help', async (args) => {
    const { exit, stdout } = await runCli(args, { cwd });
    expect(exit).toBe(0);
    expect(stdout).toContain('--slot');
    expect(stdout).toContain('--config');
    expect(stdout).toContain('Examples:');
  });

  test.each([
    [['bakup'], 'See `ledgerhold --help`.'],
    [['-c', 'other.yaml', 'report', '--last', 'year'], 'See `ledgerhold report --help`.'],
    [['restore', 'plan', '--nope'], 'See `ledgerhold restore plan --help`.'],
    [['serve', '--listen', 'banana'], "'banana' is invalid: it must be HOST:PORT"],
  ])('the invalid command line %j exits with 2 and prints %j', async (args, text) => {
    expect(await runCli(args, { cwd })).toMatchObject({ exit: 2, stderr: expect.stringContaining(text) });
  });

  test('--version prints the version alone', async () => {
    expect(await runCli(['--version'], { cwd })).toMatchObject({ exit: 0, stdout: '0.0.0-test\n' });
  });

  test.each([
    ['no command', []],
    ['an unknown command', ['bakup']],
    ['an unknown option', ['sets', '--al']],
    ['an option without its value', ['backup', '--slot']],
    ['an invalid choice', ['backup', '--reason', 'boredom']],
    ['a missing argument', ['show']],
    ['an argument too many', ['sets', 'one', 'two']],
  ])('a command line with %s exits with 2 and a usage error', async (_what, args) => {
    const { exit, stdout, stderr } = await runCli(args, { cwd });
    expect(exit).toBe(2);
    expect(stdout).toBe('');
    expect(stderr).toContain('UsageError');
    const result = await runCli(['--json', ...args], { cwd });
    expect(result.json()).toMatchObject({ ok: false, code: 'USAGE_ERROR', error: { name: 'UsageError' } });
  });

  test('a missing config exits with 2 and names the file', async () => {
    const { exit, stderr, json } = await runCli(['plan', '--config', 'gone.yaml', '--json'], { cwd });
    expect(exit).toBe(2);
    expect(stderr).toContain('gone.yaml');
    expect(json()).toMatchObject({ ok: false, code: 'CONFIG_MISSING', error: { remedy: expect.any(String) } });
  });

  test('a bad config exits with 2 and lists each problem with line and column', async () => {
    await writeFile(join(cwd, 'bad.yaml'), 'netwrok: x\nvault: { folder: 3 }\n');
    const { exit, stderr, json } = await runCli(['backup', '--config', 'bad.yaml', '--json'], { cwd });
    expect(exit).toBe(2);
    expect(stderr).toContain('bad.yaml:1:1 netwrok: unknown key');
    const { error } = json() as { error: { problems: { path: string; line: number; column: number }[] } };
    expect(error.problems).toContainEqual(expect.objectContaining({ path: 'vault.folder', line: 2, column: 18 }));
  });

  test('global options may come before or after the command', async () => {
    const before = await runCli(['--json', 'sets', '--vault', './none'], { cwd });
    const after = await runCli(['sets', '--vault', './none', '--json'], { cwd });
    expect(before.json()).toMatchObject({ ok: true, code: 'NO_SETS', sets: [] });
    expect(after.stdout).toBe(before.stdout);
  });

  test('`list --node` with an unknown name says that this node has no backups', async () => {
    const { stdout } = await runCli(['list', '--vault', './none', '--node', 'typo'], { cwd });
    expect(stdout).toContain('No backups of typo in');
  });
});

describe('init', () => {
  test('init writes a config that is valid, and never overwrites it', async () => {
    expect(await runCli(['init', '--config', 'new.yaml'], { cwd })).toMatchObject({ exit: 0 });
    const written = await readFile(join(cwd, 'new.yaml'), 'utf8');
    expect(parseConfig('new.yaml', written).nodes).toMatchObject([{ protocol: 'splice' }]);
    const again = await runCli(['init', '--protocol', 'canton', '--config', 'new.yaml', '--json'], { cwd });
    expect(again.exit).toBe(2);
    expect(again.json()).toMatchObject({ code: 'FILE_EXISTS' });
    expect(await readFile(join(cwd, 'new.yaml'), 'utf8')).toBe(written);
  });

  test('`init` writes an Ethereum config in which `doctor` finds no problem except unreachable nodes', async () => {
    expect(await runCli(['init', '--protocol', 'ethereum', '--config', 'chain.yaml'], { cwd })).toMatchObject({
      exit: 0,
    });
    const text = await readFile(join(cwd, 'chain.yaml'), 'utf8');
    // Unlike a node that is silent, one that refuses is not asked again.
    await using node = await serve((_, response) => response.writeHead(401).end());
    let path = 0;
    await writeFile(
      join(cwd, 'chain.yaml'),
      text.replace(/https?:\/\/[\w.:-]+/g, () => `${node.origin}/${(path += 1)}`),
    );
    const { json } = await runCli(['doctor', '--config', 'chain.yaml', '--json'], { cwd });
    const findings = json()['findings'] as { readonly level: string; readonly text: string }[];
    const wrong = findings.filter(({ level }) => level === 'fail').map(({ text }) => text);
    expect(wrong).not.toEqual([]);
    for (const each of wrong) expect(each).toMatch(/answers 401 to a JSON-RPC call/);
  });
});
