import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { importFile } from '#ledgers/ethereum/restore/client.ts';
import { askClient } from '#ledgers/ethereum/restore/compatible-client.ts';
import { readComposeModel, readServiceMounts } from '#ledgers/ethereum/restore/compose-service.ts';
import { askContainerUser } from '#ledgers/ethereum/restore/container.ts';
import { findMountProblem } from '#ledgers/ethereum/restore/mounted-datadir.ts';
import { listNodeMounts } from '#ledgers/ethereum/restore/node-mounts.ts';
import { listUnsavedFiles } from '#ledgers/ethereum/restore/unsaved-files.ts';
import type { Mounts } from '#protocols/ethereum/restore/mounts.ts';

let dir: string;
const getEnvironment = () => ({ PATH: `${dir}:/usr/bin:/bin` });
const installDocker = (script: string) => writeFileSync(join(dir, 'docker'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'lh-container-'))));
afterEach(() => rmSync(dir, { recursive: true }));

const container = { image: 'geth:1' };

/** Docker with a project, an image that has this entrypoint, and the volume p_made. */
const installProject = (model: object, Entrypoint: readonly string[]) =>
  installDocker(`case "$*" in
    compose*) echo '${JSON.stringify(model)}';;
    image*) echo '${JSON.stringify([{ Config: { Entrypoint, WorkingDir: '/node' } }])}';;
    *p_made) echo '[{"Mountpoint":"/srv/data"}]';;
    *p_all) echo '[{"Mountpoint":"/srv"}]';;
    *) echo 'no such volume' >&2; exit 1;;
  esac`);

test('the image of a service that Compose builds is not pulled', async () => {
  installDocker(`echo 'No such image' >&2; exit 1`);
  const built = { binary: 'geth', container: { image: 'net-validator', service: 'validator' } };

  await expect(askClient('geth', built, getEnvironment())).rejects.toMatchObject({
    remedy: expect.stringMatching(/^Run `docker compose build validator`/),
  });
});

test.each([
  [['BESU_USER_NAME=besu'], 1000],
  [[], 0],
])('the client of an image that starts as root with %j runs as user %i', async (Env, uid) => {
  installDocker(`case "$*" in
    image*) echo '${JSON.stringify([{ Config: { Env } }])}';;
    *--user=besu*) echo 'uid=1000(besu) gid=1000(besu)';;
    *) echo 'uid=0(root) gid=0(root)';;
  esac`);

  expect(await askContainerUser({ image: 'besu:1' }, getEnvironment())).toMatchObject({ uid });
});

test.each([
  ['No such image: geth:1', { name: 'ClientMissing', remedy: 'Run `docker pull geth:1`.' }],
  ['Cannot connect to the Docker daemon', { name: 'ClientFailed', message: expect.stringContaining('Cannot connect') }],
])('Docker’s "%s" is passed on', async (text, error) => {
  installDocker(`echo '${text}' >&2; exit 1`);

  await expect(askClient('geth', { binary: 'geth', container }, getEnvironment())).rejects.toMatchObject(error);
});

test.each([
  [1, 'ImportRefused'],
  [125, 'ClientFailed'],
  [137, 'ClientFailed'],
])('an import whose container ends with %i fails with %s', async (status, name) => {
  installDocker(`exit ${status}`);
  const places = { binary: 'geth', container, datadir: dir, genesis: 'none', args: [] };
  const chain = { client: 'geth', places, work: dir, environment: getEnvironment() } as const;

  await expect(importFile(chain, { file: 'a', first: 0, last: 1, onBlock: () => {} })).rejects.toMatchObject({ name });
});

const bind = (source: string, target: string) => ({ type: 'bind', source, target });
const volume = (source: string) => ({ type: 'volume', source, target: '/data' });
const DATA = ['--data-path=/data'];

test.each<[string | undefined, string[], object[]]>([
  [undefined, DATA, [bind('/srv/data', '/data/')]],
  [undefined, ['--data-path=/srv2/data'], [bind('/srv', '/srv2')]],
  [undefined, DATA, [volume('made')]],
  [undefined, ['--data-path=data'], [bind('/srv', '/node')]],
  [undefined, DATA, [{ ...volume('all'), volume: { subpath: 'data' } }]],
  [undefined, ['/start.sh', '--data-path=/elsewhere'], [bind('/srv/data', '/data')]],
  ['does not mount /srv/data', ['/start.sh'], [bind('/srv/old', '/data')]],
  [undefined, ['--config-file=/in-the-image.toml'], [bind('/srv/data', '/anywhere')]],
  ['does not mount /srv/data', ['--config-file=/in-the-image.toml'], []],
  ['where /srv/data is not mounted', DATA, [bind('/srv/data', '/elsewhere')]],
  ['which is /srv/old on this machine', DATA, [bind('/srv/old', '/data')]],
  ['without DATABASE_METADATA.json', ['/start.sh'], [bind('/srv/data/database', '/data/database')]],
  [
    undefined,
    ['/start.sh'],
    ['database', 'DATABASE_METADATA.json'].map((name) => bind(`/srv/data/${name}`, `/data/${name}`)),
  ],
  ['on the volume lost', DATA, [volume('lost')]],
  ['another volume for database', DATA, [bind('/srv/data', '/data'), { type: 'tmpfs', target: '/data/database' }]],
])('the problem is %s for a service with %j and %j', async (text, command, volumes) => {
  const model = {
    name: 'p',
    services: { node: { [command[0] === '/start.sh' ? 'entrypoint' : 'command']: command, volumes } },
    volumes: { made: { name: 'p_made' }, lost: { name: 'p_lost' }, all: { name: 'p_all' } },
  };
  installProject(model, ['besu-entry.sh']);
  const ctx = { childEnv: getEnvironment(), signal: AbortSignal.any([]) };
  const project = { dir, start: 'docker compose up', stop: '', postgresService: '' };

  const problem = await findMountProblem(ctx, { client: 'besu', project, service: 'node', datadir: '/srv/data' });

  expect(problem?.text).toEqual(text && expect.stringContaining(text));
});

