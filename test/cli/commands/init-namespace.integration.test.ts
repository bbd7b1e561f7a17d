import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { startBucketServer } from '#bench/support/bucket-server.ts';
import { parseConfig } from '#config/parse.ts';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { POD_KEY_FILE } from '#features/shared/advice/recovery-page.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import {
  defineOtherObjects,
  defineSecret,
  defineService,
  defineValidatorApp,
} from '../../support/deploy/splice-namespace.ts';
import { type Loopback, serve } from '../../support/loopback.ts';

/** Answers `get` from files, and refuses every other verb. */
const KUBECTL = `#!/bin/sh
[ "$2" = get ] || exit 1
[ "$3" = secret ] && file=$4 || file=$3
cat "\${0%/*}/$file.json" 2> /dev/null || true
`;
const clientSecret = randomUUID();

let root = '';
let provider: Loopback;
let s3: Awaited<ReturnType<typeof startBucketServer>>;
const at = (...names: string[]) => join(root, ...names);
const read = (name: string, folder = 'first') => readFile(at(folder, name), 'utf8');
const getVault = () => `s3://backups?region=us-east-1&endpoint=${s3.endpoint}`;
const run = (args: string[], more = {}) =>
  runCli(args, { cwd: at('first'), env: { PATH: `${at('bin')}:/usr/bin:/bin` }, ...more });
const init = (...args: string[]) =>
  run([
    'init',
    '--namespace',
    'validator',
    '--image',
    'example.test:5000/lh:1',
    '--vault',
    getVault(),
    '--json',
    ...args,
  ]);
const readNode = async () => parse(await read('ledgerhold.yaml')).nodes[0];
const readValues = async (folder?: string) => parse(await read('ledgerhold-values.yaml', folder));

async function install(host: string, ...objects: { kind: string; metadata: { name: string } }[]) {
  const all = [...defineOtherObjects(host, provider.origin, clientSecret), ...objects];
  const write = (name: string, value: object) => writeFile(at('bin', `${name}.json`), JSON.stringify(value));
  for (const kind of ['Deployment', 'Service'])
    await write(`${kind.toLowerCase()}s`, { items: all.filter((each) => each.kind === kind) });
  for (const secret of all.filter(({ kind }) => kind === 'Secret')) await write(secret.metadata.name, secret);
}

beforeEach(async () => {
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' });
  root = await mkdtemp(join(tmpdir(), 'ledgerhold-namespace-'));
  await Promise.all(['bin', 'first', 'second'].map((each) => mkdir(at(each))));
  await writeFile(at('bin/kubectl'), KUBECTL, { mode: 0o755 });
  provider = await serve((_, response) => response.end('{"token_endpoint":"https://login.example.test/token"}'));
  s3 = await startBucketServer();
  s3.buckets.set('backups', new CountingVault());
  await install('postgres', defineValidatorApp('validator-app', 'postgres'));
});
afterEach(async () => {
  s3.stop();
  await provider[Symbol.asyncDispose]();
  await rm(root, { recursive: true });
});

test('init asks only for the image and the vault, and names Secrets instead of copying them', async () => {
  const answers = ['example.test:5000/lh', getVault()];
  expect(await run(['init', '--namespace', 'validator'], { ask: async () => answers.shift() })).toMatchObject({
    exit: 0,
  });
  const text = await read('ledgerhold.yaml');
  expect(parseConfig('ledgerhold.yaml', text)).toMatchObject({
    network: 'validator',
    signing: { keyFile: POD_KEY_FILE },
  });
  expect(await readNode()).toMatchObject({
    deployment: { kubernetes: { namespace: 'validator', deployments: ['participant', 'validator-app'] } },
    identities: {
      url: 'http://validator-app:5003/api/validator',
      auth: {
        tokenUrl: 'https://login.example.test/token',
        clientId: 'backend',
        audience: 'https://validator.example.test',
      },
    },
    components: { participant: { postgres: { url: 'postgres://cnadmin@postgres:5432/participant_4' } } },
  });
  const { image, env } = await readValues();
  expect(image).toEqual({ repository: 'example.test:5000/lh' });
  const secretKeyRef = { name: 'postgres-secrets', key: 'postgresPassword' };
  expect(env).toContainEqual({ name: 'PARTICIPANT_PASSWORD', valueFrom: { secretKeyRef } });
  expect(env.map(({ name }: { name: string }) => name)).toEqual(
    expect.arrayContaining([...(text.match(/(?<=env: )\w+/g) ?? [])]),
  );
  for (const name of await readdir(at('first'))) expect(await read(name)).not.toContain(clientSecret);
});

