import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parseConfig } from '#config/parse.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const arn = (service: string, rest: string) => `arn:aws:${service}:eu-central-1:111111111111:${rest}`;
const keyNumber = (n: number) => arn('kms', `key/00000000-0000-4000-8000-00000000000${n}`);
const SECRET = arn('secretsmanager', 'secret:ledgerhold/acme/validator-1/identities-AbCdEf');
const RETAINED = `
    bucket: acme-vault
    accessLogs: acme-logs
    keys:
${['vault', 'backups', 'signing', 'identities'].map((key, n) => `      ${key}: ${keyNumber(n)}`).join('\n')}
    secrets: ['${SECRET}']`;

const configWith = (retained: string) => `
network: acme
vault: { folder: . }
signing: { kms: unread }
encryption: none
aws:
  account: '111111111111'
  region: eu-central-1${retained === '' ? '' : `\n  retained:${retained}`}
nodes:
${['validator-1', 'validator-2'].map(nodeNamed).join('')}`;

const nodeNamed = (name: string) => `  - name: ${name}
    protocol: splice
    identities:
      url: https://wallet.example.com/api/validator
      auth:
        tokenUrl: https://auth.example.com/oauth/token
        clientId: backup
        clientSecret: { secretsManager: '${arn('secretsmanager', 'secret:client-AbCdEf')}' }
    components: { validator-app: { rds: ${name}-app }, participant: { rds: ${name}-participant } }
`;

interface Resource {
  readonly Type: string;
  readonly Properties: Readonly<Record<string, unknown>>;
}

function resourcesOf(retained: string): Readonly<Record<string, Resource>> {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const [{ stackName }] = createBackupStacks(app, parseConfig('ledgerhold.yaml', configWith(retained)));
  return app.synth().getStackByName(stackName).template.Resources;
}

const ofType = (resources: Readonly<Record<string, Resource>>, type: string) =>
  Object.entries(resources).filter(([, { Type }]) => Type === type);

test('a stack reuses an earlier stack’s retained resources, and creates only what is missing', () => {
  const fresh = resourcesOf('');
  const again = resourcesOf(RETAINED);
  expect(ofType(again, 'AWS::S3::Bucket')).toEqual([]);
  expect(ofType(again, 'AWS::KMS::Key').length).toBe(ofType(fresh, 'AWS::KMS::Key').length - 4);
  const names = ofType(again, 'AWS::SecretsManager::Secret').map(([, { Properties }]) => Properties['Name']);
  expect(names).toEqual(['ledgerhold/acme/validator-2/identities']);
  // The same logical ids: a stack that still has them may change over.
  for (const type of ['AWS::S3::BucketPolicy', 'AWS::KMS::Alias']) {
    const ids = (of: typeof fresh) => ofType(of, type).map(([id]) => id);
    expect(ids(again).toSorted()).toEqual(ids(fresh).toSorted());
  }
  const [policy] = ofType(again, 'AWS::S3::BucketPolicy').filter(
    ([, { Properties }]) => Properties['Bucket'] === 'acme-vault',
  );
  expect(JSON.stringify(policy)).toMatch(/OnlyWriteOnce.*RecordsStay/);
  expect(JSON.stringify(again)).toContain(SECRET);
});

test('a new stack reuses the Secrets Manager secret for node keys that a deleted stack left behind', () => {
  const fresh = resourcesOf('');
  const again = resourcesOf(`\n    secrets: ['${SECRET}']`);
  const left = new Set(Object.keys(again));
  const missing = Object.keys(fresh).filter((id) => !left.has(id));
  expect(missing).toEqual([expect.stringMatching(/^LedgerBackupIdentitiesvalidator1/)]);
});

test('a config that reuses a deleted stack’s vault bucket is refused unless it lists the KMS keys too', () => {
  const retained = '\n    bucket: acme-vault';
  expect(() => parseConfig('ledgerhold.yaml', configWith(retained))).toThrow('a vault is adopted with its three keys');
});
