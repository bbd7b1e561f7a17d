import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { runCli } from '../support/cli/cli.ts';
import { startStack } from '../support/restore/rds-stack.ts';

test('with `--stack`, everyday commands and their failures name the stack, and never its fetched config', async () => {
  await using stack = await startStack();
  // `runCli` fails if any advised command lacks the stack.
  const run = async (line: string): Promise<string> => {
    const args = [...line.split(' '), '--stack', 'Ledger'];
    const result = await runCli(args, { cwd: stack.folder, now: stack.now });
    return result.stdout + result.stderr;
  };
  const expected = [
    ['status', '`ledgerhold doctor --stack Ledger` also tests'],
    ['status --verbose', 'never; `ledgerhold restore test --stack Ledger`'],
    ['status --runbook RPO_EXCEEDED', ' --stack Ledger`'],
    ['list', '`ledgerhold verify --stack Ledger` does that'],
    ['show bank/1', '`ledgerhold verify --stack Ledger` checks them'],
    ['show bank/9', '`ledgerhold list --stack Ledger` lists'],
    ['show bank/9 --json', '`ledgerhold list --stack Ledger` lists'],
    ['plan', 'This is a preview'],
    ['verify', 'Verified'],
    ['prune --dry-run', 'Dry run'],
    ['doctor --verbose', 'the config of stack Ledger is valid'],
    ['members list', '--deliver --stack Ledger`'],
    ['rotation status', '--key NEW_KEY --stack Ledger`'],
    ['notify test', 'the stack Ledger sends no messages'],
    ['restore plan', 'run ledgerhold restore run --stack Ledger with this plan'],
    ['restore run --dry-run', 'Stack: Ledger'],
    ['restore apply missing.json', '`ledgerhold restore plan --stack Ledger`'],
  ] as const;
  const printed: string[][] = [];
  for (const [line] of expected) printed.push([line, await run(line).catch(String)]);
  expect(printed).toEqual(expected.map(([line, text]) => [line, expect.stringContaining(text)]));

  await appendFile(join(stack.folder, 'ledgerhold.yaml'), '\nunknown: true\n');
  for (const line of ['status', 'plan', 'doctor --before-deploy', 'status --json'])
    expect(await run(line)).toMatch(/the config of stack Ledger has \d+ problem[^]*edit its CDK app/);
});
