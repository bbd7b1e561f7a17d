import { cp, rm } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { listProblems } from '#core/checks/problems.ts';
import { runCheckJob } from '#vault/checks/run.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { changeNewestFile } from '../../support/checks/faults.ts';
import { HOUR_MS, openFakeSite, type Site } from '../../support/checks/site.ts';
import '../../support/no-pauses.ts';

const readAssessment = async (site: Site) =>
  Assessment.parse((await site.cli('status', '--json')).json()['assessment']);

async function listFailures(site: Site): Promise<string[]> {
  const problems = listProblems(await readAssessment(site));
  return problems.flatMap(({ main }) => (main.state === 'fail' ? main.message : []));
}

/** Copies the vault as it is to a new second vault. */
async function addSecondVault(site: Site): Promise<void> {
  await cp(site.resolve('vault'), site.resolve('second'), { recursive: true });
  await site.configure({ secondVault: '{ folder: ./second }' });
}

async function removeNewestFile(site: Site, vault: 'vault' | 'second'): Promise<void> {
  const { key = '' } = (await findNewestManifest(site.vault, 'users'))?.components[0]?.artifacts[0] ?? {};
  await rm(site.resolve(vault, key));
}

describe('a damaged backup', () => {
  test('is one problem that names both vaults if both have the damage, and keeps each finding', async () => {
    await using site = await openFakeSite();
    await site.backUpUsers();
    await removeNewestFile(site, 'vault');
    await addSecondVault(site);
    await site.cli('verify', '--all');

    const inBoth = [expect.stringMatching(/users\/1.*second vault is damaged too/)];
    expect(await listFailures(site)).toEqual(inBoth);
    const { findings } = await readAssessment(site);
    expect(findings.map(({ problem }) => problem)).toEqual(
      expect.arrayContaining(['FILE_DAMAGED', 'SECOND_VAULT_FAULT']),
    );
    expect((await site.cli('doctor')).stdout.match(/^fail /gm)).toHaveLength(1);

    // It takes a new backup, and records the damage in the second vault.
    await site.cli('serve', '--once');
    expect(await listFailures(site)).toEqual(inBoth);
  });

  test.each(['vault', 'second'] as const)(
    'does not blame the other vault if only ./%s has the damage',
    async (vault) => {
      await using site = await openFakeSite();
      await site.backUpUsers();
      await addSecondVault(site);
      await removeNewestFile(site, vault);
      await site.cli('verify', '--all');

      expect(await listFailures(site)).toEqual([expect.not.stringContaining('damaged too')]);
    },
  );

  test('is overdue only when it is also too old', async () => {
    await using site = await openFakeSite();
    await site.backUpUsers();
    await changeNewestFile(site);
    await site.cli('verify', '--all');

    for (const options of [[], ['--verbose']]) {
      const { stdout } = await site.cli('status', ...options);
      expect(stdout).toMatch(/restorable:? +NO/);
      expect(stdout).not.toContain(', OVERDUE');
    }

    site.shiftClock(24 * HOUR_MS);
    expect((await site.cli('status')).stdout).toContain(', OVERDUE');
  });
});

describe('an error', () => {
  test('of a check is described in words, and `--verbose` and the JSON have its name', async () => {
    await using site = await openFakeSite();
    const { faults } = await site.backUpUsers();
    faults.status = 403;

    const { stdout } = await site.cli('doctor');
    const [, name = ''] = /Error code: (\w+)/.exec((await site.cli('doctor', '--verbose')).stdout) ?? [];

    expect(stdout).toMatch(/^fail .*403/m);
    expect(stdout).not.toContain(name);
    expect((await site.cli('doctor', '--json')).json()['findings']).toContainEqual(
      expect.objectContaining({ problem: name }),
    );
  });

  test('of a backup is described in words, and ends with the name that runbooks use', async () => {
    await using site = await openFakeSite();
    const { faults } = await site.backUpUsers();
    faults.status = 403;
    site.shiftClock(HOUR_MS);
    const { name, message } = Object((await site.cli('backup', '--json')).json()['error']);

    const { stdout } = await site.cli('status');

    expect(stdout).toContain(`failed: ${message} (error code ${name})`);
    expect(stdout.split(name)).toHaveLength(2);
  });
});

test.each([
  ['vault', 'a check of the vault got no answer within 0.01 s'],
  ['node', 'a check got no answer within 0.01 s'],
] as const)('a check that needs the %s says in words that it has timed out', async (needs, text) => {
  const job = { check: { id: 'slow', title: 'slow', needs }, subject: 'a', run: () => new Promise<never>(() => {}) };

  const { findings } = await runCheckJob(job, { clock: { now: () => new Date(0) }, timeoutSeconds: 0.01 });

  expect(findings).toMatchObject([{ problem: 'CheckTimedOut', text }]);
});
