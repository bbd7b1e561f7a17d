import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildValidatorBlocks } from '../../support/chain/validators.ts';
import { runCli } from '../../support/cli/cli.ts';
import '../../support/no-pauses.ts';

const blocks = await buildValidatorBlocks();

let root: string;
let servers: AsyncDisposableStack;
const at = (path: string) => join(root, path);
const git = (...args: string[]) => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
const cli = (folder: string, ...args: string[]) => runCli([...args, '--json'], { cwd: at(folder) });

function write(path: string, text = ''): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text);
}

/** The files that a commit would have after `git add .`. */
function addAll(): string[] {
  git('add', '.');
  return git('ls-files', '-z').split('\0').filter(Boolean);
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'ledgerhold-git-'));
  servers = new AsyncDisposableStack();
  git('init', '--quiet');
  mkdirSync(at('ops'));
});
afterEach(async () => {
  await servers.disposeAsync();
  rmSync(root, { recursive: true });
});

/** The address has a query, so `init` stores it as a secret. */
async function initChain(...options: string[]) {
  const { url } = servers.use(await startFakeEthereumNode({ blocks, head: 8 }));
  return cli('ops', 'init', `${url}?key=1`, '--protocol', 'geth', ...options);
}

const PUBLIC_FILES = ['.gitignore', 'ledgerhold-recovery.txt', 'ledgerhold.yaml', 'public-key.pem'];

test.each([
  ['no .gitignore', undefined],
  ['a .gitignore without a last newline', '*.log'],
  ['a .gitignore with exceptions', 'signing-key*.pem\r\nidentity*.txt\r\n!*.pem\r\n!*.txt\r\n'],
])('with %s, git takes neither the keys nor the vault of an example', async (_, text) => {
  if (text !== undefined) write('ops/.gitignore', text);

  expect((await cli('ops', 'init', '--protocol', 'canton')).json()).toMatchObject({ unignored: [] });
  write('ops/vault/sets/dump');
  write('ops/ledgerhold-secrets/env');

  expect(addAll()).toEqual(PUBLIC_FILES.map((name) => `ops/${name}`));
  expect(readFileSync(at('ops/.gitignore'), 'utf8').startsWith(text === undefined ? '' : `${text}\n`)).toBe(true);
});

test.each(['./vault', './a [1]/b*', '../backups/acme', '../link/acme'])(
  'git does not take the vault %s, and the vault gets no foreign file',
  async (vault) => {
    write('ops/.gitignore', '*.log\n');
    mkdirSync(at('target'));
    symlinkSync('target', at('link'));

    expect(await initChain('--vault', vault)).toMatchObject({ exit: 0 });
    expect(await cli('ops', 'backup')).toMatchObject({ exit: 0 });

    const expected = [...PUBLIC_FILES, 'ledgerhold.service', 'link'];
    expect(addAll().filter((path) => !expected.includes(path.split('/').at(-1) ?? ''))).toEqual([]);
    expect(existsSync(join(at('ops'), vault, '.gitignore'))).toBe(false);
  },
);

test('`init --vault` keeps the new key, the given identity and a decrypted config out of git', async () => {
  const { identity, recipient } = await generateAgeIdentity();
  await initChain();
  const config = readFileSync(at('ops/ledgerhold.yaml'), 'utf8')
    .replace('encryption: none', `encryption: { recipients: [${recipient}] }`)
    .replace('    restore:', '    deployment: { commands: { start: node start, stop: node stop } }\n$&');
  write('ops/ledgerhold.yaml', config);
  expect(await cli('ops', 'backup')).toMatchObject({ exit: 0 });
  write('new/.gitignore', '*.log\n');
  write('new/safe.key', identity);

  const keys = ['--public-key', '../ops/public-key.pem', '--identity', 'safe.key'];
  expect(await cli('new', 'init', '--vault', '../ops/vault', ...keys)).toMatchObject({ exit: 0 });

  expect(addAll().filter((path) => path.startsWith('new/'))).toEqual(
    ['.gitignore', 'ledgerhold-recovery.txt', 'ledgerhold.service', 'public-key.pem'].map((name) => `new/${name}`),
  );
});

test('no key is written where git tracks a file, and the remedy works', async () => {
  write('ops/identity.txt');
  addAll();
  rmSync(at('ops/identity.txt'));

  const refused = await cli('ops', 'init', '--protocol', 'canton');
  expect(refused).toMatchObject({ exit: 2, stdout: expect.stringContaining('git rm --cached') });
  expect(['identity.txt', 'signing-key.pem'].filter((name) => existsSync(at(`ops/${name}`)))).toEqual([]);

  git('rm', '--cached', '--quiet', 'ops/identity.txt');
  expect(await cli('ops', 'init', '--protocol', 'canton')).toMatchObject({ exit: 0 });
});

test('an existing key that git tracks is used, and named', async () => {
  write('ops/identity.txt', (await generateAgeIdentity()).identity);
  addAll();

  expect((await cli('ops', 'init', '--protocol', 'canton')).json()).toMatchObject({ unignored: ['identity.txt'] });
});

test('a vault that is the config’s folder behind a link is refused', async () => {
  symlinkSync('ops', at('link'));

  expect(await initChain('--vault', '../link')).toMatchObject({
    exit: 2,
    stdout: expect.stringContaining('inside the vault'),
  });
});

test('`keys rotate` writes no private key that git would take', async () => {
  await initChain();

  expect(await cli('ops', 'keys', 'rotate', '--key-file', 'next.pem')).toMatchObject({ exit: 2 });
  expect(existsSync(at('ops/next.pem'))).toBe(false);

  expect(await cli('ops', 'keys', 'rotate')).toMatchObject({ exit: 0 });
  expect(addAll()).not.toContain('ops/signing-key-2.pem');
});
