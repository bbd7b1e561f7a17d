import { chmod, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { Run } from '#core/sets/run.ts';
import { writeSecretFile } from '#features/restore/shared/secret-files.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { buildReading, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';

const SLOTS = ['2026-11-01T00:00:00Z', '2026-11-01T04:00:00Z', '2026-11-01T08:00:00Z'];
const components = ['app', 'participant'].map((name) => ({ component: name, role: name }));
const readings = {
  app: buildReading('app', 'ingested-offset', 5),
  participant: buildReading('participant', 'ledger-end', 7),
  // What the toys are called in their own protocol.
  ledger: buildReading('participant', 'ledger-end', 7),
};

describe('the backup that a restore chooses', () => {
  let cwd = '';
  const clean = new Map<string, Buffer>();
  const cli = (args: string[], now = '2026-11-02T00:00:00Z') =>
    runCli(['restore', ...args, '--vault', './vault', '--public-key', 'own.pem', '--config', 'none.yaml', '--json'], {
      cwd,
      now: () => new Date(now),
    });
  let plans = 0;
  const plan = (...args: string[]) => cli(['plan', '--out', `plan-${++plans}.json`, ...args]);
  const inVault = (name: string) => join(cwd, 'vault', name);
  const damage = async (name: string, at = 40) => {
    const bytes = Buffer.from(await readFile(inVault(name)));
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    await chmod(inVault(name), 0o600);
    await writeFile(inVault(name), bytes);
  };

  beforeAll(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-restore-'));
    const keys = generateKeys();
    await writeFile(join(cwd, 'own.pem'), keys.publicKey);
    const run = Run.shape.components.parse(components);
    for (const slot of SLOTS) {
      let minutes = 0;
      // A minute for each glance at the clock: a set's captures start well before it is sealed.
      const now = () => new Date(Date.parse(slot) + 60_000 * minutes++);
      const fixture = { vault: createFolderVault(join(cwd, 'vault')), keys, protocol: canton, now };
      await runToyBackup(fixture, slot, { protocol: 'canton', components: run }, readings);
    }
    const entries = await readdir(join(cwd, 'vault'), { recursive: true, withFileTypes: true });
    for (const entry of entries.filter((each) => each.isFile())) {
      const path = join(entry.parentPath, entry.name);
      clean.set(path, await readFile(path));
    }
  });
  beforeEach(async () => {
    for (const [path, bytes] of clean) await writeFile(path, bytes);
  });
  afterAll(() => rm(cwd, { recursive: true, force: true }));

  test('`restore plan` picks the newest backup, and leaves checking its files to `restore apply`', async () => {
    const { exit, json } = await plan();
    expect({ exit, ...json() }).toMatchObject({
      exit: 0,
      code: 'PLANNED',
      set: 'toy-1/3',
      passedOver: [],
      bytes: 'not read; apply proves them while it restores',
    });
  });

  test.each([0, 40, 700])(
    'a restore skips the newest backup if byte %i of its manifest is corrupted, and says why',
    async (at) => {
      await damage('sets/toy-1/manifests/00000003.json', at);
      const { exit, json } = await plan();
      expect({ exit, ...json() }).toMatchObject({
        exit: 0,
        set: 'toy-1/2',
        passedOver: [{ id: 'toy-1/3', why: [expect.stringMatching(/^damaged: .*00000003/)] }],
      });
      expect(JSON.stringify(json())).not.toMatch(/NaN|forks/);
    },
  );

  test('a damaged backup that is chosen by name is refused', async () => {
    await damage('sets/toy-1/manifests/00000003.json');
    expect((await plan('--set', '3')).json()).toMatchObject({ ok: false });
  });

  test('a restore falls back to the previous backup if a file in the newest is damaged', async () => {
    await damage(`sets/toy-1/runs/${SLOTS[2]}/1/app.bin`, 3);
    expect((await plan()).json()).toMatchObject({ set: 'toy-1/3' });
    expect((await plan('--full')).json()).toMatchObject({
      set: 'toy-1/2',
      bytes: 'proved',
      passedOver: [{ id: 'toy-1/3', why: [expect.stringMatching(/^damaged: the bytes of .*app.bin/)] }],
    });
    expect((await plan('--full', '--set', '3')).json()).toMatchObject({ code: 'NO_SAFE_SET' });
  });

  test('a restore skips a backup that is missing a file, and names that file', async () => {
    await rm(inVault(`sets/toy-1/runs/${SLOTS[2]}/1/app.bin`));
    expect((await plan()).json()['passedOver']).toEqual([
      { id: 'toy-1/3', why: [expect.stringMatching(/^the vault does not have .*app.bin$/)] },
    ]);
  });

  test('a backup’s age counts from its first dump, not from its end', async () => {
    // 30 days after the seal of the newest, and a little more after its first capture.
    const sealed = JSON.parse(await readFile(inVault('sets/toy-1/manifests/00000003.json'), 'utf8')) as {
      sealedAt: string;
    };
    const now = new Date(Date.parse(sealed.sealedAt) + 30 * 86_400_000).toISOString();
    const { exit, json } = await cli(['plan', '--out', 'late.json'], now);
    expect({ exit, ...json() }).toMatchObject({ exit: 5, code: 'NO_SAFE_SET' });
    expect(await cli(['plan', '--out', 'late.json', '--set', '3', '--accept', 'old'], now)).toMatchObject({ exit: 0 });
  });

  test('a single-file restore falls back to the previous backup if the newest is damaged', async () => {
    await damage('sets/toy-1/manifests/00000003.json');
    const { exit, json, stderr } = await cli(['--only', 'app', '--to', 'app.bin']);
    expect({ exit, ...json() }).toMatchObject({ exit: 0, set: 'toy-1/2' });
    expect(stderr).toContain('toy-1/3 is skipped: damaged: ');
    expect(await readFile(join(cwd, 'app.bin'), 'utf8')).toBe(`state of app at ${SLOTS[1]}`);
  });

  test('no backup is chosen if all are damaged or none exists', async () => {
    for (const seq of [1, 2, 3]) await damage(`sets/toy-1/manifests/0000000${seq}.json`);
    expect((await plan()).json()).toMatchObject({ code: 'NO_SAFE_SET' });
    expect((await cli(['--only', 'app', '--to', 'none'])).json()).toMatchObject({ code: 'NO_SAFE_SET' });
    expect((await plan('--node', 'toy-2')).json()).toMatchObject({ code: 'NO_SUCH_SET' });
  });
});

