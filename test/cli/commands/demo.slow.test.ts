import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { findAnvilBinary } from '#cli/demo/network/anvil.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { requireToolFolder } from '#io/postgres/tool-folder.ts';
import { findGeth } from '../../support/chain/geth.ts';
import { type ProgramResult, waitForResult } from '../../support/cli/fixture.ts';
import { loadTestContext } from '../../support/context.ts';
import { testInLongRun } from '../../support/seeds.ts';

const PROGRAM = join(import.meta.dirname, '../../../dist/ledgerhold.js');
/** What `npm start` needs of the checkout. */
const LINKED = ['package.json', 'dist', 'node_modules'];
const run = promisify(execFile);
const hasPostgres = () =>
  requireToolFolder(['initdb', 'postgres'], undefined, process.env).then(
    () => true,
    () => false,
  );

(existsSync(PROGRAM) ? describe : describe.skip)(`the demo${existsSync(PROGRAM) ? '' : ' (dist is not built)'}`, () => {
  let folder: string;
  /** The program as a user's npm install leaves it: without what only a checkout brings. */
  let installed: string;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    // As root, PostgreSQL runs as another user.
    await chmod(folder, 0o755);
    for (const name of LINKED) symlinkSync(join(PROGRAM, '../..', name), join(folder, name));
    installed = await mkdtemp(join(tmpdir(), 'ledgerhold-installed-'));
    install(installed);
  });
  afterAll(() => Promise.all([folder, installed].map((each) => rm(each, { recursive: true }))));

  // A folder for temporary files of its own shows what is left in it.
  const start = (args: readonly string[], program = PROGRAM) =>
    spawn(process.execPath, [program, ...args], { cwd: folder, env: { ...process.env, TMPDIR: folder } });

  const SHOWN = {
    code: 'DEMO_DONE',
    history: { days: 7 },
    backup: { verdict: 'proven' },
    verify: { status: 'proven' },
    flipped: { violations: [expect.stringContaining('participant.dump')] },
    reversed: { violations: expect.arrayContaining([expect.stringMatching(/validator-app .* ahead of participant/)]) },
    drill: { outcome: 'passed', rtoMilliseconds: expect.any(Number) },
  };
  // The same blocks on every machine: nothing in them is of chance or of the time.
  const HEAD = { number: 148, hash: '0x597fc665ef9484ff12c1567fe74838075932bfc70ddf4a7cd47b7ef9bab8419b' };
  const CHAIN = {
    first: { outcome: 'sealed', seq: 8, files: [{ start: { number: 83 }, end: { number: 98 }, transactions: 32 }] },
    stalled: {
      error: { name: 'ConsensusStalled', message: expect.stringContaining('bank-b does not answer (NodeUnavailable)') },
    },
    second: { outcome: 'sealed', seq: 9, fence: 2, head: HEAD, files: [{ start: { number: 99 }, end: HEAD }] },
    verify: { status: 'proven', chains: [{ node: 'consortium', head: HEAD }] },
    members: {
      away: { members: [{ outcome: 'whole' }, { outcome: 'suspended', fault: { name: 'ANOTHER_FOLDER' } }] },
      whole: {
        members: ['bank-a', 'bank-b', 'bank-c'].map((member) => ({ member, outcome: 'whole', totals: { files: 9 } })),
      },
      verified: { 'bank-a': 'PROVEN', 'bank-b': 'PROVEN', 'bank-c': 'PROVEN' },
    },
  };
  const RESTORE = {
    damage: 'relation "lapi_parameters" does not exist',
    plan: { set: 'validator-1/8' },
    apply: {
      set: 'validator-1/8',
      databases: [
        { component: 'validator-app', database: 'validator', keptAs: 'validator_before_validator-1-8', leftOut: [] },
        { component: 'participant', database: 'participant', keptAs: 'participant_before_validator-1-8', leftOut: [] },
      ],
    },
  };
  /** The node is back where the set was taken, which is before the damage, and goes on. */
  function showsARestore(json: ProgramResult['json']): void {
    expect(json['restore']).toMatchObject(RESTORE);
    const { offsets } = json['restore'] as { offsets: Record<'lost' | 'restored' | 'reached', string> };
    expect(Number(offsets.restored)).toBeGreaterThan(0);
    expect(Number(offsets.restored)).toBeLessThan(Number(offsets.lost));
    expect(Number(offsets.reached)).toBeGreaterThan(Number(offsets.restored));
  }
  const leftovers = async () => (await readdir(folder)).filter((name) => !['.ledgerhold', ...LINKED].includes(name));

  // A node of the chain is started with a file of the folder's, too.
  const running = async () => {
    const { stdout } = await run('ps', ['ax', '-o', 'args']);
    return stdout.split('\n').filter((line) => line.includes(folder));
  };

  const prove = () => {
    const at = '.ledgerhold/demo';
    const trust = ['--vault', `${at}/vault`, '--public-key', `${at}/public-key.pem`];
    return waitForResult(start(['verify', '--deep', '--identity', `${at}/identity.txt`, '--json', ...trust]));
  };

  async function openDemoConsole() {
    const ctx = await loadTestContext({ cwd: join(folder, '.ledgerhold/demo') });
    return openVaultConsole(ctx, { allowActions: false, offline: true });
  }

  async function expectGreenConsoleAndMetReport(schedules: Record<string, number>): Promise<void> {
    const service = await openDemoConsole();
    expect((await service.readView('overview', {})).data).toMatchObject({
      assessment: { findings: [] },
      schedules,
    });
    expect((await service.readView('report', {})).data).toMatchObject({ report: { result: 'met' } });
  }

  /** Without the config: no finding, and backups of several days. */
  async function expectGreenVault(days: number): Promise<void> {
    const vault = ['--json', '--vault', '.ledgerhold/demo/vault'];
    const key = ['--public-key', '.ledgerhold/demo/public-key.pem'];
    const { status, json } = await waitForResult(start(['status', '--check', ...vault, ...key]));
    const { findings } = json['assessment'] as Assessment;
    expect([status, findings.filter(({ severity }) => severity !== 'ok')]).toEqual([0, []]);
    const { sets } = (await waitForResult(start(['sets', ...vault]))).json as { sets: { slot: string }[] };
    expect(new Set(sets.map(({ slot }) => slot.slice(0, 10))).size).toBe(days);
  }

  async function showsTheValidator(printed: ProgramResult): Promise<void> {
    expect(printed).toMatchObject({ status: 0, json: SHOWN });
    // Nothing is left running, and nothing but what one can look at: a vault of this run and what opens it.
    expect(await running()).toEqual([]);
    expect(await leftovers()).toEqual([]);
    // A recovery ends with a new backup.
    const set = printed.json['restore'] === null ? (printed.json['backup'] as { set: string }).set : 'validator-1/9';
    expect(await prove()).toMatchObject({
      status: 0,
      json: { code: 'PROVEN_DEEP', sets: [{ set }] },
    });
  }

  const withNodes = findAnvilBinary(import.meta.url) === undefined ? test.skip : test;

  withNodes(
    '`npm start` shows backup, verification, two kinds of damage, a restore test, a chain and a restore',
    async () => {
      const args = ['start', '--silent', '--', '--json', '--verbose'];
      const printed = await waitForResult(spawn('npm', args, { cwd: folder, env: { ...process.env, TMPDIR: folder } }));
      await showsTheValidator(printed);
      expect(printed.stderr).toContain('a mock of');
      expect(printed.json['chain']).toMatchObject(CHAIN);
      expect(printed.stderr).toMatch(/ConsensusStalled: .*bank-b does not answer \(NodeUnavailable\)/);
      const restored = { outcome: 'passed', set: 'consortium/9' };
      if (findGeth('1.17.8') !== undefined) expect(printed.json['chain']).toMatchObject({ drill: restored });
      if (await hasPostgres()) showsARestore(printed.json);
      if (findGeth('1.17.8') !== undefined)
        expect((await prove()).json).toMatchObject({ chains: [{ node: 'consortium', head: HEAD }] });
      await expectGreenVault((await hasPostgres()) ? 8 : 2);
      if ((await hasPostgres()) && findGeth('1.17.8') !== undefined)
        await expectGreenConsoleAndMetReport({ 'validator-1': 86_400, consortium: 86_400 });
    },
  );

  testInLongRun('without geth, the console shows the chain, and warns that it is untested', async () => {
    const PATH = (process.env['PATH'] ?? '')
      .split(':')
      .filter((each) => !existsSync(join(each, 'geth')))
      .join(':');
    const env = { ...process.env, TMPDIR: folder, PATH, LEDGERHOLD_CACHE: folder };
    const { stderr } = await run(process.execPath, [PROGRAM, 'demo'], { cwd: folder, env });
    expect(stderr).toContain('no restore test: it needs geth');

    const service = await openDemoConsole();
    expect((await service.readView('overview', {})).data).toMatchObject({
      assessment: { findings: [{ severity: 'warn', nodes: ['consortium'] }] },
      schedules: { 'validator-1': 86_400, consortium: 86_400 },
    });
  });

  test('the demo skips the steps that need PostgreSQL or anvil if they are not installed', async () => {
    const args = [join(installed, 'dist/ledgerhold.js'), 'demo', '--pglite'];
    const { stdout, stderr } = await run(process.execPath, args, {
      cwd: folder,
      env: { ...process.env, TMPDIR: folder },
    });
    expect(stderr).toMatch(/chain +left out: it needs anvil[^]*restore +left out: it needs PostgreSQL/);
    expectOneScreen(stderr);
    expect(await leftovers()).toEqual([]);
    expect((await prove()).json).toMatchObject({ code: 'PROVEN_DEEP', sets: [{ set: 'validator-1/2' }], chains: [] });
    await expectGreenVault(2);

    const pasted = spawn('sh', ['-c', `exec ${stdout.split('\n\n').at(-1)}`], { cwd: folder });
    const [firstOutput] = await Promise.race([once(pasted.stdout, 'data'), once(pasted.stderr, 'data')]);
    pasted.kill('SIGINT');
    await once(pasted, 'close');
    expect(String(firstOutput)).toContain('The console is running');
  });

  // When the history begins, PostgreSQL and all nodes of the chain are running.
  test('the demo ends cleanly when it is interrupted', async () => {
    const child = start(['demo', '--json', '--verbose']);
    child.stderr.on('data', (text: Buffer) => {
      if (text.includes('— history')) child.kill('SIGINT');
    });
    expect(await waitForResult(child)).toMatchObject({ status: 130, json: { ok: false, code: 'INTERRUPTED' } });
    expect(await running()).toEqual([]);
    expect(await leftovers()).toEqual([]);
  });
});

/** Leaves room for npm's 4 lines, the chain's 2 further rows, and the 5 lines of the result. */
function expectOneScreen(progress: string): void {
  const lines = progress.trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(24 - 4 - 2 - 5);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
}

function install(to: string): void {
  const root = join(import.meta.dirname, '../../..');
  cpSync(join(root, 'dist'), join(to, 'dist'), { recursive: true });
  cpSync(join(root, 'package.json'), join(to, 'package.json'));
  mkdirSync(join(to, 'node_modules'));
  for (const name of readdirSync(join(root, 'node_modules'))) {
    if (name === '@foundry-rs') continue;
    symlinkSync(join(root, 'node_modules', name), join(to, 'node_modules', name));
  }
}
