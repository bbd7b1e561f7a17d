import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { findMountedFiles, type MountSearch } from '#ledgers/ethereum/restore/mounted-files.ts';
import { KEYS } from '#test/support/chain/validators.ts';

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

test('Ledgerhold’s own folder is left out also behind a link, and before `init` has created it', () => {
  write(['own/identity.txt', 'config/genesis.json', 'shared/peers.json']);
  symlinkSync('../own', at('config/backup'));

  expect(find(['config']).paths).toEqual(['config/genesis.json']);
  expect(find(['shared'], { configFolder: at('shared/ledgerhold') }).paths).toEqual(['shared/peers.json']);
});

test('a person’s home folder and logins are left out, but not the data directory there', () => {
  write(['node/.bashrc', 'node/taxes.pdf', 'node/data/keystore/account', 'config/start.sh']);
  write(['user/.aws/credentials', 'user/.ssh/id_ed25519', 'user/.kube/config']);
  symlinkSync('../user/.ssh', at('config/deploy-keys'));

  expect(find(['node', 'user/.aws', 'user/.kube/config', 'config'])).toEqual({
    paths: ['config/start.sh', 'node/data/keystore'],
    leftOut: [
      'node: it is a home folder',
      'user/.aws: it has a person’s logins',
      'user/.kube/config: it has a person’s logins',
      'config/deploy-keys: it has a person’s logins',
    ],
  });
  expect(find(['user/.aws'], { isBackedUp: () => true })).toEqual({ paths: [], leftOut: [] });
});

test('the key of another node is left out, but neither a copy of the own key nor another secret of its form', () => {
  const texts = { 'own/key.priv': KEYS.own.text, 'other/key.priv': KEYS.fresh.text, jwtsecret: KEYS.fresh.text };
  write(['node/data/key', ...Object.keys(texts).map((name) => `keys/${name}`)]);
  for (const [name, text] of Object.entries(texts)) writeFileSync(at(`keys/${name}`), text);
  writeFileSync(at('node/data/key'), KEYS.own.text);

  expect(find(['keys'], { keyFile: at('node/data/key') })).toEqual({
    paths: ['keys/jwtsecret', 'keys/own'],
    leftOut: ['keys/other/key.priv: it is the key of another node'],
  });
  expect(find(['keys'])).toEqual({ paths: ['keys'], leftOut: [] });
});

test('the keys of other nodes are left out also under numbered names', () => {
  const others = ['node3.key', 'nodekey2', 'validator-4'];
  write(['keys/nodekey1']);
  writeFileSync(at('keys/nodekey1'), KEYS.own.text);
  for (const name of [...others, 'jwt1.key', 'accountKey1']) writeFileSync(at(`keys/${name}`), KEYS.fresh.text);

  expect(find(['keys'], { keyFile: at('keys/nodekey1') })).toEqual({
    paths: ['keys/accountKey1', 'keys/jwt1.key', 'keys/nodekey1'],
    leftOut: others.map((name) => `keys/${name}: it is the key of another node`),
  });
});

test.each(['node/data/', 'node/../node/data', 'link/data'])('the data directory may be spelled %s', (spelling) => {
  write(['node/data/geth/chaindata/000001.ldb', 'node/data/history', 'node/data/keys/password']);
  symlinkSync('node', at('link'));

  expect(find(['node/data'], { datadir: `${dir}/${spelling}` }).paths).toEqual(['node/data/keys']);
});

test('a folder that is mounted under two spellings is listed once, and a link to /etc is not followed', () => {
  write(['config/keys/password']);
  symlinkSync('config', at('link'));
  symlinkSync('/etc', at('system'));

  expect(find(['link/keys', 'config', 'link', 'system'])).toEqual({
    paths: ['config'],
    leftOut: ['system: other programs keep their files there'],
  });
});

test('an old record of what a validator has signed is never put back, and neither is a lock', () => {
  write(['beacon/slashing_protection.sqlite', 'beacon/wallet.db-wal', 'beacon/slashprotection/a1.yml']);
  write(['beacon/keystore.json.lock', 'beacon/settings.yml']);

  expect(find(['beacon']).paths).toEqual(['beacon/settings.yml']);
});

test('a file that this user cannot read does not cost the backup of its folder', () => {
  write(['config/config.toml', 'config/tls.pem']);
  chmodSync(dir, 0o755);
  chmodSync(at('config/tls.pem'), 0);
  const isRoot = process.geteuid?.() === 0;

  if (isRoot) process.seteuid?.(65_534);
  try {
    expect(find(['config'])).toEqual({
      paths: ['config/config.toml'],
      leftOut: [expect.stringMatching(/^config\/tls.pem: it cannot be read/)],
    });
  } finally {
    if (isRoot) process.seteuid?.(0);
  }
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
