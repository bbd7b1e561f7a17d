import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { DEMO_FILES } from '#cli/demo/setup.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { placeUserHold } from '#vault/sets/user-holds.ts';
import { buildPreviousRelease, hasPreviousRelease } from '../support/previous-release.ts';
import { createBftSite } from '../support/sets/bft-site.ts';
import { generateKeys, runToyBackup } from '../support/sets/toy-sets.ts';

const ROOT = join(import.meta.dirname, '../..');

// Members and second accounts upgrade late, so the previous release must read what today's code writes.
(hasPreviousRelease ? describe : describe.skip)('the previous release, built from the git history', () => {
  let cwd: string;
  let previous: string;
  const run = (program: string, ...args: string[]) => {
    const argv = [join(program, 'dist/ledgerhold.js'), ...args, '--json'];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd, encoding: 'utf8', maxBuffer: 1e8 });
    expect({ args, status, output: status === 0 ? '' : stdout + stderr }).toEqual({ args, status: 0, output: '' });
    return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as { sets: { set: string; state: string }[] };
  };

  beforeAll(() => {
    cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-previous-'));
    previous = buildPreviousRelease(cwd);
  });
  afterAll(() => rmSync(cwd, { recursive: true, force: true }));

  test('verifies, lists, shows and prunes the demo’s vault, with a hold and a release', () => {
    run(ROOT, 'demo');
    const config = ['--config', DEMO_FILES.config];
    run(ROOT, 'prune', ...config);
    const folders = readdirSync(join(cwd, DEMO_FILES.vault, 'evidence'));
    expect(folders).toContainEqual(expect.stringMatching(/\.retention$/));
    const kept = run(ROOT, 'list', '--kept', ...config).sets.map(({ set }) => set);
    for (const set of kept.slice(-2)) run(ROOT, 'hold', set, '--reason', 'audit', ...config);
    run(ROOT, 'hold', '--release', kept.at(-1) ?? '', ...config);
    const vault = ['--vault', DEMO_FILES.vault, '--public-key', DEMO_FILES.publicKey];
    expect(run(previous, 'verify', '--all', ...vault)).toMatchObject({ status: 'proven' });
    expect(run(previous, 'list', '--kept', ...vault).sets.map(({ set }) => set)).toEqual(kept);
    for (const set of kept) run(previous, 'show', set, ...vault);

    const file = join(cwd, DEMO_FILES.config);
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^retention:.*/m, 'retention: { keepLast: 1 }'));
    run(previous, 'prune', ...config);
    const left = run(ROOT, 'list', '--kept', ...vault).sets.map(({ set }) => set);
    expect(left.length).toBeLessThan(kept.length);
    expect(left).toContain(kept.at(-2));
    for (const program of [previous, ROOT])
      expect(run(program, 'verify', '--all', ...vault)).toMatchObject({ status: 'proven' });
  });

  test('verifies and restores the paired dumps of an orderer and its sequencer', async () => {
    await using site = await createBftSite();
    await using node = await site.start();
    await node.order(5);
    expect(await node.whileOrdering(site.run(['backup']))).toMatchObject({ exit: 0 });

    const program = join(previous, 'dist/ledgerhold.js');
    for (const command of ['verify --deep', 'restore test'])
      expect(
        spawnSync(process.execPath, [program, ...command.split(' ')], { cwd: site.cwd, env: site.env }),
      ).toMatchObject({ status: 0 });
  });

  test('keeps a backup on hold in the second account', async () => {
    const folder = join(cwd, 'second');
    const vault = createFolderVault(folder);
    const keys = generateKeys();
    const ports = { vault, signer: keys.signer, clock: { now: () => new Date() } };
    for (const slot of ['one', 'two', 'three']) await runToyBackup({ vault, keys }, slot);
    for (const seq of [1, 2]) {
      const manifest = (await readManifest(vault, 'toy-1', seq))!;
      if (seq === 1) await placeUserHold(ports, manifest.value, { reason: 'audit', by: 'ann' });
      // A second vault gets the tombstone, and keeps the files.
      const janitor = { remove: async () => false, sweepUnfinished: async () => 0 };
      const stored = { id: `toy-1/${seq}`, manifest, tombstone: undefined };
      await expireSet({ stored, snapshots: new Map() }, ['a test'], { ...ports, janitor });
    }
    const script = `
      import { run } from './lambdas/prune-copies/run.ts';
      import { createFolderVault } from './src/local/folder/folder-vault.ts';
      await run({}, {
        network: 'toy-net',
        vault: createFolderVault(${JSON.stringify(folder)}),
        janitor: { remove: async () => true },
        copies: { list: async () => [] },
        policy: { keep: { keepLast: 1 }, timeZone: 'UTC' },
        fetchChosenAt: async () => new Date(0),
        clock: { now: () => new Date(Date.now() + 86_400_000) },
        journal: { note: (event, { backup }) => console.log(event, backup) },
      });`;
    const output = execFileSync(process.execPath, ['--input-type=module', '-e', script], { cwd: previous });
    expect(output.toString()).toBe('expired toy-1/2\n');
  });
});
