import { spawn } from 'node:child_process';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import {
  type CliFixture,
  PROGRAM,
  type ProgramResult,
  startCliFixture,
  waitForResult,
} from '../support/cli/fixture.ts';
import { describeWithPostgres } from '../support/postgres.ts';

interface Finding {
  readonly check: string;
  readonly level: string;
  readonly text: string;
  readonly remedy?: string;
}

describeWithPostgres('a first day that follows only init and doctor', () => {
  let fixture: CliFixture;
  let home: string;
  let yaml: string;
  const file = () => join(home, 'ledgerhold.yaml');
  const cli = (...args: string[]): Promise<ProgramResult> =>
    waitForResult(
      spawn(process.execPath, [PROGRAM, ...args, '--json'], { cwd: home, env: { ...process.env, ...fixture.env } }),
    );
  const findings = (result: ProgramResult) => result.json['findings'] as Finding[];

  beforeAll(async () => {
    fixture = await startCliFixture();
  });
  afterAll(() => fixture.stop());
  beforeEach(async () => {
    home = await mkdtemp(join(fixture.folder, 'home-'));
    expect(await cli('init')).toMatchObject({ status: 0, json: { code: 'WRITTEN' } });
    yaml = await readFile(file(), 'utf8');
  });

  test('after `init` and one config edit, the `doctor` checks pass and the first backup verifies', async () => {
    // What is left of the example as it is: vault, signing, time zone, `every`, retention.
    const nodes = fixture.yaml.replace(/^[^]*?( {4}identities:)/, '$1');
    const own = yaml.replace(/ {4}identities:[^]*?(?=\n# Kept)/, nodes);
    await writeFile(file(), own);

    const identity = ['--identity', 'identity.txt'];
    const healthy = await cli('doctor', ...identity);
    expect({ status: healthy.status, worst: findings(healthy).filter(({ level }) => level === 'fail') }).toEqual({
      status: 0,
      worst: [],
    });
    expect(await cli('backup')).toMatchObject({ status: 0, json: { code: 'SEALED', verdict: 'proven' } });
    expect(await cli('verify')).toMatchObject({ status: 0 });
    expect(await cli('verify', '--deep', ...identity, '--public-key', 'public-key.pem')).toMatchObject({ status: 0 });
    const after = findings(await cli('doctor', ...identity));
    expect(after.filter(({ text }) => text.startsWith('the identity opens'))).toHaveLength(1);
  });
});
