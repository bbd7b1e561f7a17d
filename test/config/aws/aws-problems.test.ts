import { describe, expect, test } from '@jest/globals';
import { parse as parseYaml } from 'yaml';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { findAwsProblems } from '#config/aws/problems.ts';
import { computeCopyBudgets } from '#config/aws/snapshots.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { findPlaceholders } from '#config/placeholders.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';

const aws = { account: '111111111111', region: 'eu-central-1' };
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d', 'subnet-0b1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const secret = { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:v-AbCdEf' };

const parse = (nodes: readonly object[], more: object = { aws }) =>
  parseConfigForCdkDeploy(
    'ledgerhold.yaml',
    JSON.stringify({ network: 'acme', nodes, notify: { emails: ['ops@example.com'] }, ...more }),
  );
const summarize = (...args: Parameters<typeof findAwsProblems>) =>
  findAwsProblems(...args).map(
    ({ severity, isRefused, id, subject }) =>
      `${isRefused === true && severity === 'warn' ? 'refuse' : severity} ${id} ${subject}`,
  );

const canton = (name: string, more: object = {}) => ({
  name,
  protocol: 'canton',
  components: { participant: { rds: `${name}-p` }, mediator: { rds: `${name}-m` } },
  ...more,
});
const validator = (url: string, more: object = {}, clientSecret: object = secret) => ({
  name: 'v',
  protocol: 'splice',
  identities: { url, auth: { tokenUrl: 'https://auth.example.com/token', clientId: 'b', clientSecret } },
  components: { 'validator-app': { rds: 'app' }, participant: { rds: 'participant' } },
  ...more,
});
const chain = (rpc: string | object, more: object = {}) => ({
  name: 'c',
  protocol: 'ethereum',
  client: 'besu',
  enabled: true,
  monitor: { rpc },
  validators: [{ name: 'a', rpc: 'https://rpc.example.com' }],
  ...more,
});
const dumped = { postgres: { url: 'postgres://u@db.example.com/p' } };

test.each([
  ['a public validator', validator('https://v.example.com/api/validator'), []],
  ['plain HTTP', validator('http://v.example.com/api/validator'), ['fail elsewhere v']],
  ['plain HTTP with vpc', validator('http://v.example.com/api/validator', { vpc }), []],
  ['a secret in a variable', validator('https://v.example.com/api', {}, { env: 'S' }), ['fail elsewhere v']],
  ['a disabled node', validator('http://v.example.com/api/validator', { enabled: false }), []],
  ['a private address', validator('https://10.0.0.5/api/validator'), ['fail unreachable v']],
  ['a private name', validator('https://v.splice.svc.cluster.local/api/validator'), ['fail unreachable v']],
  ['a private address with vpc', validator('https://10.0.0.5/api/validator', { vpc }), []],
  ['loopback with vpc', validator('https://localhost/api/validator', { vpc }), ['warn unreachable v']],
  ['dumps that `serve` can make', canton('n', { components: { participant: dumped } }), ['warn elsewhere n']],
  [
    'a node with both a dump and a snapshot',
    canton('n', { components: { participant: dumped, mediator: { rds: 'm' } } }),
    ['fail elsewhere n'],
  ],
  ['dumps in Fargate', canton('n', { components: { participant: dumped }, vpc, fargate: { verifyTls: true } }), []],
  ['a private chain', chain('http://172.20.0.5:8545'), ['fail unreachable c']],
  ['a private chain with vpc', chain('http://172.20.0.5:8545', { vpc }), []],
  ['a chain at a public address', chain('http://172.32.0.5:8545'), []],
  ['a chain that `serve` backs up', chain({ env: 'RPC' }), []],
])(
  'the config check before an AWS deployment reports what cannot run there, if anything, for %s',
  (_, node, expected) => {
    expect(summarize(parse([node]))).toEqual(expected);
  },
);

test.each([
  ['a validator', validator('https://10.0.0.5/api/validator'), 'so its backups lack its keys'],
  [
    'a validator on loopback',
    validator('https://localhost/api/validator', { vpc }),
    'so its backups lack its keys there',
  ],
  ['a chain', chain('http://172.20.0.5:8545'), 'so its runs fail'],
])('if AWS cannot reach %s, the message says what is lost', (_, node, consequence) => {
  expect(findAwsProblems(parse([node])).map(({ message }) => message.split(', ').at(-1))).toEqual([consequence]);
});

test('without an `aws` section, nodes unreachable from AWS are reported only when deploying', () => {
  const config = parse([validator('https://10.0.0.5/api/validator'), chain({ env: 'RPC' })], {});
  expect(summarize(config)).toEqual([]);
  expect(summarize(config, { isDeploying: true })).toEqual(['fail unreachable v', 'fail elsewhere c']);
  expect(findAwsProblems(config, { isDeploying: true })[0]?.remedy).toContain('`vpc: {');
});

test('synthesis refuses a node whose runs fail, but not one that `serve` can back up', () => {
  const config = parse([
    validator('https://10.0.0.5/api/validator'),
    canton('n', { components: { participant: dumped } }),
  ]);
  expect(findAwsProblems(config).map(({ isRefused }) => isRefused)).toEqual([true, undefined]);
});

const VERIFIED_URL = 'postgres://u@db.example.com/p?sslmode=verify-full';

test.each([
  ['no choice', {}, dumped, ['refuse verify-tls n']],
  ['an address in a secret', {}, { postgres: { url: secret } }, ['refuse verify-tls n']],
  ['encryption alone', {}, { postgres: { url: `${dumped.postgres.url}?sslmode=require` } }, ['refuse verify-tls n']],
  ['an address that verifies', {}, { postgres: { url: VERIFIED_URL } }, []],
  [
    'a standby that does not',
    {},
    { postgres: { url: VERIFIED_URL }, dumpFrom: { url: 'postgres://u@standby.example.com/p' } },
    ['refuse verify-tls n'],
  ],
  ['`verifyTls: false`', { verifyTls: false }, dumped, []],
  ['a private authority', { verifyTls: secret }, dumped, []],
])('a dump task must say whether it verifies the server: %s', (_, fargate, participant, expected) => {
  expect(summarize(parse([canton('n', { vpc, fargate, components: { participant } })]))).toEqual(expected);
});

test.each([
  ['vault', { gcs: { bucket: 'backups' } }],
  ['vault', { azure: { account: 'acme', container: 'backups' } }],
  ['secondVault', { gcs: { bucket: 'backups' } }],
  ['secondVault', { azure: { account: 'acme', container: 'backups' } }],
])('an AWS deployment rejects Google or Azure storage: %s %j', (key, location) => {
  expect(() => parse([canton('n')], { aws, [key]: location })).toThrow(
    new RegExp(`${key}.*cannot write to Google or Azure`),
  );
});

describe('copies in the second vault', () => {
  const withSecond = (location: object, retention?: object) =>
    parse([canton('n')], { aws, secondVault: { s3: { bucket: 'second', ...location }, retention } });
  const other = { account: '222222222222', region: 'eu-west-1' };
  const keep = { keepLast: 12, daily: 14, weekly: 4 };

  test('a config is flagged if it keeps more off-site RDS snapshots than the second account’s quota allows', () => {
    expect(computeCopyBudgets(withSecond(other, keep))).toEqual([{ kind: 'instance', most: 54, limit: 100 }]);
    expect(findAwsProblems(withSecond(other, { keepLast: 60 }))).toMatchObject([
      { id: 'instance-copy-quota', message: expect.stringMatching(/^from day 9 on .* 122 copies/) },
    ]);
  });

  test('a second vault without retention is refused, with a policy and what that deletes', () => {
    expect(findAwsProblems(withSecond(other))).toMatchObject([
      {
        isRefused: true,
        message: expect.stringMatching(/^from day 9 on/),
        remedy: expect.stringMatching(
          /`retention: { keepLast: 12, daily: 14, weekly: 4 }`.*except the newest 12, and the last of each of 14 days and 4 weeks. It deletes dumps too/,
        ),
      },
    ]);
  });

  test.each([1, 2, 5, 20])('the lines that are advised for the second vault of %i nodes end its refusal', (count) => {
    const nodes = Array.from({ length: count }, (_, n) => canton(`n-${n}`));
    const find = (more: object) =>
      findAwsProblems(parse(nodes, { aws, secondVault: { s3: { bucket: 'second', ...other }, ...more } }));

    const lines = find({})[0]?.remedy.match(/(?<=`)(retention|snapshotQuota): [^`]+/g) ?? [];
    const added = parseYaml(lines.join('\n'));

    expect(added.retention.daily).toBeGreaterThan(0);
    expect(find(added)).toEqual([]);
  });

  test('the config check counts snapshots and their copies against one RDS quota if in one account and Region', () => {
    expect(computeCopyBudgets(withSecond(aws, keep))).toMatchObject([{ most: 54, limit: 46 }]);
    expect(summarize(withSecond(aws, keep))).toEqual(['refuse instance-copy-quota acme']);
  });

  test.each([
    ['identities', validator('https://v.example.com/api/validator')],
    [
      'dumps',
      canton('n', { vpc, fargate: { verifyTls: true }, components: { participant: { postgres: { url: secret } } } }),
    ],
  ])('a config is refused if only the main account’s KMS key can decrypt off-site %s', async (_, node) => {
    const secondVault = { s3: { bucket: 'second', ...other }, retention: keep };
    const warn = (encryption?: object) => summarize(parse([node], { aws, secondVault, encryption }));
    expect(warn()).toEqual(['refuse no-recipients acme']);
    expect(warn({ kms: 'alias/backups' })).toEqual(['refuse no-recipients acme']);
    expect(warn({ recipients: [(await generateAgeIdentity()).recipient] })).toEqual([]);
  });

  test('if the config still has the example encryption key, the error says to replace it, not remove it', () => {
    const text = JSON.stringify({ aws, encryption: { recipients: ['age1-put-your-recipient-here'] } });
    expect(findPlaceholders('ledgerhold.yaml', text)[0]?.message).toContain('write your own value');
  });

  test('an off-site vault on a non-AWS S3 server may have a retention and locks of its own', () => {
    const own = { endpoint: 'https://s3.example.com', objectLock: { renew: true } };
    expect(() => withSecond(own, keep)).not.toThrow();
  });

  test('`s3.objectLock` is refused for a bucket that is deployed', () => {
    expect(() => withSecond({ ...other, objectLock: {} }, keep)).toThrow('write this as `aws.objectLock`');
  });
});

describe('subnets in another order', () => {
  const reordered = { ...vpc, subnets: vpc.subnets.toReversed() };
  const group = (second: object) => {
    const config = parse([canton('a', { vpc }), canton('b', { vpc: second })]);
    const stacks = groupNodesIntoStacks(config).map(({ captures }) => Object.keys(captures));
    return { stacks, problems: summarize(config, { isDeploying: true }) };
  };

  test('two nodes that list the same subnets in a different order share an AWS stack, with a warning', () => {
    expect(group(vpc)).toEqual({ stacks: [['a', 'b']], problems: [] });
    expect(group(reordered)).toEqual({ stacks: [['a', 'b']], problems: ['warn vpc-order b'] });
  });

  test('nodes with the same subnets get separate CloudFormation stacks if `stackGroup` differs', () => {
    expect(group({ ...reordered, stackGroup: 'b' })).toEqual({ stacks: [['a'], ['b']], problems: [] });
  });
});

test('deploying to AWS without an alarm email address gives a warning, even if Slack is configured', () => {
  const warn = (notify?: object) => summarize(parse([canton('a')], { aws, notify }), { isDeploying: true });
  expect(warn()).toEqual(['warn notifies-nobody acme']);
  expect(warn({ slack: { url: 'https://chat.example.com/hook' } })).toEqual(['warn notifies-nobody acme']);
  expect(warn({ pager: 'https://pager.example.com/hook' })).toEqual(['warn notifies-nobody acme']);
  expect(warn({ emails: ['ops@example.com'] })).toEqual([]);
});
