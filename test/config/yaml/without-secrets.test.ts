import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { removeSecretsForStack } from '#config/aws/for-stack.ts';
import { buildJsonSchema } from '#config/json-schema.ts';
import { parseConfig } from '#config/parse.ts';
import { findPlaceholders } from '#config/placeholders.ts';
import { removeSecrets } from '#config/yaml/without-secrets.ts';

const createConfig = (via: string, more = '') => `network: acme # the password is hunter2
vault: { s3: { bucket: backups, account: '012345678901' } }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: bank
    protocol: canton
    components:
      participant: { postgres: { url: { env: DB_PASSWORD_URL }, via: ${JSON.stringify(via)} } }
${more}`;

test.each([
  'docker exec -i -e PGPASSWORD=hunter2 db',
  `env API_TOKEN='my hunter2' run`,
  'run --password hunter2',
  'mysql -phunter2',
  'redis-cli -a hunter2',
  'echo hunter2 | sudo -S run',
  './enter.sh hunter2',
  'run --client-secret=hunter2',
  'sshpass -p hunter2 ssh db',
  'curl -u admin:hunter2 http://db',
  `curl -H 'Authorization: Bearer hunter2' http://db`,
  `curl -H 'X-Api-Key: hunter2' http://db`,
  'psql postgres://admin:hunter2@db/app',
  'psql postgres://admin:my@hunter2@db/app',
  'curl https://db/hook?sig=hunter2',
  'curl https://db/v3/0123456789abcdefhunter2',
])('config redaction masks the secret in `%s`, and names the setting', (via) => {
  const { text, omitted } = removeSecrets(createConfig(via));
  expect(text).not.toContain('hunter2');
  expect(omitted).toContain('nodes[0].components.participant.postgres.via');
});

test('removing secrets from a config keeps a program without arguments, but drops comments', () => {
  const via = './enter.sh';
  const { text, omitted } = removeSecrets(createConfig(via));
  expect(parseConfig('a', text)).toEqual(parseConfig('a', createConfig(via)));
  expect([omitted, text.includes('hunter2')]).toEqual([[], false]);
});

test('the config stored with backups omits notification URLs and commands, but keeps references to secrets', () => {
  const notify = `notify:
  slack: { url: 'https://chat.example.org/hunter2' }
  deadMansSwitch: { url: 'https://ping.example.org/hunter2' }
  command: [mail, hunter2]
  teams: { url: { env: TEAMS } }`;
  const { text, omitted } = removeSecrets(createConfig('./enter.sh', notify));
  expect(parse(text).notify).toEqual({ teams: { url: { env: 'TEAMS' } } });
  expect(omitted).toEqual(['notify.slack', 'notify.deadMansSwitch', 'notify.command']);
});

test('redacting a config’s secrets leaves the tenant id in an OAuth token URL unmasked', () => {
  const text = 'nodes: [{ auth: { tokenUrl: https://login.example.org/0b1c2d3e-0000-4000-8000-123456789abc/token } }]';
  expect(removeSecrets(text).omitted).toEqual([]);
});

const maskNode = (node: object, more = {}) =>
  parse(removeSecrets(JSON.stringify({ ...more, nodes: [node] })).text).nodes[0];

test('a client’s options keep their names, and their values only if they say how the chain is stored', () => {
  const kept = ['--data-storage-format=FOREST', '--cache', '4096', '--raft', '--nodekeyhex'];
  expect(maskNode({ restore: { args: [...kept, 'hunter2', '--ethstats=a:hunter2@b'] } }).restore.args).toEqual([
    ...kept,
    'put-your-secret-here',
    '--ethstats=put-your-secret-here',
  ]);
});

test.each([
  ['http://node:8545', true, true],
  ['https://node/api/validator', true, true],
  ['https://node/besu', false, true],
  ['https://node/v3/0123456789abcdef0123', false, false],
  ['https://node?key=a', false, false],
])('the address %s is readable in a machine’s config: %s, in a deployment’s: %s', (rpc, local, deployed) => {
  expect([maskNode({ rpc }).rpc === rpc, maskNode({ rpc }, { aws: {} }).rpc === rpc]).toEqual([local, deployed]);
});

test('the config of a stack keeps a command that shows no secret, so that `--stack` can run it', () => {
  const via = 'ssh -o StrictHostKeyChecking=yes db runuser -u postgres --';
  expect(JSON.stringify(removeSecretsForStack(parse(createConfig(via))))).toContain(via);
});

test('the config of a stack loads without commands that show a secret, even if only they tell two servers apart', () => {
  const app = '      app: { role: app, postgres: { url: { env: DB_PASSWORD_URL }, via: other --token hunter2 } }';
  const text = JSON.stringify(removeSecretsForStack(parse(createConfig('sshpass -p hunter2 ssh db', app))));
  expect([text.includes('hunter2'), findPlaceholders('a', text)]).toEqual([false, []]);
  expect(parseConfig('a', text).nodes).toHaveLength(1);
});

/** The names of the settings below `schema` that take any text. */
function* listFreeTextSettings(schema: object, name = ''): Generator<string> {
  const isLimited = 'pattern' in schema || 'enum' in schema || 'const' in schema;
  if ('type' in schema && schema.type === 'string' && !isLimited) yield name;
  for (const [key, inner] of Object.entries(schema)) {
    if (key === 'properties')
      for (const [setting, each] of Object.entries<object>(inner)) yield* listFreeTextSettings(each, setting);
    else if (typeof inner === 'object' && inner !== null) yield* listFreeTextSettings(inner, name);
  }
}

test('the only free text of a node that stays readable is names, ids and paths', () => {
  const { nodes } = (buildJsonSchema() as { properties: { nodes: object } }).properties;
  const secret = 'https://node/?hunter2';
  const readable = [...new Set(listFreeTextSettings(nodes))].filter((name) =>
    JSON.stringify(maskNode({ [name]: name === 'args' ? [secret] : secret })).includes('hunter2'),
  );
  // Add a new setting here only if it cannot hold a secret. Otherwise add it to `removeSecrets`.
  const harmless = `audience binary clientId column context databaseName datadir deployments dir env file files genesis holdDir ignoreDatabases keptElsewhere keyFile keyId mounts namespace
    postgres postgresService project role scope secretsManager sslCert sslKey sslRootCert stackGroup stateFolder synchronizerColumn table tools units user`;
  expect(readable.sort()).toEqual(harmless.split(/\s+/));
});
