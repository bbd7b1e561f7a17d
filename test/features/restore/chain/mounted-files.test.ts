import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { findMountedFiles, type MountSearch } from '../../../../src/features/restore/ledgers/chain/mounted-files.ts';

let dir: string;
const at = (path: string) => join(dir, path);

beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'lh-mounted-'))));
afterEach(() => rmSync(dir, { recursive: true }));

function write(paths: readonly string[], bytes = 1): void {
  for (const path of paths) {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), Buffer.alloc(bytes));
  }
}

function find(sources: readonly string[], changes: Partial<MountSearch> = {}) {
  const mounts = Object.fromEntries(sources.map((source) => [`/${source}`, at(source)]));
  const search = { mounts, datadir: at('node/data'), configFolder: at('own'), isBackedUp: () => false };
  const { paths, leftOut } = findMountedFiles({ client: 'geth', ...search, ...changes });

  return {
    paths: paths.map((path) => relative(dir, path)),
    leftOut: leftOut.map(({ path, why }) => `${relative(dir, path)}: ${why}`),
  };
}

test('a mounted file is an entry, and so is a folder of settings, unless all its files have a backup', () => {
  write(['start.sh', 'config/genesis.json', 'config/keys/nodekey', 'named/config.toml']);
  const isBackedUp = (path: string) => path === at('named/config.toml');

  expect(find(['config/keys', 'start.sh', 'config', 'named', 'lost'], { isBackedUp })).toEqual({
    paths: ['start.sh', 'config'],
    leftOut: [],
  });
});

test('logs and databases are not settings, and a folder that has them is taken apart', () => {
  write([
    'out/besu-1.log',
    'out/besu-1.log.gz',
    'out/.gitignore',
    'logs/today',
    'old/chain/FLOCK',
    'old/chain/bodies.0000.cdat',
  ]);
  write(['config/log-config.xml', 'config/node.log']);

  expect(find(['out', 'logs', 'old', 'config'])).toEqual({ paths: ['config/log-config.xml'], leftOut: [] });
});

test.each([
  ['geth', ['geth/chaindata/000001.ldb', 'history', 'raft-snap/1.snap']],
  ['besu', ['database/000001.sst', 'caches/1.cache', 'DATABASE_METADATA.json', 'besu.ports']],
] as const)('of the data directory of %s, only what people have put there counts', (client, ofClient) => {
  const inDatadir = [...ofClient, '.ledgerhold-restored.json', 'key.replaced-1', 'genesis.json', 'keys/password'];
  write(inDatadir.flatMap((name) => [`node/data/${name}`, `node/other-node/${name}`]));
  write(['node/node.env']);

  expect(find(['node'], { client }).paths).toEqual(['node/data/genesis.json', 'node/data/keys', 'node/node.env']);
  expect(find(['node/data/DATABASE_METADATA.json'], { client }).paths).toEqual([]);
});

test('Ledgerhold’s own folder is left out, but not another mount in it', () => {
  write(['own/identity.txt', 'own/signing-key.pem', 'own/config/genesis.json']);

  expect(find(['own', 'own/config'])).toEqual({
    paths: ['own/config'],
    leftOut: ['own: it also has Ledgerhold’s own files'],
  });
});

test('what a backup cannot store is named', () => {
  write(['tools/program'], 2 ** 20 + 1);
  write(['halves/one', 'halves/two'], 600_000);
  write(['tools/start.sh', 'many/a.log', ...Array.from({ length: 31 }, (_, n) => `many/${n}`)]);
  symlinkSync('loop', at('loop'));

  expect(find(['tools', 'halves', 'many', 'loop'])).toEqual({
    paths: ['tools/start.sh', 'halves/one', 'halves/two'],
    leftOut: [
      expect.stringMatching(/^tools\/program: it has more than/),
      'many: it has too many files',
      expect.stringMatching(/^loop: it cannot be read/),
    ],
  });
});

test('the files of the system are not the node’s', () => {
  expect(find([], { mounts: { '/etc/passwd': '/etc/passwd' } })).toEqual({ paths: [], leftOut: [] });
});
