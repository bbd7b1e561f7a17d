import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { parseConfig } from '../../src/config/parse.ts';
import { removeSecrets } from '../../src/config/without-secrets.ts';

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

test.each([
  'docker exec -i splice-validator-postgres-splice-1',
  'docker exec -u 999:999 -i db',
  'ssh -p 22 -o StrictHostKeyChecking=yes db',
])('removing secrets from a config keeps the harmless command `%s`, but drops comments', (via) => {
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
  const { text, omitted } = removeSecrets(createConfig('ssh db', notify));
  expect(parse(text).notify).toEqual({ teams: { url: { env: 'TEAMS' } } });
  expect(omitted).toEqual(['notify.slack', 'notify.deadMansSwitch', 'notify.command']);
});

test('redacting a config’s secrets leaves the tenant id in an OAuth token URL unmasked', () => {
  const text = 'nodes: [{ auth: { tokenUrl: https://login.example.org/0b1c2d3e-0000-4000-8000-123456789abc/token } }]';
  expect(removeSecrets(text).omitted).toEqual([]);
});
