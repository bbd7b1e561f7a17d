import { expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { buildBackupProps } from '#lib/stacks/backup-props.ts';

const AWS = "aws: { account: '111111111111', region: eu-central-1 }\n";
const MEMBERS = "members: [{ id: bank-a, account: '222222222222' }]\n";
const NOTIFY = 'notify: { emails: [ops@example.com] }\n';
const RDS = '{ name: p-1, protocol: canton, components: { participant: { rds: a } } }';

/** The warnings that an app of one's own gets with the props of this config. */
const warned = (more: string, node = RDS) =>
  buildBackupProps(
    parseConfigForCdkDeploy('ledgerhold.yaml', `network: acme\n${NOTIFY}${more}nodes: [${node}]\n`),
  ).flatMap(({ remarks = [] }) => remarks.filter(({ warns }) => warns).map(({ text }) => text));

test('a config with member accounts but no `aws` section gets a warning instead of a members’ API', () => {
  expect(warned(MEMBERS)).toEqual([expect.stringMatching(/no `aws`, so this makes no API of members: write `aws: /)]);
  expect(warned(AWS + MEMBERS)).toEqual([]);
  expect(warned('')).toEqual([]);
});

test('`cdk synth` warns about a database or node keys that Lambda cannot back up, and suggests a fix', () => {
  const database =
    "{ name: p-1, protocol: canton, components: { participant: { postgres: { url: 'postgres://u@db/p' } } } }";
  expect(warned(AWS, database)).toEqual([
    expect.stringMatching(/no Lambda can back up participant of p-1, .* needs `fargate`.*`ledgerhold serve`\.$/),
  ]);
  const keys = `{ name: v-1, protocol: splice, components: { participant: { rds: a }, validator-app: { rds: b } }, identities: {
    url: 'https://v.example.com/api/validator',
    auth: { tokenUrl: 'https://auth.example.com/token', clientId: backup, clientSecret: { env: SECRET } } } }`;
  expect(warned(AWS, keys)).toEqual([
    expect.stringMatching(
      /no Lambda can back up identities of v-1, .*on AWS\. Keys need HTTPS .*`{ secretsManager: ARN }`/,
    ),
  ]);
});

test('an unreadable key file in `signing.earlier` gives a warning, and the other keys listed are still deployed', () => {
  const fingerprint = 'a'.repeat(64);
  const signing = `signing: { kms: key, earlier: [missing.pem, ${fingerprint}] }\n`;
  expect(warned(signing)).toEqual([expect.stringMatching(/`signing.earlier` is ignored.*missing.pem/)]);
  const [{ earlierKeys }] = buildBackupProps(
    parseConfigForCdkDeploy('ledgerhold.yaml', `network: acme\n${signing}nodes: [${RDS}]\n`),
  );
  expect(earlierKeys).toEqual([fingerprint]);
});