describe('a vault that holds other nodes too', () => {
  test('restore defaults to the config’s only node if none is named', async () => {
    const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-restore-'));
    const keys = generateKeys();
    const run = Run.shape.components.parse(components);
    const fixture = {
      vault: createFolderVault(join(cwd, 'vault')),
      keys,
      protocol: canton,
      now: () => new Date(SLOTS[0] ?? ''),
    };
    for (const node of ['toy-1', 'toy-2']) {
      await runToyBackup(
        fixture,
        SLOTS[0] ?? '',
        { protocol: 'canton', components: run, node: NodeName.parse(node) },
        readings,
      );
    }
    await writeFile(join(cwd, 'key.pem'), keys.privateKey, { mode: 0o600 });
    await writeFile(
      join(cwd, 'own.yaml'),
      `network: toy-net
vault: { folder: ./vault }
signing: { keyFile: key.pem }
encryption: none
nodes:
  - { name: toy-2, protocol: canton, components: { participant: { rds: one } } }
`,
    );
    const setOf = async (...args: string[]) => {
      const { json } = await runCli([...args, '--config', 'own.yaml', '--json'], {
        cwd,
        now: () => new Date(SLOTS[1] ?? ''),
      });
      return json()['set'] ?? json();
    };
    expect(await setOf('restore', 'plan', '--to', '2100-01-01')).toBe('toy-2/1');
    expect(await setOf('restore', '--only', 'app', '--to', 'app')).toBe('toy-2/1');
    expect(await setOf('show', 'latest')).toBe('toy-2/1');
    expect(await setOf('show', 'latest', '--node', 'toy-1')).toBe('toy-1/1');
    expect(await setOf('restore', '--only', 'app', '--to', 'others', '--set', 'toy-1/1')).toBe('toy-1/1');
    for (const words of [
      ['restore', 'plan', '--set'],
      ['restore', '--only', 'app', '--to', 'other', '--set'],
      ['restore', 'users', '--set'],
      ['drill', '--set'],
      ['splice', 'recover', '--set'],
      ['show'],
    ]) {
      const mixed = await setOf(...words, 'toy-1/1', '--node', 'toy-2');
      const message = 'toy-1/1 is a backup of toy-1, not of toy-2';
      expect({ words, mixed }).toMatchObject({ words, mixed: { code: 'USAGE_ERROR', error: { message } } });
    }
    await rm(cwd, { recursive: true });
  });
});

describe('a file of secrets', () => {
  let folder = '';
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-secret-'));
  });
  const { signal } = new AbortController();
  const path = () => join(folder, 'secret');
  async function* pieces(between: () => Promise<void> = async () => {}) {
    yield Buffer.from('half ');
    await between();
    yield Buffer.from('whole');
  }

  test('an extracted secret file gets its final name only when complete, and only its owner can read it', async () => {
    const look = async () => {
      const [only, ...others] = await readdir(folder);
      expect([only, others]).toEqual([expect.stringMatching(/^secret\.unfinished-/), []]);
      expect((await stat(join(folder, only ?? ''))).mode & 0o777).toBe(0o600);
    };
    await writeSecretFile(path(), pieces(look), signal);
    expect(await readdir(folder)).toEqual(['secret']);
    expect(await readFile(path(), 'utf8')).toBe('half whole');
    expect((await stat(path())).mode & 0o777).toBe(0o600);
    await rm(folder, { recursive: true });
  });

  test('extracting a secret file leaves nothing behind on failure or abort', async () => {
    const failing = pieces(() => Promise.reject(new RangeError('damaged')));
    await expect(writeSecretFile(path(), failing, signal)).rejects.toThrow('damaged');
    await expect(writeSecretFile(path(), pieces(), AbortSignal.abort(new Error('enough')))).rejects.toThrow('enough');
    expect(await readdir(folder)).toEqual([]);
    await rm(folder, { recursive: true });
  });

  test('an extracted secret file never replaces another file, even one that was created meanwhile', async () => {
    const meanwhile = pieces(() => writeFile(path(), 'another'));
    await expect(writeSecretFile(path(), meanwhile, signal)).rejects.toMatchObject({ name: 'FileExists' });
    await expect(writeSecretFile(path(), pieces(), signal)).rejects.toMatchObject({ name: 'FileExists' });
    expect(await readFile(path(), 'utf8')).toBe('another');
    expect(await readdir(folder)).toEqual(['secret']);
    await rm(folder, { recursive: true });
  });
});
