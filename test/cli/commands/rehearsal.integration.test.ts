import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { askForNewPage, describeLiveSchedulers } from '#features/restore/run/new-machine.ts';
import type { RunResult } from '#features/restore/run/run.ts';
import { assertNewestSignerKnown } from '#features/restore/shared/unknown-signer.ts';
import { formatRecoveryPage } from '#features/shared/advice/recovery-page.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { generateKeys, type Keys, runToyBackup } from '../../support/sets/toy-sets.ts';

const FIRST = '2026-11-01T00:00:00Z';
const SECOND = '2026-11-02T00:00:00Z';

let root = '';
let keys: Keys;
const at = (...names: string[]) => join(root, ...names);
const load = (folder: string, now = SECOND) =>
  loadTestContext({ cwd: at(folder), clock: { now: () => new Date(now) } });
const seal = (signing: Keys, slot: string) =>
  runToyBackup({ vault: createFolderVault(at('vault')), keys: signing, now: () => new Date(slot) }, slot);
const listVault = () => readdir(at('vault'), { recursive: true });
const onSpare = (args: string[], ask?: () => Promise<string>) =>
  runCli(args, {
    cwd: at('spare'),
    env: { XDG_STATE_HOME: at('state') },
    now: () => new Date(SECOND),
    ...(ask && { ask }),
  });
const init = async (more: string[] = [], ask?: () => Promise<string>) =>
  onSpare(['init', '--vault', at('vault'), '--public-key', await keys.signer.fingerprint(), ...more], ask);

async function storeConfig(node: string, now: string, port = 1) {
  const components = `{ participant: { postgres: { url: 'postgres://u@127.0.0.1:${port}/d' } } }`;
  const config = `network: toy-net
vault: { folder: ../vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: ${node}, protocol: canton, every: 4 hours, components: ${components} }]
`;
  await writeFile(at('production/ledgerhold.yaml'), config);
  await storeConfigOrWarn(await load('production', now));
}

async function readSpareKeys(): Promise<Keys> {
  const signer = await createKeyFileSigner(at('spare/signing-key.pem'));
  return { signer, publicKey: await signer.publicKeyPem(), privateKey: '' };
}

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'ledgerhold-rehearsal-'));
  await Promise.all(['production', 'spare'].map((each) => mkdir(at(each))));
  keys = generateKeys();
  await writeFile(at('production/signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await seal(keys, FIRST);
  await storeConfig('toy-1', FIRST);
});
afterEach(() => rm(root, { recursive: true, force: true }));

describe('a rehearsal', () => {
  test('follows the recovery page, makes no key, and leaves the vault as it was', async () => {
    const before = await listVault();
    const page = await formatRecoveryPage(await load('production'));
    const [fetch = [], restore = []] = (page.match(/(?<=^ {5}ledgerhold ).*/gm) ?? []).map((line) => line.split(' '));
    expect((await onSpare([...fetch, '--json'])).json()).toMatchObject({ isRehearsal: true, keys: [] });
    expect((await onSpare([...restore, '--json'])).json()).toMatchObject({ unrecorded: 'this is a rehearsal' });
    expect((await onSpare(['list', '--json'])).exit).toBe(0);
    expect(await readdir(at('spare'))).not.toContain('signing-key.pem');
    expect(await listVault()).toEqual(before);
  });

  test('refuses the commands that change a node or a vault', async () => {
    await init(['--rehearsal']);
    const commands = [
      'restore run --fenced',
      'restore run --abandon',
      'console --allow-actions --vault ../vault',
      'restore resume',
      'backup',
      'serve --once',
      'prune',
      'keys rotate',
      'report --store',
    ];
    const codes: Record<string, unknown> = {};
    for (const each of commands) codes[each] = (await onSpare([...each.split(' '), '--json'])).json()['code'];
    expect(codes).toEqual(Object.fromEntries(commands.map((each) => [each, 'REHEARSAL_ONLY'])));
    expect((await onSpare(['restore', 'run', '--dry-run', '--json'])).json()['code']).not.toBe('REHEARSAL_ONLY');
  });

  test.each([
    ['no', true],
    ['yes', undefined],
  ])('is what the answer %s to the question on a terminal decides', async (answer, expected) => {
    await init([], async () => answer);
    expect((await load('spare')).config.rehearsal).toBe(expected);
  });

  test('is not guessed from an empty answer', async () => {
    expect((await init([], async () => '')).exit).toBe(2);
    expect(await readdir(at('spare'))).toEqual([]);
  });
});