test.each([
  [[], expect.stringContaining('Add --datadir.ancient=/data/geth/chaindata/ancient')],
  [['--datadir.ancient=/data/geth/chaindata/ancient'], undefined],
])('a volume over geth’s old blocks is refused unless an option names it: %j', async (options, remedy) => {
  const volumes = [bind('/srv/data', '/data'), bind('/srv/slow', '/data/geth/chaindata/ancient')];
  const node = { command: ['--datadir=/data', ...options], volumes };
  installProject({ name: 'p', services: { node } }, ['geth']);
  const ctx = { childEnv: getEnvironment(), signal: AbortSignal.any([]) };
  const project = { dir, start: 'docker compose up', stop: '', postgresService: '' };

  const problem = await findMountProblem(ctx, { client: 'geth', project, service: 'node', datadir: '/srv/data' });

  expect(problem?.remedy).toEqual(remedy);
});

test.each([
  [{ '/data': '/srv/data' }, '/srv/data/keystore'],
  [{ '/all': '/srv' }, '/srv/data/keystore'],
  [{ '/data': '/srv/data', '/data/keystore': '/srv/accounts' }, '/srv/accounts'],
])('with the mounts %j, the keystore of an unlocked account is %s', (mounts, keystore) => {
  const places = { args: ['--unlock=0x01'], datadir: '/srv/data', container: { ...container, mounts } };
  const setup = { client: 'geth', places, environment: {}, configText: undefined, isKeyKeptElsewhere: false } as const;

  expect(listUnsavedFiles({ ...setup, isBackedUp: () => false })).toEqual([keystore]);
});

test('a read-only folder is mounted entry by entry only if it lacks a mount point', () => {
  for (const folder of ['data/geth/chaindata', 'data/keystore', 'accounts'])
    mkdirSync(join(dir, folder), { recursive: true });
  writeFileSync(join(dir, 'key'), '');
  const complete = { '/data': join(dir, 'data'), '/data/keystore': join(dir, 'accounts') };
  const lacking = { ...complete, '/data/geth/nodekey': join(dir, 'key') };
  const listSources = (mounts: Mounts, isWritable: boolean) =>
    Object.fromEntries(listNodeMounts(mounts, isWritable).map(({ target, source }) => [target, source]));

  expect(listSources(complete, false)).toEqual(complete);
  expect(listSources(lacking, true)).toEqual(lacking);
  expect(listSources(lacking, false)).toEqual({
    '/data/keystore': join(dir, 'accounts'),
    '/data/geth/nodekey': join(dir, 'key'),
    '/data/geth/chaindata': join(dir, 'data/geth/chaindata'),
  });
  expect(listNodeMounts(lacking, false).filter(({ isWritable }) => isWritable)).toEqual([]);
});

test('no volume is advised that would hide Besu’s program, or the data of a running node', async () => {
  installProject({ name: 'p', services: { node: { command: ['--data-path=/opt/besu'] } } }, ['besu']);
  const ctx = { childEnv: getEnvironment(), signal: AbortSignal.any([]) };
  const project = { dir, start: 'docker compose up', stop: '', postgresService: '' };

  const problem = await findMountProblem(ctx, { client: 'besu', project, service: 'node', datadir: '/srv/data' });

  expect(problem?.remedy).toMatch(/`- \/srv\/data:\/data`.*copy its data with `docker compose cp node:/);
});

test('the files of a service’s secrets and configs count as its mounts', async () => {
  const node = {
    secrets: [{ source: 'key' }, { source: 'password', target: 'password.txt' }, { source: 'ofVariable' }],
    configs: [{ source: 'client', target: '/etc/client.toml' }],
  };
  const secrets = { key: { file: '/srv/key' }, password: { file: '/srv/password' }, ofVariable: { environment: 'A' } };
  const printed = { name: 'p', services: { node }, secrets, configs: { client: { file: '/srv/client.toml' } } };
  installDocker(`echo '${JSON.stringify(printed)}'`);
  const ctx = { childEnv: getEnvironment(), signal: AbortSignal.any([]) };
  const model = await readComposeModel(ctx, { dir, start: 'docker compose up', stop: '', postgresService: '' });

  const found = await Promise.all(Object.values(model.services).map((each) => readServiceMounts(ctx, model, each)));

  expect(found.map(({ mounts }) => mounts)).toEqual([
    {
      '/run/secrets/key': '/srv/key',
      '/run/secrets/password.txt': '/srv/password',
      '/etc/client.toml': '/srv/client.toml',
    },
  ]);
});
