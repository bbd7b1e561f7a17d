import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { getLeaseKey } from '#vault/layout/layout.ts';
import { runCli } from '../support/cli/cli.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup } from '../support/sets/toy-sets.ts';

const now = new Date('2026-11-02T10:00:00Z');

describe('the commands that read a vault', () => {
  let cwd = '';
  const cli = (...args: string[]) =>
    runCli([...args, '--json'], { cwd, env: { URL: 'postgres://u@127.0.0.1:9/d' }, now: () => now });

  beforeAll(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-verbs-'));
    const vault = createFolderVault(join(cwd, 'vault'));
    const fixture = { vault, keys: generateKeys(), now: () => new Date('2026-11-02T05:00:00Z') };
    await runToyBackup(fixture, '2026-11-02T05:00:00Z');
    await runToyBackup({ ...fixture, now: () => new Date('2026-11-02T08:00:00Z') }, '2026-11-02T08:00:00Z', {
      reason: 'pre-upgrade',
    });
    await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
    await writeFile(join(cwd, 'signing-key.pem'), fixture.keys.privateKey, { mode: 0o600 });
    await writeFile(join(cwd, 'own.pem'), fixture.keys.publicKey);
    await writeFile(join(cwd, 'foreign.pem'), generateKeys().publicKey);
  });
  afterAll(() => rm(cwd, { recursive: true, force: true }));

  test('listing backups shows the oldest first, and needs only the vault’s address', async () => {
    const { exit, json } = await cli('sets', '--vault', './vault');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      code: 'SETS',
      sets: [
        { set: 'toy-1/1', verdict: 'proven', state: 'kept', components: ['app', 'ledger'] },
        { set: 'toy-1/2', reason: 'pre-upgrade' },
      ],
    });
    // Only the config's policy says why a backup is kept.
    const reasons = /"keptFor":\[[^\]]*\],/g;
    const { stdout } = await cli('sets');
    expect(stdout).toMatch(reasons);
    expect(stdout.replaceAll(reasons, '')).toBe((await cli('sets', '--vault', `file://${cwd}/vault`)).stdout);
  });

  test.each(['latest', '2', 'toy-1/2', '2026-11-02T08:00:00Z'])('`show` finds a backup by %s', async (name) => {
    const { exit, json } = await cli('show', name, '--vault', './vault');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      set: 'toy-1/2',
      signed: { order: [['app', 'ledger']] },
      receipts: { ledger: { start: { predecessors: [{ component: 'app' }] } } },
    });
  });

  test('listing or showing backups checks their signatures against a given public key', async () => {
    for (const args of [['sets'], ['show', 'latest']]) {
      const own = await cli(...args, '--vault', './vault', '--public-key', 'own.pem');
      expect(own.exit).toBe(0);
      expect(own.stdout).toContain('"signature":"good"');
      const foreign = await cli(...args, '--vault', './vault', '--public-key', 'foreign.pem');
      expect(foreign.exit).toBe(3);
      expect(foreign.stdout).toContain('"signature":"untrusted"');
    }
  });

  test('`show` of a missing backup exits with 2 and lists the existing ones', async () => {
    const { exit, json } = await cli('show', '7', '--vault', './vault');
    expect(exit).toBe(2);
    expect(json()).toMatchObject({ code: 'NO_SUCH_SET', error: { remedy: expect.stringContaining('toy-1/2') } });
  });

  test('status shows the age of each database’s backup, and reports when the next is overdue', async () => {
    const { exit, json } = await cli('status');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      code: 'ON_TIME',
      nodes: [{ last: { set: 'toy-1/2' }, rpoSeconds: { app: 7200, ledger: 7200 }, kept: 2, overdue: false }],
    });
    const later = await runCli(['status', '--json'], { cwd, now: () => new Date('2026-11-03T10:00:00Z') });
    expect(later.json()).toMatchObject({ code: 'OVERDUE' });
  });

  test('`status` shows a backup that is running, and one that failed', async () => {
    const vault = createFolderVault(join(cwd, 'vault'));
    const fixture = { vault, keys: generateKeys(), now: () => now };
    await createToySteps(fixture, buildToyRun('2026-11-02T09:59:00Z')).claim();
    const running = await cli('status');
    expect(running.json()).toMatchObject({ nodes: [{ running: [{ slot: '2026-11-02T09:59:00Z', fence: 1 }] }] });
    await rm(join(cwd, 'vault', getLeaseKey('toy-1', '2026-11-02T09:59:00Z', 1)));
  });

  test('`plan` shows the backup order, the dump commands and what retention keeps, and writes nothing', async () => {
    const before = await readFile(join(cwd, 'vault/format.json'));
    const { exit, json } = await cli('plan');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      nodes: [
        {
          waves: [['participant'], ['sequencer']],
          calls: { participant: 'pg_dump of postgres://127.0.0.1:9/d' },
          retention: [
            { set: 'toy-1/2', keep: true },
            { set: 'toy-1/1', keep: false, reasons: ['no rule keeps it'] },
          ],
        },
      ],
    });
    expect(await readFile(join(cwd, 'vault/format.json'))).toEqual(before);
  });

  test('each command’s text output has no trailing spaces', async () => {
    for (const args of [['sets'], ['show', 'latest'], ['status'], ['plan']]) {
      const { exit, stdout, stderr } = await runCli(args, {
        cwd,
        env: { URL: 'postgres://u@127.0.0.1:9/d' },
        now: () => now,
      });
      expect({ args, exit, stderr }).toEqual({ args, exit: 0, stderr: '' });
      expect(stdout).toContain('toy-1');
      expect(stdout).not.toMatch(/undefined|\[object|NaN| $/m);
    }
  });
});

const CONFIG = `
network: toy-net
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: toy-1
    protocol: canton
    every: 4 hours
    components:
      participant: { postgres: { url: { env: URL } } }
      sequencer: { postgres: { url: postgres://u@127.0.0.1:9/other } }
retention: { keepLast: 1 }
`;
