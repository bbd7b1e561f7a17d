import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { runCli } from '../support/cli/cli.ts';
import { RELEASED } from '../support/released.ts';

let cwd: string;
beforeAll(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
  execFileSync('tar', ['-xzf', join(RELEASED, 'eleventh/orderer.tar.gz'), '-C', cwd]);
});
afterAll(() => rmSync(cwd, { recursive: true }));

const run = (...args: string[]) =>
  runCli([...args, '--vault', 'vault', '--public-key', 'public-key.pem'], {
    cwd,
    now: () => new Date('2027-01-03T12:00:00Z'),
  });

test('the backups of 0.9.0 with an orderer keep their verdicts', async () => {
  const { sets } = (await run('verify', '--all', '--json')).json();
  expect(sets).toMatchObject(['net/1', 'net/2', 'upgraded/1'].map((set) => ({ set, status: 'proven' })));
});

test('status says what to expect from them, and raises no alarm', async () => {
  const { exit, json } = await run('status', '--check', '--json');
  const findings = Assessment.parse(json()['assessment']).findings.filter(({ id }) => id === 'restart');

  expect(exit).toBe(0);
  expect(findings).toMatchObject([
    {
      level: 'show',
      message: expect.stringMatching(
        /^net\/2: .* lacks 14 blocks.* about 1 min 15 s\. Until a ping succeeds, make no topology change/,
      ),
    },
    { level: 'show', message: expect.stringMatching(/^upgraded\/1: .* may not start/) },
  ]);
  expect((await run('status')).stdout).toContain('lacks 14 blocks');
});

test('the plan takes the newest backup, and names the newest without a gap and what that would lose', async () => {
  const { exit, stdout } = await run('restore', 'plan', '--node', 'net', '--out', 'newest.json');
  expect(exit).toBe(0);
  expect(stdout).toMatch(
    /net\/2.*lacks 14 blocks.*without a gap is net\/1.*loses the transactions of the \d+ s between/s,
  );

  const older = await run('restore', 'plan', '--set', 'net/1', '--out', 'older.json');
  expect(older.exit).toBe(0);
  expect(older.stdout + older.stderr).not.toContain('orderer of');
});
