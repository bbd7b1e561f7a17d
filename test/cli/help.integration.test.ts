import { execFileSync, spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { describe, expect, test } from '@jest/globals';
import type { Command } from 'commander';
import { createBaseContext } from '#cli/base-context.ts';
import type { CliContext } from '#cli/command.ts';
import { EXAMPLES } from '#cli/help/examples.ts';
import { getCommandPath } from '#cli/help/help.ts';
import { createProgram, loadCommand } from '#cli/program.ts';
import { runCli } from '../support/cli/cli.ts';

const cwd = tmpdir();
const silent = { write: () => {} };
const createParser = (onRun: () => void = () => {}) =>
  createProgram({ version: '', streams: { stdout: silent, stderr: silent }, json: false }, async () => onRun());

const program = createParser();
for (const command of program.commands) await loadCommand(command, async () => {});
const listCommands = (command: Command): Command[] => [command, ...command.commands.flatMap(listCommands)];
const paths = listCommands(program).map(getCommandPath);

/** Splits like a shell, up to a redirection, and with a value for `$PIN`. */
const splitWords = (line: string) =>
  (
    line
      .replace(/ > .*/, '')
      .replace('$PIN', 'ab'.repeat(32))
      .match(/'[^']*'|\S+/g) ?? []
  ).map((word) => word.replaceAll("'", ''));

describe.each(paths)('the help of `ledgerhold %s`', (path) => {
  test('a command’s help fits 80 columns, lists each option once, and has examples that parse', async () => {
    const { exit, stdout } = await runCli([...splitWords(path), '-h'], { cwd, env: {} });
    expect(exit).toBe(0);
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
    expect(stdout.includes('Exit codes:')).toBe(path === '');
    const options = stdout.match(/(?<=^ {2}(?:-\w, )?)--[\w-]+/gm) ?? [];
    expect(options).toEqual([...new Set(options)]);

    const examples = stdout.replaceAll('\\\n', '').match(/(?<=^ {2}ledgerhold ).*/gm) ?? [];
    expect(examples).not.toEqual([]);
    for (const example of examples) {
      expect(example.startsWith(path)).toBe(true);
      // The handler is not run.
      let isAccepted = false;
      await createParser(() => (isAccepted = true)).parseAsync(splitWords(example), { from: 'user' });
      expect(isAccepted).toBe(true);
    }
  });
});

test('`--help` lists six command groups, everyday commands first, and no deprecated command names', async () => {
  const { stdout } = await runCli(['--help'], { cwd, env: {} });
  const commands = stdout.slice(stdout.indexOf('Everyday:'), stdout.indexOf('Examples:'));
  expect(commands).toMatch(/^Everyday:\n {2}status /);
  expect(commands.match(/^\S.*:$/gm)).toHaveLength(6);
  expect(stdout).not.toMatch(/^(Commands:| {2}(sets|drill) )/m);
});

test.each([
  ['sets', 'list'],
  ['drill', 'restore test'],
])('the old command `%s` has the same options as `%s`', (old, current) => {
  const listFlags = (path: string) => listCommands(program)[paths.indexOf(path)]?.options.map(({ flags }) => flags);
  expect(listFlags(old)).toContain('--node <name>');
  expect(listFlags(current)).toEqual(listFlags(old));
});

test('`restore test` rejects --only as a usage error', async () => {
  const { exit, stderr } = await runCli(['restore', 'test', '--only', 'participant'], { cwd });
  expect(exit).toBe(2);
  expect(stderr).toContain('neither --only nor --to');
});

test('the CLI’s help has examples only for commands that exist', () => {
  expect(paths).toEqual(expect.arrayContaining(Object.keys(EXAMPLES)));
});

describe('choosing the config file', () => {
  test.each([
    [[], { LEDGERHOLD_CONFIG: 'no-variable.yaml' }, 'no-variable.yaml'],
    [['-c', 'no-option.yaml'], { LEDGERHOLD_CONFIG: 'no-variable.yaml' }, 'no-option.yaml'],
    [[], { LEDGERHOLD_CONFIG: '' }, 'ledgerhold.yaml'],
  ])('with the options %j and the environment %j, the config file is %s', async (args, env, file) => {
    const { stderr } = await runCli(['plan', ...args], { cwd: '/no-such-folder', env });
    expect(stderr).toContain(`/no-such-folder/${file}`);
  });

  test('a suggested command includes the config’s path if the environment points to another config', () => {
    const format = (env: object) =>
      createBaseContext({ flags: { config: 'ledgerhold.yaml' }, env } as CliContext).formatCommand(['backup']);
    expect(format({})).toBe('ledgerhold backup');
    expect(format({ LEDGERHOLD_CONFIG: 'other.yaml' })).toBe('ledgerhold backup --config ledgerhold.yaml');
  });
});

/** Shell code that prints the candidates for a line. Outside a terminal, zsh's completion system is replaced. */
const COMPLETE = {
  bash: (script: string, line: string) => `${script}
    COMP_WORDS=(${line.replace(/ $/, " ''")}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
    _ledgerhold; printf '%s\\n' "\${COMPREPLY[@]}"`,
  zsh: (script: string, line: string) => `compdef() { :; }; _files() { :; }
    compadd() { shift; print -l -- \${(M)@:#$words[CURRENT]*}; }\n${script}
    words=(${line.replace(/ $/, " ''")}); CURRENT=$#words; _ledgerhold`,
  fish: (script: string, line: string) => `${script}\ncomplete -C '${line}' | cut -f1`,
};

describe.each(['bash', 'zsh', 'fish'] as const)(
  'pressing Tab in %s completes commands, options and their values',
  (shell) => {
    const testIfInstalled = spawnSync(shell, ['-c', 'true']).status === 0 ? test : test.skip;

    testIfInstalled.each([
      ['ledgerhold bac', ['backup']],
      ['ledgerhold -c my.yaml restore app', ['apply', 'approve']],
      ['ledgerhold restore apply plan.json --ide', ['--identity']],
      ['ledgerhold backup --js', ['--json']],
      ['ledgerhold init --protocol be', ['besu']],
      ['ledgerhold completion ', ['bash', 'fish', 'zsh']],
    ])('shell completion offers the right words for "%s"', async (line, expected) => {
      const { stdout: script } = await runCli(['completion', shell], { cwd });
      // Through `cat`, because fish cannot read a script from the socket that Node gives a child as its input.
      const found = execFileSync('sh', ['-c', `cat | ${shell}`], {
        input: COMPLETE[shell](script, line),
        encoding: 'utf8',
      });
      expect(found.trim().split('\n').sort()).toEqual(expected);
    });
  },
);
