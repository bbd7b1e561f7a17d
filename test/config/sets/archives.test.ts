import { expect, test } from '@jest/globals';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { planDrillTasks } from '#config/aws/drill-tasks.ts';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { listRdsNodes } from '#config/aws/snapshots.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { selectLedgerNodes } from '#config/sets/archives.ts';
import { getOwnRetentions } from '#core/retention/node-settings.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';

const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login-AbCdEf';
const VPC = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const ARCHIVE = { every: '3 days', retention: { yearly: 7, history: '7 years' }, vpc: VPC };
const AWS = { account: '111111111111', region: 'eu-central-1' };

const inRds = (rds: string) => ({ rds, positions: { url: { secretsManager: SECRET }, databaseName: rds } });
const VALIDATOR = {
  name: 'bank',
  protocol: 'splice',
  identities: {
    url: 'https://wallet.example.com/api/validator',
    auth: { tokenUrl: 'https://auth.example.com/token', clientId: 'backup', clientSecret: { secretsManager: SECRET } },
  },
  components: { 'validator-app': inRds('app'), participant: inRds('participant') },
  archive: ARCHIVE,
};
const OTHER = { name: 'other', protocol: 'canton', components: { participant: { rds: 'other' } } };

const parse = (nodes: readonly object[], rest: object = { aws: AWS }) =>
  parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify({ network: 'acme', nodes, ...rest }));

test('an archive is a node with its own schedule and retention, which dumps with verified TLS and downloads no keys', () => {
  const config = parse([VALIDATOR]);
  expect(config.nodes[1]).toMatchObject({ name: 'bank-archive', every: 3 * 86_400 });
  expect(getOwnRetentions(config.nodes).get('bank-archive')).toMatchObject({ yearly: 7 });
  expect(getCaptureSources(config)['bank-archive']).toMatchObject({
    identities: { keptIdentities: { keptElsewhere: 'the backups of bank' } },
    participant: { dump: { database: { verifyTls: true, rds: { node: 'bank', id: 'participant', login: SECRET } } } },
  });
  expect(listRdsNodes(config)).toHaveLength(1);
  expect(requireNamedOrOnlyNode(config, undefined).name).toBe('bank');
});

test('an archive without `retention` is kept for ever, whatever the network’s policy is', () => {
  const node = { ...VALIDATOR, archive: { ...ARCHIVE, retention: undefined } };
  expect(getOwnRetentions(parse([node], { aws: AWS, retention: { keepLast: 2 } }).nodes).get('bank-archive')).toEqual(
    {},
  );
});

test('adding an archive moves no node into another stack', () => {
  const listGroups = (nodes: readonly object[]) =>
    groupNodesIntoStacks(parse(nodes)).map(({ captures }) => Object.keys(captures));
  const others = [{ ...OTHER, vpc: VPC }];
  const before = listGroups([{ ...VALIDATOR, archive: undefined }, ...others]);
  expect(listGroups([VALIDATOR, ...others])).toEqual([...before, ['bank-archive']]);
});

test('a network has either a node or its archive, never both', () => {
  const config = parse([VALIDATOR, OTHER]);
  const listNames = (...restored: string[]) => selectLedgerNodes(config, restored).map(({ name }) => name);
  expect(listNames()).toEqual(['bank', 'other']);
  expect(listNames('bank')).toEqual(['bank', 'other']);
  expect(listNames('bank-archive/participant')).toEqual(['bank-archive', 'other']);
});

test('restore tests include archives without `fargate`, and no other dumps', () => {
  const components = { participant: { postgres: { url: { secretsManager: SECRET } } } };
  const dumped = { ...OTHER, vpc: VPC, fargate: {}, components };
  const config = parse([VALIDATOR, dumped], { aws: { ...AWS, drills: { every: '30 days' } } });
  expect(planDrillTasks(config)?.nodes.map(({ node }) => node)).toEqual(['bank-archive']);
  expect(planDrillTasks(parse([VALIDATOR]))).toBeUndefined();
});

test.each([
  [
    'is not shorter than the pruning window',
    { pruningWindow: '3 days' },
    /archive.every: the node prunes after 3 days/,
  ],
  ['is due every minute', { archive: { ...ARCHIVE, every: '1m' } }, /archive.every: write at least 1 hour/],
  ['has no network', { archive: { ...ARCHIVE, vpc: undefined } }, /archive: the dump tasks need a network/],
  ['has no schedule on AWS', { archive: { ...ARCHIVE, every: '36 hours' } }, /nodes\[0].archive.every: .*EventBridge/],
  ['turns verification off', { archive: { ...ARCHIVE, fargate: { verifyTls: false } } }, /always verifies/],
  ['has no login', { components: { ...VALIDATOR.components, participant: { rds: 'p' } } }, /archive needs credentials/],
  ['has too long a name', { name: 'b'.repeat(17) }, /too long: .* at most 16 characters/],
])('an archive that %s is refused', (_, change, message) => {
  expect(() => parse([{ ...VALIDATOR, ...change }])).toThrow(message);
});

test('an archive is refused without `aws`, and if its name is taken', () => {
  expect(() => parse([VALIDATOR], {})).toThrow(/in a config with `aws`/);
  expect(() => parse([VALIDATOR, { ...OTHER, name: 'bank-archive' }])).toThrow(/which another node has/);
});