describe('a new machine', () => {
  beforeEach(() => init());

  test('records a restore test only after its key has signed a backup', async () => {
    const before = await listVault();
    const runTest = async () => (await onSpare(['restore', 'test', '--json'])).json();
    expect(await runTest()).toMatchObject({ record: null, unrecorded: expect.stringMatching(/has not recovered/) });
    expect(await listVault()).toEqual(before);
    await seal(await readSpareKeys(), SECOND);
    expect(await runTest()).toMatchObject({ record: 'drills/toy-1/00000001.json' });
  });

  test('warns of another machine whose backups are not overdue', async () => {
    const describeAt = async (folder: string, now: string) =>
      describeLiveSchedulers(await load(folder, now), ['toy-1']);
    expect(await describeAt('spare', '2026-11-01T03:00:00Z')).toEqual([expect.stringMatching(/toy-1 3 h ago/)]);
    expect(await describeAt('spare', SECOND)).toEqual([]);
    expect(await describeAt('production', '2026-11-01T03:00:00Z')).toEqual([]);
  });

  test('says that it has not looked for another machine if its own key is unusable', async () => {
    await writeFile(at('spare/signing-key.pem'), 'no key');
    const events: unknown[] = [];
    await describeLiveSchedulers({ ...(await load('spare')), report: (event) => void events.push(event) }, ['toy-1']);
    expect(events).toMatchObject([{ message: expect.stringMatching(/^not checked: whether another machine/) }]);
  });

  test('asks after a recovery to write the page again before it is stored, because the config may have changed', async () => {
    await seal(await readSpareKeys(), SECOND);
    const recovery = { nodes: ['toy-1'], after: [] };
    const result = {
      status: 'RECOVERED',
      recovery,
      record: { startedAt: '2026-11-01T12:00:00Z' },
    } as unknown as RunResult;
    const listAfter = async (folder: string) => (await askForNewPage(await load(folder), result)).recovery.after;
    const [advice, ...others] = await listAfter('spare');
    expect(advice).toContain(
      `Run \`ledgerhold init --page\`, and store ${at('spare/ledgerhold-recovery.txt')} offline`,
    );
    expect(others).toEqual([]);
    expect(await listAfter('production')).toEqual([]);
  });

  test('restores no older backup than one under an unknown key, until the key is given or the older one chosen', async () => {
    const second = generateKeys();
    const fingerprint = await second.signer.fingerprint();
    await seal(second, SECOND);
    for (const command of ['run', 'plan'])
      expect((await onSpare(['restore', command, '--json'])).json()['error']).toMatchObject({
        name: 'NewerSignerUnknown',
        message: expect.stringContaining(fingerprint),
        remedy: expect.stringMatching(/--set toy-1\/1$/),
      });
    const ctx = await load('spare');
    await expect(assertNewestSignerKnown(ctx, { lost: ['toy-1'] })).rejects.toMatchObject({
      remedy: expect.stringMatching(/--older$/),
    });
    for (const choice of [{ set: 'latest' }, { at: 'latest' }, { to: '2026-11-03' }])
      await expect(assertNewestSignerKnown(ctx, choice)).rejects.toMatchObject({ name: 'NewerSignerUnknown' });
    for (const choice of [{ set: '1' }, { older: true }, { to: '2026-11-01T12:00' }])
      await expect(assertNewestSignerKnown(ctx, choice)).resolves.toBeUndefined();
    const file = at('spare/ledgerhold.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replace(await keys.signer.fingerprint(), fingerprint));
    await expect(assertNewestSignerKnown(await load('spare'), {})).resolves.toBeUndefined();
  });
});

describe('after a node got another name', () => {
  test('the recovery page fetches the newer config', async () => {
    await storeConfig('renamed', SECOND);
    expect((await init(['--json'])).json()).toMatchObject({ nodes: ['renamed'] });
  });

  test.each<[string, () => Promise<unknown>]>([
    ['has another address', () => storeConfig('other', SECOND, 2)],
    ['is still backed up', () => storeConfig('other', FIRST).then(() => seal(keys, SECOND))],
  ])('a node that %s counts as another config', async (_, prepare) => {
    await prepare();
    expect((await init()).stderr).toContain('several configs');
  });
});
