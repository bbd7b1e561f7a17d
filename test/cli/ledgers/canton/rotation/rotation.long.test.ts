import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { NetworkName, NodeName } from '#core/names.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { type CliOptions, runCli } from '#test/support/cli/cli.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { createCantonNetwork, getKeyId } from '#test/support/sets/canton-databases.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { buildToyRun, createToySteps, generateKeys } from '#test/support/sets/toy-sets.ts';
import { getLeaseKey } from '#vault/layout/layout.ts';

const COMPONENTS = ['participant', 'mediator', 'sequencer'] as const;
const SIGNING = getKeyId('participant', 'signing');
const NEW_KEY = `1220${'5a'.repeat(32)}`;

describeWithPostgres('a key rotation on the databases of a Canton network', () => {
  let server: ThrowawayPostgres;
  let cwd = '';
  const env = () => ({
    ...process.env,
    ...Object.fromEntries([...COMPONENTS, 'twin'].map((each) => [each.toUpperCase(), server.url(each)])),
  });
  const cli = (args: readonly string[], options: Partial<CliOptions> = {}) =>
    runCli(args, { cwd, env: env(), ...options });
  const json = async (...args: string[]): Promise<Record<string, unknown>> => {
    const { exit, json: result } = await cli([...args, '--json']);
    return { exit, ...result() };
  };
  const inParticipant = async (sql: string) => {
    const client = await connectPostgres(server.url('participant'));
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  };
  const addKey = (key: string) =>
    inParticipant(`INSERT INTO common_crypto_private_keys VALUES ('${key}', NULL, 0, '\\x00', 'new')`);
  /** `more`: further nodes. */
  const config = (name: string, second = './second', more = '') =>
    writeFile(
      join(cwd, name),
      `network: recorded
vault: { folder: ./vault }
secondVault: { folder: ${second} }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    components:
${COMPONENTS.map((each) => `      ${each}: { postgres: { url: { env: ${each.toUpperCase()} } } }`).join('\n')}
${more}`,
    );
  const setsNow = async () => ((await json('sets'))['sets'] as unknown[]).length;

  beforeAll(async () => {
    server = await startTestPostgres();
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-rotation-'));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    createCantonNetwork(server);
    await config('ledgerhold.yaml');
  });
  afterAll(async () => {
    await server.stop();
    await rm(cwd, { recursive: true, force: true });
  });

  test('a key rotation with an unknown key changes nothing', async () => {
    expect(await json('rotation', 'begin', '--key', NEW_KEY)).toMatchObject({
      exit: 2,
      code: 'KEY_NOT_FOUND',
      error: { message: expect.stringContaining('not in node-1/participant, node-1/mediator, node-1/sequencer') },
    });
    expect(await setsNow()).toBe(0);
  });

  test('key rotation says the old key can be revoked once the new key is backed up locally and off-site', async () => {
    expect(await json('rotation', 'status')).toMatchObject({ exit: 1, code: 'NO_ROTATION' });
    await addKey(NEW_KEY);
    const begun = await json('rotation', 'begin', '--key', `${NEW_KEY.slice(0, 16)}...`);
    expect(begun).toMatchObject({
      exit: 0,
      code: 'SAFE_TO_REVOKE',
      key: NEW_KEY,
      set: 'node-1/1',
      missing: [],
      proven: [expect.stringMatching(/vault$/), expect.stringMatching(/second$/)],
    });
    expect(await json('rotation', 'status')).toMatchObject({ exit: 0, manifest: begun['manifest'] });
    const another = `1220${'6b'.repeat(32)}`;
    await addKey(another);
    expect(await json('rotation', 'status')).toMatchObject({
      exit: 1,
      code: 'NOT_SAFE_TO_REVOKE',
      missing: [{ what: `node-1/1 does not have the key ${another} of participant` }],
    });
    const { exit, stdout } = await cli(['restore', 'plan', '--out', 'older.json']);
    expect([exit, stdout]).toEqual([0, expect.stringContaining('run `ledgerhold backup --node node-1` first')]);
    expect(stdout).toContain(`node-1/1 lacks keys that participant has added since: ${another}.`);
  });

  test('`rotation begin` warns that it cannot check whether the key is new if there is no earlier backup', async () => {
    await config('first.yaml');
    const text = await readFile(join(cwd, 'first.yaml'), 'utf8');
    await writeFile(join(cwd, 'first.yaml'), text.replace('./vault', './first').replace('./second', './first-copy'));
    const { exit, stderr } = await cli(['rotation', 'begin', '--key', SIGNING, '--config', 'first.yaml']);
    expect([exit, stderr]).toEqual([0, expect.stringContaining(`it is not known whether ${SIGNING} is new`)]);
  });

  test('a key rotation warns if the new key is already in an earlier backup', async () => {
    const arn = 'arn:aws:kms:eu-central-1:111111111111:key/1';
    await inParticipant(`INSERT INTO common_kms_metadata_store VALUES ('1220${'7c'.repeat(32)}', '${arn}', 0, NULL)`);
    const { exit, stdout, stderr } = await cli(['rotation', 'begin', '--key', SIGNING]);
    expect([exit, ...stdout.split('\n').slice(0, 2)]).toEqual([
      0,
      'SAFE_TO_REVOKE: node-1/2 has every key that node-1 has now.',
      `Revoke only the older key that ${SIGNING} replaces, never this key itself.`,
    ]);
    expect(stderr).toContain(`${SIGNING} is not new: node-1/1 of`);
    expect(await json('show', 'latest')).toMatchObject({ signed: { facts: { 'participant.kmsKeys': arn } } });
    // Also while the databases are lost.
    const lost = { ...env(), PARTICIPANT: server.url('lost') };
    const planned = await cli(['restore', 'plan', '--set', '1', '--out', 'old.json'], { env: lost });
    expect([planned.exit, planned.stdout]).toEqual([
      0,
      expect.stringMatching(/node-1\/1 lacks .* node-1\/2 has them\./),
    ]);
  });

  test('starting a key rotation fails at once while a backup is running', async () => {
    const vault = createFolderVault(join(cwd, 'vault'));
    const run = buildToyRun('another', { node: NodeName.parse('node-1'), network: NetworkName.parse('recorded') });
    await createToySteps({ vault, keys: generateKeys(), now: () => new Date() }, run).claim();
    const before = await setsNow();
    expect(await json('rotation', 'begin', '--key', SIGNING)).toMatchObject({ exit: 4, code: 'SLOT_RUNNING' });
    expect(await setsNow()).toBe(before);
    await rm(join(cwd, 'vault', getLeaseKey('node-1', 'another', 1)));
  });

  test('if the backup during a key rotation fails, the error says not to revoke the old key', async () => {
    const before = await setsNow();
    const { exit, stderr } = await cli(['rotation', 'begin', '--key', SIGNING], {
      env: { ...env(), SEQUENCER: server.url('postgres') },
    });
    expect([exit, stderr]).toEqual([1, expect.stringMatching(/DO NOT REVOKE the old key of node-1[^]*WrongDatabase/)]);
    expect(await setsNow()).toBe(before);
  });

  test('a key rotation reports the old key as unsafe to revoke until the new backup is copied off-site', async () => {
    await writeFile(join(cwd, 'occupied'), 'a file');
    await config('behind.yaml', './occupied/second');
    const behind = await json('rotation', 'begin', '--key', SIGNING, '--config', 'behind.yaml');
    expect(behind).toMatchObject({
      exit: 4,
      code: 'NOT_SAFE_TO_REVOKE',
      proven: [expect.stringMatching(/vault$/)],
      missing: [{ what: expect.stringContaining('occupied/second') }],
    });
    await rm(join(cwd, 'occupied'));
    expect(await json('rotation', 'status', '--config', 'behind.yaml')).toMatchObject({
      exit: 0,
      code: 'SAFE_TO_REVOKE',
      manifest: behind['manifest'],
      proven: [expect.stringMatching(/vault$/), expect.stringMatching(/occupied\/second$/)],
    });
  });

  test('a key rotation in the same second as the last backup makes a backup of its own', async () => {
    const start = Math.ceil(Date.now() / 1000) * 1000;
    expect(await cli(['backup'], { now: () => new Date(start) })).toMatchObject({ exit: 0 });
    const before = await setsNow();
    const key = `1220${'8d'.repeat(32)}`;
    await addKey(key);
    // The clock stands still until it is first read.
    let firstRead: number | undefined;
    const now = () => new Date(start - (firstRead ??= Date.now()) + Date.now());
    const begun = await cli(['rotation', 'begin', '--key', key, '--json'], { now });
    expect(begun.json()).toMatchObject({ code: 'SAFE_TO_REVOKE', set: `node-1/${before + 1}` });
  });

  test('a key rotation asks which node is meant if two nodes have the key', async () => {
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query('CREATE DATABASE twin TEMPLATE participant');
    await admin.end();
    const twin = `  - name: node-2
    protocol: canton
    components: { participant: { postgres: { url: { env: TWIN } } } }
`;
    await config('twins.yaml', './second', twin);
    expect(await json('rotation', 'begin', '--key', SIGNING, '--config', 'twins.yaml')).toMatchObject({
      exit: 2,
      code: 'KEY_NOT_FOUND',
      error: { message: expect.stringMatching(/node-1\/participant .*node-2\/participant/) },
    });
  });

  test.each(['12', 'abc', '1220'])('a key rotation rejects %j as an invalid fingerprint', async (key) => {
    expect(await json('rotation', 'begin', '--key', key)).toMatchObject({ exit: 2, code: 'USAGE_ERROR' });
  });
});
