import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { readSettings, writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { listNeededPlugins } from '#protocols/lightning/options.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { runCli } from '../../support/cli/cli.ts';
import { startLightningRpc } from '../../support/lightning/lightning-rpc.ts';
import { serveTcp } from '../../support/loopback.ts';
import { describeFolders } from '../../support/restore/decoy.ts';
import { expectSameSteps } from '../../support/restore/step-lists.ts';
import { createSecretFinder, readAllFiles } from '../../support/secret-finder.ts';

const secret = randomBytes(32);
const id = deriveNodeId(secret);
const recovery = randomBytes(700);
const PLUGIN = '/usr/lib/node_modules/ledgerhold/dist/ledgerhold-lightning-plugin.js';

let cwd = '';
let node: Awaited<ReturnType<typeof startLightningRpc>>;
/** Each command runs an hour after the one before: a slot gives one set at most. */
let hour = 0;
const cli = (...args: string[]) => {
  hour += 1;
  const now = new Date(Date.UTC(2026, 10, 21, hour));
  return runCli(args, { cwd, now: () => now });
};
const json = async (...args: string[]) => (await cli(...args, '--json')).json();

beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-lightning-'));
  node = await startLightningRpc({
    getinfo: { result: { id, version: 'v26.06.6' } },
    getemergencyrecoverdata: { result: { filedata: recovery.toString('hex'), backed_up_channel_ids: ['a', 'b'] } },
    staticbackup: { result: { scb: ['0a', '0b'] } },
    plugin: { result: { command: 'list', plugins: [{ name: PLUGIN, active: true, dynamic: false }] } },
    listconfigs: { result: { configs: { 'important-plugin': { values_str: [PLUGIN], sources: ['config:1'] } } } },
  });
  await writeFile(join(node.folder, 'hsm_secret'), secret);
  await mkdir(join(cwd, 'etc'));
  await writeFile(join(node.folder, 'config'), `include ${cwd}/etc/more.conf\nlog-file=${cwd}/etc/log\n`);
  await writeFile(join(cwd, 'etc/more.conf'), 'alias=shop\n');
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
  const age = await generateAgeIdentity();
  await writeFile(join(cwd, 'identity.txt'), age.identity);
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${age.recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: shop, protocol: lightning, folder: '${node.folder}' }]
`,
  );
  // The tests run in any order, and each needs a set.
  expect(await json('backup')).toMatchObject({ code: 'SEALED', verdict: 'proven' });
});
afterAll(async () => {
  await node[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

describe('a Core Lightning node', () => {
  test('a Lightning node’s key file and channel recovery file are backed up, verified and restore-tested', async () => {
    expect(await json('doctor')).toMatchObject({ code: 'HEALTHY' });
    expect(await json('verify', '--deep', '--identity', 'identity.txt')).toMatchObject({ code: 'PROVEN_DEEP' });
    expect(await json('drill', '--identity', 'identity.txt')).toMatchObject({ code: 'DRILL_PASSED' });
    expect(await json('show', 'shop/1')).toMatchObject({
      signed: { facts: { 'hsm-secret.identity': id, 'hsm-secret.form': 'raw', 'emergency-recover.channels': '2' } },
    });
  });

  test('a restore test leaves the node’s folders unchanged, and puts back no file that they have lost', async () => {
    const included = join(cwd, 'etc/more.conf');
    await rename(included, `${included}.away`);
    const before = await describeFolders(node.folder, join(cwd, 'etc'));

    const tested = await json('drill', '--set', '1', '--identity', 'identity.txt');
    const after = await describeFolders(node.folder, join(cwd, 'etc'));
    await rename(`${included}.away`, included);

    expect(tested).toMatchObject({ code: 'DRILL_PASSED' });
    expect(after).toEqual(before);
  });

  test.each([
    ['26.06', { backed_up_channel_ids: [] }],
    ['25.09', {}],
  ])('a backup of Core Lightning %s fails if its recovery file suddenly lists no payment channels', async (_, ids) => {
    const before = { ...node.answers };
    node.answers['getemergencyrecoverdata'] = { result: { filedata: recovery.toString('hex'), ...ids } };
    node.answers['staticbackup'] = { result: { scb: [] } };
    const result = await json('backup', '--slot', 'emptied');
    Object.assign(node.answers, before);
    expect(result).toMatchObject({
      code: 'SET_SHRUNK',
      error: { message: expect.stringContaining('emergency-recover.channels of shop is only 0, but was 2 in shop/') },
    });
  });

  test('a Lightning node’s secret key and channel recovery data are restored as files', async () => {
    for (const [component, bytes] of [
      ['hsm-secret', secret],
      ['emergency-recover', recovery],
    ] as const) {
      const out = ['--only', component, '--to', component, '--identity', 'identity.txt'];
      expect(await json('restore', ...out)).toMatchObject({ code: 'WRITTEN' });
      expect(await readFile(join(cwd, component))).toEqual(bytes);
      await rm(join(cwd, component));
    }
  });

  test('a Lightning backup leaves no secret unencrypted anywhere', async () => {
    const find = createSecretFinder(new Map([['hsm_secret', secret.toString('latin1')]]));
    for (const { name, bytes } of await readAllFiles(cwd)) expect([name, ...find(bytes)]).toEqual([name]);
  });

  test('the channel recovery file is read from disk if Core Lightning is too old to serve it over RPC', async () => {
    const { getemergencyrecoverdata } = node.answers;
    delete node.answers['getemergencyrecoverdata'];
    expect(await json('backup')).toMatchObject({ code: 'RECOVERY_UNREADABLE' });
    await writeFile(join(node.folder, 'emergency.recover'), recovery);
    expect(await json('backup')).toMatchObject({ code: 'SEALED' });
    if (getemergencyrecoverdata !== undefined) Object.assign(node.answers, { getemergencyrecoverdata });
  });

  test('a Lightning backup is refused if the secret is missing or belongs to another node', async () => {
    await writeFile(join(node.folder, 'hsm_secret'), randomBytes(32));
    expect(await json('backup')).toMatchObject({ code: 'HSM_SECRET_OF_OTHER_NODE' });
    expect((await cli('doctor')).stdout).toContain('is not the secret of the running node');
    await rm(join(node.folder, 'hsm_secret'));
    expect(await json('backup')).toMatchObject({ code: 'HSM_SECRET_UNUSABLE' });
    await writeFile(join(node.folder, 'hsm_secret'), secret);
  });

  test.each([
    ['would continue without its replica', { plugin: { values_str: [PLUGIN] } }],
    ['on PostgreSQL', { wallet: { value_str: 'postgres://u:not-to-be-shown@%2Fno-such-folder/ln' } }],
  ])('`doctor` warns about a Lightning node’s unprotected database with the words "%s"', async (text, configs) => {
    const { listconfigs } = node.answers;
    node.answers['listconfigs'] = { result: { configs } };
    const { stdout } = await cli('doctor');
    if (listconfigs !== undefined) Object.assign(node.answers, { listconfigs });
    expect(stdout.replace(/\s+/g, ' ')).toContain(text);
    expect(stdout).not.toContain('not-to-be-shown');
  });

  test('`status` warns until lightningd has restarted with the plugin that its config requires', async () => {
    const configs = { 'important-plugin': { values_str: [PLUGIN], sources: ['config:1'] } };
    await using own = await startLightningRpc({ ...node.answers, listconfigs: { result: { configs } } });
    const file = join(cwd, 'restarted.yaml');
    await writeFile(file, (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).replace(node.folder, own.folder));
    await writeFile(join(own.folder, 'hsm_secret'), secret);
    await writeFile(join(own.folder, 'config'), `important-plugin=${PLUGIN}\n${REQUIRED_OPTION}\n`);
    const listProblems = async () =>
      Assessment.parse((await json('status', '--config', file))['assessment']).findings.map(({ problem }) => problem);

    expect(await listProblems()).toContain('PLUGIN_OUTDATED');

    const defined = { [REQUIRED_OPTION]: { set: true, source: 'config:2', plugin: PLUGIN } };
    own.answers['listconfigs'] = { result: { configs: { ...configs, ...defined } } };
    expect(await listProblems()).not.toContain('PLUGIN_OUTDATED');
  });

  test('a warning appears if a Lightning config adds the backup plugin and another line disables it', async () => {
    const before = { ...node.answers };
    node.answers['plugin'] = { result: { command: 'list', plugins: [{ name: '/usr/libexec/pay', active: true }] } };
    const { stdout } = await cli('doctor');
    Object.assign(node.answers, before);
    expect(stdout.replace(/\s+/g, ' ')).toContain('its database is not replicated: the config has');
  });

  test('a Lightning node with channels and no replica is not restorable, unless the config accepts that', async () => {
    const before = { ...node.answers };
    Object.assign(node.answers, { plugin: { result: { plugins: [] } }, listconfigs: { result: { configs: {} } } });
    const config = await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8');
    await writeFile(join(cwd, 'accepts.yaml'), config.replace('name: shop', '$&, acceptLoss: [channels]'));
    const answers = [await json('status'), await json('status', '--config', 'accepts.yaml')];
    Object.assign(node.answers, before);
    expect(answers).toMatchObject([
      {
        assessment: {
          recovery: [{ restorable: 'no', reason: expect.stringMatching(/every channel must be closed$/) }],
        },
      },
      { assessment: { recovery: [{ restorable: 'yes', reason: expect.stringMatching(/which the config accepts$/) }] } },
    ]);
  });

  test('a Lightning wallet whose PostgreSQL cannot be asked is not checked, pages nobody, and has no known loss', async () => {
    const before = { ...node.answers };
    const wallet = { value_str: `postgres://host=${node.folder} user=ln` };
    node.answers['listconfigs'] = { result: { configs: { wallet } } };
    const status = await json('status');
    const { stdout } = await cli('doctor');
    Object.assign(node.answers, before);
    expect(status).toMatchObject({
      assessment: {
        recovery: [{ restorable: 'yes', isLossUnknown: true }],
        notChecked: expect.arrayContaining([expect.objectContaining({ id: 'ledger-copy' })]),
      },
    });
    expect(stdout.replace(/\s+/g, ' ')).toContain('with a synchronous standby');
    expect(stdout).not.toContain('lightning setup');
  });

  test('`serve` takes an extra backup for a channel that is opened or spliced, but not for one that is closed', async () => {
    await using own = await startLightningRpc({ ...node.answers });
    const config = (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'))
      .replace('./signing-key', `${cwd}/signing-key`)
      .replace(node.folder, own.folder);
    await writeFile(join(own.folder, 'ledgerhold.yaml'), config);
    await writeFile(join(own.folder, 'accepts.yaml'), config.replace('name: shop', '$&, acceptLoss: [channels]'));
    await writeFile(join(own.folder, 'hsm_secret'), secret);

    let minute = 0;
    const run = (...args: string[]) => {
      minute += 1;
      const now = new Date(Date.UTC(2026, 10, 21, 12, minute));
      return runCli([...args, '--json'], { cwd: own.folder, now: () => now });
    };
    const setFundings = (...txids: string[]) => {
      const channels = txids.map((txid, at) => ({ peer_id: 'p', channel_id: `${at}`.repeat(64), funding_txid: txid }));
      own.answers['listpeerchannels'] = { result: { channels } };
      own.answers['staticbackup'] = { result: { scb: channels.map((each) => '0'.repeat(16) + each.channel_id) } };
    };
    const listSeverities = async (...args: string[]) =>
      Assessment.parse((await run('status', ...args)).json()['assessment'])
        .findings.filter(({ problem }) => problem === 'CHANNELS_NOT_BACKED_UP')
        .map(({ severity }) => severity);
    const countBackupsAfterServe = async () => {
      await run('serve', '--once');
      return ((await run('show', 'shop/latest')).json() as { signed: { seq: number } }).signed.seq;
    };

    setFundings('first');
    expect(await countBackupsAfterServe()).toBe(1);

    setFundings('first', 'second');
    expect([await listSeverities(), await listSeverities('--config', 'accepts.yaml')]).toEqual([['warn'], ['fail']]);
    expect(await countBackupsAfterServe()).toBe(2);

    setFundings('spliced', 'second');
    expect(await countBackupsAfterServe()).toBe(3);

    setFundings('spliced');
    expect(await listSeverities()).toEqual([]);
    expect(await countBackupsAfterServe()).toBe(3);

    own.answers['listpeerchannels'] = { error: { code: -1, message: 'busy' } };
    expect((await run('backup')).stderr).toMatch(/lacks .*the channels’ records \(.*busy/);
    setFundings('spliced');
    expect(await listSeverities()).toEqual(['warn']);
    expect(await countBackupsAfterServe()).toBe(5);
  });

  test('a Lightning backup names the plugins from a `plugin-dir` and from the default folder', async () => {
    const own = ['/opt/plugins/a.py', '/home/ln/plugins/b/b.py'];
    const plugins = [...own, '/usr/libexec/topology', '/tmp/started-by-hand'].map((name) => ({ name }));
    await using running = await startLightningRpc({ plugin: { result: { plugins } } });
    const options = [{ name: 'plugin-dir', value: '/opt/plugins', source: 'cmdline' }];
    const rpc = createLightningRpc(running, new AbortController().signal);
    expect(await listNeededPlugins(rpc, options, '/home/ln/bitcoin')).toEqual(own);
  });

  test('an unencrypted Lightning backup names the replica without its key, and is not followed to a replaced one', async () => {
    await using own = await startLightningRpc({ ...node.answers });
    const config = (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'))
      .replace(/encryption: .*/, 'encryption: none')
      .replace('./signing-key', `${cwd}/signing-key`);
    const file = join(own.folder, 'ledgerhold.yaml');
    await writeFile(file, config.replace(node.folder, own.folder));
    await writeFile(join(own.folder, 'hsm_secret'), secret);
    await writeFile(join(own.folder, 'config'), 'bitcoin-rpcpassword=not-to-be-stored\n');
    await using silent = await serveTcp((socket) => socket.destroy());
    const key = generatePrivateKey();
    for (const pin of ['aa', 'bb']) {
      await writeSettings(own.folder, {
        node: 'shop',
        key,
        lease: 1,
        replica: { host: '127.0.0.1', port: silent.port, pin },
      });
      expect(await json('backup', '--config', file)).toMatchObject({ code: 'SEALED' });
    }
    const fresh = join(own.folder, 'new/regtest');
    await writeFile(file, config.replace(node.folder, fresh));
    expect(await json('restore', 'run', '--config', file, '--set', 'shop/1', '--fenced')).toMatchObject({
      step: { id: 'replica', detail: expect.stringContaining('has an old state') },
    });
    expect(await readSettings(fresh)).toMatchObject({ replica: { pin: 'aa' }, key: expect.not.stringContaining(key) });
    await expect(readFile(join(fresh, 'config'))).rejects.toThrow('ENOENT');
  });

  test('`verify` with a vault and its key is not stopped by a half-edited config', async () => {
    const beside = await mkdtemp(join(cwd, 'beside-'));
    await writeFile(join(beside, 'ledgerhold.yaml'), 'nodes: TODO\n');
    const args = ['verify', '--all', '--vault', '../vault', '--public-key', '../public-key.pem'];
    expect(await runCli(args, { cwd: beside, now: () => new Date(Date.UTC(2026, 10, 21, hour)) })).toMatchObject({
      exit: 0,
    });
  });

  test('the plan, the runbook and `restore check` of a Lightning node have the same steps', async () => {
    expect(await expectSameSteps(cli, join(cwd, 'plan'))).toContain('replica');
  });

  test('a recovery puts the certificates back over those of an early start, and asks for a plugin that the config needs', async () => {
    const builtIn = '/opt/cln/plugins/cln-grpc';
    const other = join(cwd, 'no-such-plugin');
    const configs = {
      'grpc-port': { value_int: 9736, source: 'config:1', plugin: builtIn },
      'summary-currency': { value_str: 'EUR', source: 'config:2', plugin: other },
    };
    const plugins = [PLUGIN, builtIn, '/opt/cln/plugins/topology', other].map((name) => ({ name }));
    const answers = { listconfigs: { result: { configs } }, plugin: { result: { plugins } } };
    await using own = await startLightningRpc({ ...node.answers, ...answers });
    const config = (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).replace('./signing', `${cwd}/signing`);
    const file = join(own.folder, 'ledgerhold.yaml');
    const fresh = join(own.folder, 'new/regtest');
    await writeFile(file, config.replace(node.folder, own.folder));
    await writeFile(join(own.folder, 'hsm_secret'), secret);
    await writeFile(join(own.folder, 'ca.pem'), 'trusted');
    await json('backup', '--config', file);
    await writeFile(file, config.replace(node.folder, fresh));
    await mkdir(fresh, { recursive: true });
    await writeFile(join(fresh, 'ca.pem'), 'of an early start');
    const { stderr, json: result } = await cli(
      'restore',
      'run',
      '--config',
      file,
      '--identity',
      'identity.txt',
      '--fenced',
      '--json',
    );
    expect(result()).toMatchObject({ step: { id: 'plugins', detail: `there is no ${other}` } });
    expect(await readFile(join(fresh, 'ca.pem'), 'utf8')).toBe('trusted');
    expect(stderr).toContain('ca.pem.set-aside-');
    expect(await json('status', '--config', file)).toMatchObject({
      assessment: { recovery: [{ keyConfirmed: { state: 'good' } }] },
    });
  });

  test('a Lightning node without a copy stays unrestorable while its new PostgreSQL has never answered', async () => {
    const unprotected = { plugin: { result: { plugins: [] } }, listconfigs: { result: { configs: {} } } };
    await using own = await startLightningRpc({ ...node.answers, ...unprotected });
    const config = (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).replace('./signing', `${cwd}/signing`);
    const file = join(own.folder, 'ledgerhold.yaml');
    await writeFile(file, config.replace(node.folder, own.folder));
    await writeFile(join(own.folder, 'hsm_secret'), secret);
    await json('backup', '--config', file);

    const wallet = { value_str: `postgres://host=${own.folder} user=ln` };
    own.answers['listconfigs'] = { result: { configs: { wallet } } };
    const lost = { assessment: { recovery: [{ restorable: 'no', reason: expect.stringContaining('not checked') }] } };
    expect(await json('status', '--config', file)).toMatchObject(lost);
    expect(await json('backup', '--config', file)).toMatchObject({ code: 'SEALED' });
    expect(await json('status', '--config', file)).toMatchObject(lost);
  });

  test('closing the channels starts lightningd with its old options, and never on an old database', async () => {
    const values = { 'bitcoin-rpcpassword': 'not to be shown', 'important-plugin': PLUGIN, rescan: '9', hidden: '...' };
    const configs = Object.fromEntries(
      Object.entries(values).map(([name, value]) => [name, { value_str: value, source: 'cmdline' }]),
    );
    await using own = await startLightningRpc({ ...node.answers, listconfigs: { result: { configs } } });
    const config = (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).replace('./signing', `${cwd}/signing`);
    const file = join(own.folder, 'ledgerhold.yaml');
    const fresh = join(own.folder, 'new/regtest');
    await writeFile(file, config.replace(node.folder, own.folder));
    await writeFile(join(own.folder, 'hsm_secret'), secret);
    await json('backup', '--config', file);
    await writeFile(file, config.replace(node.folder, fresh));
    const close = () =>
      json(
        'restore',
        'run',
        '--config',
        file,
        ...'--identity identity.txt --fenced --accept close-channels'.split(' '),
      );
    const database = join(fresh, 'lightningd.sqlite3');
    const script = join(fresh, 'ledgerhold-start.sh');

    await mkdir(fresh, { recursive: true });
    await writeFile(database, 'old');
    expect(await close()).toMatchObject({ code: 'FILE_EXISTS', error: { message: expect.stringContaining(database) } });
    await rm(database);
    const waiting = await close();
    expect(waiting).toMatchObject({ step: { id: 'start-shop', directions: [{ run: `sh ${script}` }] } });
    expect(JSON.stringify(waiting)).not.toContain('not to be shown');
    expect(await readFile(script, 'utf8')).toBe(
      `exec lightningd --lightning-dir=${own.folder}/new --network=regtest '--bitcoin-rpcpassword=not to be shown' "$@"\n`,
    );
    expect((await stat(script)).mode & 0o777).toBe(0o600);
    await writeFile(database, 'old');
    expect(await close()).toMatchObject({ error: { message: expect.stringContaining('there is a database now') } });
  });

  test('`doctor` reports a Lightning node whose changes are buffered locally and not yet replicated', async () => {
    const spool = join(node.folder, 'ledgerhold-spool');
    Spool.open(join(spool, 'shop')).add({ version: 7, statements: ['any'] }, 1000);
    expect((await cli('doctor')).stdout.replace(/\s+/g, ' ')).toContain('it is running without its replica, and');
    await rm(spool, { recursive: true });
  });

  test('backing up a Lightning node that is down fails, and the error names its socket', async () => {
    await using gone = await startLightningRpc({});
    await rm(join(gone.folder, 'lightning-rpc'));
    const config = (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).replaceAll(node.folder, gone.folder);
    await writeFile(join(cwd, 'gone.yaml'), config);
    expect(await json('backup', '--config', 'gone.yaml')).toMatchObject({
      code: 'LIGHTNING_SILENT',
      error: { message: expect.stringContaining('ENOENT') as unknown },
    });
  });
});
