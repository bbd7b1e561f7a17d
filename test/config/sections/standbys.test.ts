import { expect, test } from '@jest/globals';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { findAwsProblems } from '#config/aws/problems.ts';
import type { SetNode } from '#config/nodes.ts';
import { parseConfig } from '#config/parse.ts';
import { findSharedMoment } from '#config/sections/standbys.ts';
import { countConcurrentDumps } from '#config/sets/concurrent-dumps.ts';

const SECRET = { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:standby-AbCdEf' };
const IN_FARGATE = {
  fargate: {},
  vpc: { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] },
};
const dumpFrom = { url: 'postgres://backup@standby.example.com/any' };
const at = (database: string, login = 'backup@db.example.com') => ({
  postgres: { url: `postgres://${login}/${database}` },
});

const parse = (components: object, keys: object = {}) =>
  parseConfig(
    'ledgerhold.yaml',
    JSON.stringify({
      network: 'acme',
      vault: { folder: './vault' },
      encryption: 'none',
      signing: { keyFile: './key.pem' },
      nodes: [{ name: 'one', protocol: 'canton', components, ...keys }],
    }),
  );
const parseNode = (components: object, keys: object = {}) => parse(components, keys).nodes[0] as SetNode;

test.each([
  { rds: 'one-db' },
  { postgres: { ...at('participant').postgres, volume: { claim: 'data', namespace: 'ledger' } } },
  { postgres: { ...at('participant').postgres, pgbackrest: { stanza: 'main', data: '/data', backup: true } } },
])('`dumpFrom` is refused beside %j, which is not dumped', (source) => {
  expect(() => parse({ participant: { ...source, dumpFrom } })).toThrow(/participant\.dumpFrom: .*not by dumps/);
});

test('a password in the address of `dumpFrom` is refused', () => {
  const withPassword = { url: 'postgres://backup:word@standby/any' };
  expect(() => parse({ participant: { ...at('participant'), dumpFrom: withPassword } })).toThrow(/has a password/);
});

const pair = { participant: at('participant'), cantonbft: at('cantonbft'), sequencer: at('sequencer') };

test('an orderer and its sequencer stay on their primaries, unless tasks dump them apart', () => {
  const listShared = (node: SetNode) => Object.keys(pair).filter((name) => findSharedMoment(node, name));

  expect(listShared(parseNode(pair))).toEqual(['cantonbft', 'sequencer']);
  expect(listShared(parseNode(pair, IN_FARGATE))).toEqual([]);
});

test('a required standby is refused where it would fail every backup', () => {
  const required = { dumpFrom: { ...dumpFrom, required: true } };
  const quiesce = { stop: 'true', start: 'true' };

  expect(() => parse({ ...pair, sequencer: { ...pair.sequencer, ...required } })).toThrow(/orderer and its sequencer/);
  expect(() => parse({ participant: { ...at('participant'), ...required } }, { quiesce })).toThrow(/with `quiesce`/);
  expect(() => parse({ participant: { ...at('participant'), dumpFrom } }, { quiesce })).not.toThrow();
});

test('a dump task gets the standby, and the IAM login of the primary', () => {
  const postgres = { ...at('participant').postgres, password: { rdsIam: true } };
  const components = {
    participant: { postgres, dumpFrom },
    app: { ...at('app'), dumpFrom: { url: SECRET, required: true } },
  };

  expect(getCaptureSources(parse(components, IN_FARGATE))['one']).toMatchObject({
    participant: { dump: { database: { standby: { ...dumpFrom, password: { rdsIam: true } } } } },
    app: { dump: { database: { standby: { urlSecretArn: SECRET.secretsManager, required: true } } } },
  });
});

test.each([
  [{ url: { env: 'STANDBY' } }, { id: 'standby-unusable', severity: 'warn' }],
  [
    { ...dumpFrom, via: 'docker exec -i db', required: true },
    { id: 'standby-unusable', severity: 'fail' },
  ],
  [{ url: 'postgres://backup@localhost/any' }, { message: expect.stringMatching(/come from the primary/) }],
])('a deployment reports that a task cannot use the standby %j', (standby, problem) => {
  const config = parse({ participant: { ...at('participant'), dumpFrom: standby } }, IN_FARGATE);
  expect(findAwsProblems(config, { isDeploying: true })).toContainEqual(expect.objectContaining(problem));
});

test('only the dumps of the same wave and server share a dump’s connections', () => {
  const components = {
    participant: at('participant'),
    same: { role: 'participant', ...at('same', 'backup@db.example.com:5432') },
    user: { role: 'participant', ...at('user', 'other@db.example.com') },
    far: { role: 'participant', ...at('far', 'backup@far.example.com') },
    hidden: { role: 'participant', postgres: { url: SECRET } },
    sequencer: at('sequencer'),
  };
  const node = parseNode(components, { dumpJobs: 4 });
  const resolved = new Map([['hidden', { url: 'postgres://backup@far.example.com/hidden' }]]);

  expect(countConcurrentDumps(node, 'participant')).toEqual({ server: 3, role: 2 });
  expect(countConcurrentDumps(node, 'participant', resolved)).toEqual({ server: 2, role: 1 });
  expect(countConcurrentDumps(node, 'sequencer')).toBeUndefined();
});
