import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { identityToRecipient } from 'age-encryption';
import { createAsk } from '#cli/ask.ts';
import { type ConfigInvalid, parseConfig } from '#config/parse.ts';
import { findPlaceholders } from '#config/placeholders.ts';
import { checkPasswordCommandsUnderUnit } from '#features/checks/machine/password-commands.ts';
import { PROTOCOLS_WITH_EXAMPLE } from '#features/setup/create-config.ts';
import { writeServiceUnit } from '#features/setup/service-unit.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { runCli } from '../../support/cli/cli.ts';
import { createTestContext } from '../../support/context.ts';
import { captureRejection } from '../../support/errors.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

let cwd = '';
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-init-'));
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

const init = (...args: string[]) => runCli(['init', ...args], { cwd, env: {} });
const read = (name: string) => readFile(join(cwd, name), 'utf8');
const readKeys = () => Promise.all(['signing-key.pem', 'public-key.pem', 'identity.txt'].map(read));

describe('init', () => {
  test('init makes keys that fit the config, and that only their owner can read', async () => {
    const { stdout } = await init();
    expect(stdout).toMatch(/placeholders in lines \d+, \d+, \d+ of ledgerhold\.yaml/);
    const [, publicKey, identity = ''] = await readKeys();
    const recipient = await identityToRecipient(identity.trim().split('\n').at(-1) ?? '');
    expect(parseConfig('', await read('ledgerhold.yaml')).encryption).toEqual({ recipients: [recipient] });
    expect(await (await createKeyFileSigner(join(cwd, 'signing-key.pem'))).publicKeyPem()).toBe(publicKey);
    expect((await stat(join(cwd, 'identity.txt'))).mode & 0o777).toBe(0o600);
    expect(stdout).not.toContain('AGE-SECRET');
  });

  test('`init` renames an existing recovery instructions file instead of overwriting it', async () => {
    await writeFile(join(cwd, 'ledgerhold-recovery.txt'), 'the old vault');
    expect((await init()).stderr).toContain('ledgerhold-recovery.txt.1');
    expect(await read('ledgerhold-recovery.txt.1')).toBe('the old vault');
    expect(await read('ledgerhold-recovery.txt')).not.toBe('the old vault');
  });

  test('init reuses existing keys when it writes a second config', async () => {
    await init();
    const before = await readKeys();
    const { json } = await init('-c', 'second.yaml', '--json');
    expect(json()['keys']).toMatchObject([{ isNew: false }, { isNew: false }, { isNew: false }]);
    expect(await readKeys()).toEqual(before);
    expect(await read('second.yaml')).toBe(await read('ledgerhold.yaml'));
  });

  test('`init` keeps the public key of a lost signing key, and says how to verify old backups with it', async () => {
    const earlier = await generateKeys().signer.publicKeyPem();
    await writeFile(join(cwd, 'public-key.pem'), earlier);
    const { stdout, stderr } = await init();
    expect(await read('public-key.pem')).toBe(earlier);
    expect(stderr).toContain('signing.earlier');
    expect(stdout).toMatch(/public-key-\w{8}\.pem +new/);
  });

  test.each(['identity.txt', 'signing-key.pem'])('init writes no config if %s holds an invalid key', async (name) => {
    await writeFile(join(cwd, name), 'mine', { mode: 0o600 });
    expect(await init()).toMatchObject({ exit: 2, stderr: expect.stringContaining(name) });
    expect(await read(name)).toBe('mine');
    expect(await readdir(cwd)).not.toContain('ledgerhold.yaml');
  });

  test('`init` fails and generates no keys if a config file already exists', async () => {
    await writeFile(join(cwd, 'ledgerhold.yaml'), 'mine');
    expect((await init('--json')).json()).toMatchObject({ code: 'FILE_EXISTS' });
    expect(await readdir(cwd)).toEqual(['ledgerhold.yaml']);
  });

  test.each(['besu', 'geth', 'quorum'])('`init --protocol %s` writes an Ethereum config', async (client) => {
    await init('--protocol', client);
    expect(parseConfig('', await read('ledgerhold.yaml')).nodes).toMatchObject([{ protocol: 'ethereum', client }]);
    expect(await readdir(cwd)).not.toContain('identity.txt');
  });
});