test('the recovery page has the settings that install the validator again', async () => {
  const settings = {
    SPLICE_APP_VALIDATOR_PARTY_HINT: 'acme-treasury-7',
    SPLICE_APP_VALIDATOR_PARTICIPANT_IDENTIFIER: 'acme-node-2',
  };
  await install('postgres', defineValidatorApp('validator-app', 'postgres', settings));
  await init();
  expect(await read('ledgerhold-recovery.txt')).toMatch(
    /Party hint +acme-treasury-7.*\n +Node identifier +acme-node-2.*\n +Migration id +4 .*\n +Splice version +0\.7\.3 .*\n.*401/,
  );
});

test.each([
  ['https://validator.example.test', 'daml_ledger_api'],
  ['https://ledger.example.test', undefined],
])('with the Ledger API’s audience %s, the login to the validator has the scope %s', async (audience, scope) => {
  const login = {
    SPLICE_APP_VALIDATOR_LEDGER_API_AUTH_AUDIENCE: audience,
    SPLICE_APP_VALIDATOR_LEDGER_API_AUTH_SCOPE: 'daml_ledger_api',
  };
  await install('postgres', defineValidatorApp('validator-app', 'postgres', login));
  await init();
  expect((await readNode()).identities.auth.scope).toBe(scope);
});

test('a cluster of CloudNativePG is dumped at its primary, and restored by its superuser', async () => {
  const host = 'pooler.validator.svc';
  const pooler = defineService('pooler', { 'cnpg.io/cluster': 'db' });
  await install(host, defineValidatorApp('validator-app', host), pooler, defineSecret('db-superuser', {}));
  await init();
  expect((await readNode()).components.participant.postgres).toEqual({
    url: 'postgres://cnadmin@db-rw:5432/participant_4',
    password: { env: 'PARTICIPANT_PASSWORD' },
    superuser: { env: 'PARTICIPANT_SUPERUSER' },
  });
});

test('an external server keeps its address, and a password outside a Secret is asked for, not copied', async () => {
  const host = 'participant.db.example.test';
  const password = randomUUID();
  await install(host, defineValidatorApp('validator-app', host, { SPLICE_APP_POSTGRES_PASSWORD: password }));
  expect((await init()).json()).toMatchObject({
    databases: [`postgres://cnadmin@${host}:5432/cantonnet_validator`, `postgres://cnadmin@${host}:5432/participant_4`],
    missingSecrets: ['APP_PASSWORD'],
  });
  expect(await read('ledgerhold-values.yaml')).not.toContain(password);
});

test('nothing is written for no validator, several, a super validator, a folder or a bad image', async () => {
  const getMessage = async (...args: string[]) => JSON.stringify((await init(...args)).json()['error']);
  expect(await getMessage('--vault', './vault')).toContain('must be a bucket');
  expect(await getMessage('--image', 'a b')).toContain('not valid');
  await install('postgres');
  expect(await getMessage()).toContain('has no validator');
  const sv = defineValidatorApp('two', 'postgres', { SPLICE_APP_VALIDATOR_SV_VALIDATOR: 'true' });
  await install('postgres', defineValidatorApp('one', 'postgres'), sv);
  expect(await getMessage()).toContain('--node: one, two');
  expect(await getMessage('--node', 'two')).toContain('super validator');
  expect(await readdir(at('first'))).toEqual([]);
  expect(await init('--node', 'one')).toMatchObject({ exit: 0 });
});

test('the recovery page leads to the stored config in a new cluster, and the pod prints the page', async () => {
  await init();
  const page = await read('ledgerhold-recovery.txt');
  await writeFile(at('first/pod.yaml'), (await read('ledgerhold.yaml')).replace(POD_KEY_FILE, 'signing-key.pem'));
  await rm(at('first/ledgerhold-recovery.txt'));
  await writeFile(at('first/ledgerhold.yaml'), `${await read('pod.yaml')}timeZone: Europe/Zurich\n`);
  const pod = await loadTestContext({ cwd: at('first') });
  await initOrAssertVaultNetwork(await pod.openVault(), pod.config.network);
  await storeConfigOrWarn(pod);
  const printed = await run(['init', '--page'], { env: { LEDGERHOLD_CHART: 'validator/ledgerhold' } });
  const [command = ''] = page.match(/(?<=^ {2}ledgerhold ).*/m) ?? [];
  expect(printed.stdout).toContain(command);

  await writeFile(at('second/identity.txt'), await read('identity.txt'));
  const more = splitShellWords(`${page.match(/--namespace \w+/)?.[0]} --image example.test:5000/lh:1`);
  const refused = await run(['init', '--vault', getVault(), ...more], { cwd: at('second') });
  expect(refused.stderr).toContain('has backups already');
  const { stdout } = await run([...splitShellWords(command), ...more], { cwd: at('second') });
  expect(stdout).toContain('restore.args');
  expect(parse(await read('ledgerhold.yaml', 'second'))).toMatchObject({
    timeZone: 'Europe/Zurich',
    signing: { keyFile: POD_KEY_FILE, earlier: [page.match(/[0-9a-f]{64}/)?.[0]] },
  });
  expect(await readValues('second')).toEqual(await readValues());
});
