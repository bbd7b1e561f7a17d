import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { withServiceStopped } from '#features/backup/capture/halts.ts';
import { createHaltPorts, findErrorIfNodeHalted } from '#features/backup/halted-nodes.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createStateStore, probeStateFolder } from '#features/shared/state.ts';
import { findStateFolders } from '#local/state/state-folder.ts';

const CONFIG = `network: lab
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes: [{ name: bank, protocol: canton, components: { app: { role: app, postgres: { url: 'postgres://a@127.0.0.1:1/a' } } } }]
`;

let root = '';
const at = (path: string) => join(root, path);
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  await mkdir(at('etc'));
  for (const file of ['etc/one.yaml', 'etc/two.yaml', 'one.yaml']) await writeFile(at(file), CONFIG);
});
afterEach(() => rm(root, { recursive: true }));

const load = (file = 'etc/one.yaml', state = 'state') =>
  loadConfig(file, { cwd: root, env: { STATE_DIRECTORY: at(state) } });

test.each([
  [{ STATE_DIRECTORY: 'given', XDG_STATE_HOME: 'xdg' }, /\/given\/lab-\w{12}$/],
  [{ XDG_STATE_HOME: 'xdg', HOME: 'home' }, /\/xdg\/ledgerhold\/lab-\w{12}$/],
  [{ HOME: 'home' }, /\/home\/\.local\/state\/ledgerhold\/lab-\w{12}$/],
  [{ HOME: 'one.yaml' }, /\/etc\/\.ledgerhold$/],
  [{}, /\/etc\/\.ledgerhold$/],
])('the folder for Ledgerhold’s local state is chosen from the environment variables %j', (variables, expected) => {
  const env = Object.fromEntries(Object.entries(variables).map(([name, path]) => [name, at(path)]));
  expect(findStateFolders(at('etc'), 'lab', env).current).toMatch(expected);
});

test('CLI commands share the systemd service’s state folder for the same config', async () => {
  const { current } = findStateFolders(at('etc'), 'lab', { STATE_DIRECTORY: at('service') });
  await mkdir(current, { recursive: true });
  expect(findStateFolders(at('etc'), 'lab', { HOME: at('home') }, at('service')).current).toBe(current);
  expect(findStateFolders(root, 'lab', { HOME: at('home') }, at('service')).current).toContain(at('home'));
});

test('two configs get separate folders for local state, and nothing is written next to the config files', async () => {
  await createStateStore(await load(), 'x.json').write(1);
  const read = async (file: string) => createStateStore(await load(file), 'x.json').read();
  expect(await Promise.all(['etc/one.yaml', 'etc/two.yaml', 'one.yaml'].map(read))).toEqual([1, undefined, undefined]);
  expect(existsSync(at('etc/.ledgerhold'))).toBe(false);
});

test('a local state file in an older release’s folder is read, but is ignored once the state is cleared', async () => {
  await mkdir(at('etc/.ledgerhold'));
  await writeFile(at('etc/.ledgerhold/x.json'), '1');
  const store = createStateStore(await load(), 'x.json');
  expect(await store.read()).toBe(1);
  await store.write(undefined);
  await writeFile(at('etc/.ledgerhold/x.json'), '1');
  expect(await store.read()).toBeUndefined();
});

async function stopBank(ctx: Awaited<ReturnType<typeof load>>, calls: string[], work = async () => {}) {
  const service = { stop: async () => void calls.push('stop'), start: async () => void calls.push('start') };
  const target = { node: NodeName.parse('bank'), component: 'writers' };
  await withServiceStopped(target, service, createHaltPorts(ctx, { now: () => new Date() }), AbortSignal.any([]), work);
}

test('a backup refuses to stop a node that another backup has already stopped', async () => {
  const calls: string[] = [];
  await stopBank(await loadConfig('etc/one.yaml', { cwd: root, env: {} }), calls, async () => {
    expect(await findErrorIfNodeHalted(await load(), 'bank')).toMatchObject({ name: 'HaltedElsewhere' });
    await expect(stopBank(await load(), calls)).rejects.toMatchObject({ name: 'HaltedElsewhere' });
  });
  expect(calls).toEqual(['stop', 'start']);
});

test('a backup stops no node if the local state folder cannot be written', async () => {
  const ctx = await load('etc/one.yaml', 'one.yaml');
  const error = { name: 'StateFolderUnwritable', remedy: expect.stringContaining('STATE_DIRECTORY') };
  const calls: string[] = [];
  expect(await probeStateFolder(ctx)).toMatchObject(error);
  await expect(stopBank(ctx, calls)).rejects.toMatchObject(error);
  expect(calls).toEqual([]);
});