describe('placeholders in a generated config', () => {
  const load = () => loadConfig('ledgerhold.yaml', { cwd, env: {} });
  const listPaths = (text: string, options = {}) => findPlaceholders('', text, options).map(({ path }) => path);

  test.each(PROTOCOLS_WITH_EXAMPLE)(
    'the placeholder addresses that init writes for %s are refused until replaced',
    async (name) => {
      await init('--protocol', name);
      const text = await read('ledgerhold.yaml');
      // With `via`, the address of the database is one inside the container.
      const contacted = /^(?! *#)(?!.*postgres:\/\/.*localhost)(?!vault).*\b(url|tokenUrl|rpc|via|rds|folder): /;
      const lines = text.split('\n').flatMap((line, index) => (contacted.test(line) ? [index + 1] : []));
      const { problems } = (await captureRejection(load())) as ConfigInvalid;
      expect(problems.map(({ line }) => line)).toEqual(lines);

      await writeFile(join(cwd, 'ledgerhold.yaml'), text.replace(/put.your.(\S+).here/gi, '$1'));
      expect((await load()).config.nodes).toHaveLength(1);
    },
  );

  test('before the first AWS deployment, the config may still have a placeholder for the vault’s bucket', async () => {
    const text =
      'aws: { region: eu-west-1 }\nvault: { s3: { bucket: put-the-bucket-here } }\nsecondVault: { s3: { bucket: put-your-bucket-here } }';
    expect(listPaths(text)).toContain('vault.s3.bucket');
    expect(findPlaceholders('', text)[0]?.message).toContain('init --outputs');
    expect(listPaths(text, { isBeforeDeploy: true })).not.toContain('vault.s3.bucket');
    expect(listPaths(text, { isBeforeDeploy: true })).toContain('secondVault.s3.bucket');
  });

  test.each([
    'rpc: http://10.0.0.5:8545 # was https://rpc.bank-a.example.com',
    'via: docker exec -i splice-validator-postgres-splice-1',
    'url: http://wallet.localhost/api/validator',
    'url: https://rpc.bank-a.example.com.mybank.ch',
    'folder: /srv/output-the-logs-here',
  ])('the valid config line "%s" is not mistaken for an unfilled placeholder', (text) => {
    expect(listPaths(text)).toEqual([]);
  });
});

describe('init with a chain’s address', () => {
  async function startNode() {
    const genesis = { config: { chainId: 7, clique: { period: 1, epoch: 30_000 } }, gasLimit: null };
    await writeFile(join(cwd, 'genesis.json'), JSON.stringify(genesis));
    return startFakeEthereumNode({ blocks: (await buildToyChain([{}])).blocks, chainId: 7 });
  }

  test('`init` refuses a genesis file that is unreadable or belongs to another chain, and says why', async () => {
    await using node = await startNode();
    await writeFile(join(cwd, 'other.json'), (await read('genesis.json')).replace('7', '8'));
    expect(await init(node.url, '--genesis', 'other.json')).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining('its chainId is not 7'),
    });
    expect((await init(node.url, '--genesis', 'typo.json')).stderr).toContain('no such file');
  });

  test('init warns if the geth on PATH is too new for a Clique chain', async () => {
    await using node = await startNode();
    const initWithGeth = async (version: string) => {
      await writeFile(join(cwd, 'geth'), `#!/bin/sh\necho Version: ${version}-stable\n`, { mode: 0o755 });
      return runCli(['init', node.url, '-c', `${version}.yaml`], { cwd, env: { PATH: `${cwd}:/usr/bin:/bin` } });
    };
    expect((await initWithGeth('1.17.8')).stderr).toMatch(/is geth 1\.17\.8.*Install geth 1\.13\.15.*restore\.binary/);
    expect(await initWithGeth('1.13.15')).toMatchObject({ exit: 0, stderr: expect.not.stringContaining('geth') });
  });

  test('init accepts quotes and capitals in an address, and counts a repeated address once', async () => {
    await using node = await startNode();
    const { json } = await init(`"${node.url.toUpperCase()}"`, `${node.url}/`, '--json');
    expect(json()['found']).toMatchObject([{ parts: [new URL(node.url).host] }]);
  });

  test('`init` uses ./vault for the first config in a folder, whatever the config file is called', async () => {
    await using node = await startNode();
    await init(node.url, '-c', 'b.yaml');
    expect(parseConfig('', await read('b.yaml'))).toMatchObject({ vault: { folder: './vault' } });
  });

  test('`init` gives a second config in the same folder its own vault and secrets', async () => {
    await using node = await startNode();
    await init(`${node.url}/first-key`);
    expect(await init(`${node.url}/second-key`, '-c', 'b.yaml')).toMatchObject({ exit: 0 });
    expect(parseConfig('', await read('b.yaml'))).toMatchObject({
      vault: { folder: './b-vault' },
      nodes: [{ monitor: { rpc: { file: './ledgerhold-secrets/b-chain-node-1' } } }],
    });
    expect(await read('ledgerhold-secrets/b-chain-node-1')).toContain('second-key');
    expect(await read('ledgerhold-b.service')).toContain('b-vault');
  });
});

