import { readFileSync } from 'node:fs';
import { cp, glob, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { DAY_MS } from '#core/time/day.ts';
import { runCli } from '../support/cli/cli.ts';
import { type CliFixture, startCliFixture } from '../support/cli/fixture.ts';
import { describeWithPostgres } from '../support/postgres.ts';

const readGuide = (page: string): string => readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');

/** Sizes, offsets, dates and users differ from run to run. */
const normalize = (text: string): string =>
  text
    .replaceAll(/[\d.]+ (?:[kKMG]i?)?B\b/g, 'SIZE')
    .replaceAll(/\S+@\S+/g, 'USER')
    .replaceAll(/(?<![/\d])\d+(?!\d| backup| kept)/g, 'N')
    .replaceAll(/\s+/g, ' ')
    .trim();

describeWithPostgres('the guides to retention, retiring a node and moving a vault', () => {
  let fixture: CliFixture;
  let days: number;
  const at = (path: string) => join(fixture.folder, path);

  beforeAll(async () => {
    fixture = await startCliFixture({ megabytes: 0 });
    // The guide to the setup has moved it offline.
    await rm(at('identity.txt'));
  });
  beforeEach(async () => {
    days = 0;
    for (const folder of ['vault', 'second', 'state']) await rm(at(folder), { recursive: true, force: true });
  });
  afterAll(() => fixture.stop());

  const configure = (more: string, yaml = fixture.yaml) => fixture.config('ledgerhold.yaml', `${yaml}${more}\n`);

  async function run(command: string, exit = 0): Promise<string> {
    const args = Array.from(command.matchAll(/"([^"]*)"|\S+/g), ([word, quoted]) => quoted ?? word);
    const env = { ...process.env, ...fixture.env, STATE_DIRECTORY: at('state') };
    const now = () => new Date(Date.now() + days * DAY_MS);

    const result = await runCli(args, { cwd: fixture.folder, env, now });
    expect(`${command}: ${result.exit}\n${result.stdout}${result.stderr}`).toContain(`${command}: ${exit}\n`);
    return result.stdout;
  }

  /** Runs the examples below a heading, and compares their output. `…` stands for omitted lines. */
  async function follow(page: string, heading: string): Promise<void> {
    const section = readGuide(page).split(`# ${heading}\n`)[1]?.split('\n#')[0] ?? '';
    const examples = [...section.matchAll(/\$ ledgerhold (.*)\n([^]*?) *```\n/g)];
    expect(examples).not.toEqual([]);

    for (const [, command = '', shown = ''] of examples) {
      const printed = await run(command);
      for (const part of shown.split('…')) expect(normalize(printed)).toContain(normalize(part));
    }
  }

  async function serveNextDay(): Promise<void> {
    days += 1;
    await run('serve --once');
  }

  async function damageOldestDump(vault: string): Promise<void> {
    const [oldest = ''] = (await Array.fromAsync(glob(at(`${vault}/sets/*/runs/*/*/participant.dump*`)))).sort();
    await rm(oldest);
    await writeFile(oldest, 'damaged');
  }

  test('a policy, a hold, the history and a damaged backup work as shown', async () => {
    await configure('retention: { keepLast: 2 }');
    for (days = 0; days < 3; days += 1) await run('backup');
    await follow('one-machine/keep.md', 'Choose a policy');
    await follow('one-machine/keep.md', 'Put a backup on hold');

    await damageOldestDump('vault');
    await follow('damaged-backup.md', 'In the first vault');

    await configure('retention: { daily: 14, history: 7 years }');
    await follow('ledger-history.md', 'Keep the history');
  });

  test('a damaged copy is given up, and a retired node frees both vaults without an alarm', async () => {
    const settings = 'retention: { keepLast: 1 }\nsecondVault: { folder: ./second, retention: { keepLast: 9 } }';
    await configure(settings);
    for (let count = 0; count < 3; count += 1) await serveNextDay();
    await damageOldestDump('second');
    await run('verify --all', 1);
    await follow('damaged-backup.md', 'In the second vault');

    await configure(settings, fixture.yaml.replace('validator-1', 'validator-2'));
    await serveNextDay();
    await follow('retire-node.md', 'Stop its backups');
    await follow('retire-node.md', 'Free its space');
    expect(await Array.fromAsync(glob(at('*/sets/validator-1/runs/*/*/*.dump*')))).toEqual([]);

    days += 7;
    await serveNextDay();
    for (const command of ['verify', 'verify --all', 'list', 'status --check']) await run(command);
    await run('status --check --vault ./vault --public-key public-key.pem');
  });

  test('both vaults move by a copy of their files', async () => {
    const settings = 'retention: { keepLast: 1 }\nsecondVault: { folder: ./second, retention: { keepLast: 9 } }';
    await configure(settings);
    await serveNextDay();

    for (const vault of ['vault', 'second']) await cp(at(vault), at(`new-${vault}`), { recursive: true });
    await configure(settings.replace('./', './new-'), fixture.yaml.replace('./vault', './new-vault'));
    await run('verify --all');
    await run('status --check');
  });
});
