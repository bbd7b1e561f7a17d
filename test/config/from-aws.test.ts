import { describe, expect, test } from '@jest/globals';
import { runsOnAws } from '#config/from-aws.ts';
import { parseConfig } from '#config/parse.ts';

const SECRET = '{ secretsManager: "arn:aws:secretsmanager:eu-central-1:111111111111:secret:x" }';

function onAws({ aws = true, url = 'https://v.example.com', secret = SECRET, app = '{ rds: app-db }' } = {}): boolean {
  const config = parseConfig(
    'test.yaml',
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
${aws ? "aws: { account: '111111111111', region: eu-central-1 }" : ''}
nodes:
  - name: validator-1
    protocol: splice
    identities: { url: "${url}", auth: { tokenUrl: https://auth.example.com/t, clientId: c, clientSecret: ${secret} } }
    components:
      validator-app: ${app}
      participant: { rds: participant-db }
`,
  );
  const [node] = config.nodes;
  return node !== undefined && runsOnAws(config, node);
}

describe('whether a node’s backups run on AWS', () => {
  test('backups run on AWS if the node is deployed and fully reachable from there', () => {
    expect(onAws()).toBe(true);
  });

  test('a node in RDS is backed up on AWS also if no Lambda may call its API', () => {
    expect(onAws({ url: 'http://v.example.com:5003' })).toBe(true);
  });

  test.each([
    ['the config has no `aws` section', { aws: false }],
    ['a database is reached by its address', { app: '{ postgres: { url: { env: URL } } }' }],
    ['the login for the node’s identities is on this machine', { secret: '{ env: SECRET }' }],
  ])('a backup runs on the local machine instead of AWS if %s', (_, changes) => {
    expect(onAws(changes)).toBe(false);
  });
});