test.each([
  ['Ctrl-C', '\x03', 'interrupted by SIGINT'],
  ['Ctrl-D', '\x04', 'the input ended without an answer'],
])('%s at an interactive prompt ends `init` with a message that says why', async (_, key, message) => {
  const input = new PassThrough();
  const answer = createAsk(input, new PassThrough(), new AbortController().signal)('Address: ');
  input.write(key);
  await expect(answer).rejects.toThrow(message);
});

test('the systemd unit that `init` writes has the JAVA_HOME by which Besu finds its Java', async () => {
  const ctx = createTestContext({ cwd, env: { JAVA_HOME: '/opt/java 25' } });
  const unit = await writeServiceUnit(ctx, join(cwd, 'ledgerhold.yaml'), []);
  expect(await readFile(unit ?? '', 'utf8')).toMatch(/^Environment="JAVA_HOME=\/opt\/java 25"$/m);
});

test('the systemd unit that `init` writes lets the clouds’ programs write their tokens, and `doctor` warns if not', async () => {
  const ctx = createTestContext({ cwd, env: { HOME: '/home/ops', AZURE_CONFIG_DIR: '/srv/azure' } });
  const unit = (await writeServiceUnit(ctx, join(cwd, 'tokens.yaml'), [])) ?? '';
  const text = await readFile(unit, 'utf8');
  expect(text).toContain('\nReadWritePaths="-/home/ops/.config/gcloud" "-/srv/azure" "-/home/ops/.aws"\n');
  expect(text).toContain('\nEnvironment="AZURE_CONFIG_DIR=/srv/azure"\n');
  const check = (command: string) => {
    const nodes = [{ node: { components: { app: { postgres: { password: { command } } } } } }];
    return checkPasswordCommandsUnderUnit({ ...ctx, configFile: 'tokens.yaml', nodes } as never);
  };
  expect(await check('gcloud sql generate-login-token')).toEqual([]);
  expect(await check('./token')).toMatchObject([{ level: 'ok', remedy: expect.stringContaining('ReadWritePaths') }]);
  await writeFile(unit, text.replace('"-/srv/azure"', ''));
  expect(await check('sh -c "/usr/bin/az account get-access-token"')).toMatchObject([
    { level: 'warn', remedy: expect.stringContaining('ReadWritePaths=/srv/azure') },
  ]);
});

test('the systemd unit that `init` writes can reach a database socket in /tmp', async () => {
  // Outside /tmp, because a config there turns PrivateTmp off too.
  const folder = await mkdtemp('/dev/shm/ledgerhold-unit-');
  try {
    const unit = await writeServiceUnit(createTestContext({ cwd }), join(folder, 'ledgerhold.yaml'), [], ['/tmp']);
    expect(await readFile(unit ?? '', 'utf8')).toMatch(/^PrivateTmp=no$/m);
  } finally {
    await rm(folder, { recursive: true });
  }
});
