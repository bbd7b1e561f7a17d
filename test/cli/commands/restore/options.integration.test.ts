import { expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';

const restore = (line: string) => runCli(['restore', ...line.split(' ')], { cwd: '/no-such-folder', env: {} });

test.each([
  'run --look-only --fenced',
  '--look-only apply plan.json --fenced',
  'remove old --look-only',
  'users --look-only',
])('`restore %s` is refused, because the option would not keep its promise', async (line) => {
  expect(await restore(line)).toMatchObject({ exit: 2, stderr: expect.stringContaining('would not prevent') });
});

test('a dry run cannot abandon a recovery', async () => {
  expect(await restore('run --dry-run --abandon')).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining('cannot be used with'),
  });
});

test.each([
  ['plan --fenced --node a', ['--fenced']],
  ['resume --no-record', ['--no-record']],
  ['approve plan.json --no-record', ['--no-record']],
  ['check plan.json --set 1', ['--set']],
  ['approve plan.json --because why', []],
  ['--node a run --identity key --no-record', []],
])('`restore %s` warns of %j', async (line, ignored) => {
  expect((await restore(line)).stderr.match(/--\S+(?= has no effect)/g) ?? []).toEqual(ignored);
});

test('the help of a restore command has only its own options, in groups', async () => {
  const { stdout } = await restore('run --help --verbose');
  expect(stdout).toMatch(/Options:.*--dry-run.*What to restore:.*--to <time>.*Vault and keys:.*--identity/s);
  expect(stdout).not.toContain('--look-only');
  expect((await restore('remove --help')).stdout).not.toContain('--fenced');
});

test('the help of `restore run` describes the common options in 45 lines, and names all others', async () => {
  const listOptions = (text: string) =>
    new Set(text.slice(0, text.search(/^(Global Options|Examples):/m)).match(/--[a-z-]+/g));
  const { stdout } = await restore('run --help');
  expect(stdout.split('\n').length).toBeLessThanOrEqual(45);
  expect(stdout).toMatch(/--fenced +confirm that the node is stopped/);
  expect(stdout).toMatch(/Geth, Quorum and Besu: .*--genesis/);
  const all = listOptions((await restore('run --help --verbose')).stdout);
  expect([...all].filter((option) => option !== '--stack' && !listOptions(stdout).has(option))).toEqual([]);
});

test('the help of `restore` starts with its subcommands, and describes its own options with --verbose', async () => {
  const short = await restore('--help');
  const full = await restore('--help --verbose');

  expect(short.stdout).toMatch(/^Usage: .*\n\n.*\n\nCommands:\n {2}run /);
  expect(short.stdout).toContain('--only --to');
  expect(full.stdout).toContain('--only <component>');
});

test('a node’s name in place of a subcommand points to `restore run`', async () => {
  const { stderr } = await restore('validator-1');

  expect(stderr).toContain('ledgerhold restore run --node validator-1');
});
