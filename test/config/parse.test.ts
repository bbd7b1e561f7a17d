import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { findAwsProblems } from '#config/aws/problems.ts';
import { ConfigInvalid, parseConfig } from '#config/parse.ts';
import type { ConfigProblem } from '#config/yaml/source-map.ts';

const example = (name: string) =>
  readFileSync(new URL(`../../examples/${name}/ledgerhold.yaml`, import.meta.url), 'utf8');
const splice = example('splice-validator');

/** Text with one change; throws if the change meets nothing, so that no case is empty. */
function changed(text: string, from: string, to: string): string {
  if (!text.includes(from)) throw new Error(`the example has no ${from}`);
  return text.replace(from, to);
}

function problemsOf(text: string): readonly ConfigProblem[] {
  try {
    parseConfig('ledgerhold.yaml', text);
  } catch (error) {
    if (error instanceof ConfigInvalid) return error.problems;
    throw error;
  }
  throw new Error('it was accepted');
}

const lineOf = (text: string, words: string): number => text.split('\n').findIndex((line) => line.includes(words)) + 1;

describe('parseConfig', () => {
  test.each(['splice-validator', 'canton-synchronizer'])('the config parser accepts the example %s', (name) => {
    expect(parseConfig('ledgerhold.yaml', example(name)).nodes).toHaveLength(1);
  });

  test('the config parser reads durations as seconds and rates as bytes, and fills in defaults', () => {
    const text = changed(splice, 'every: 4 hours', 'every: 90 minutes\n    rateLimit: 20 MiB/s');
    const { nodes, timeZone } = parseConfig('ledgerhold.yaml', text);
    expect(nodes[0]).toMatchObject({ every: 5400, rateLimit: 20 * 2 ** 20, maxSpread: 21_600, enabled: true });
    expect(timeZone).toBe('UTC');
  });

  test('the config parser accepts a config with a chain, consortium members and notifications', () => {
    const text = `
network: acme-prod
vault: { s3: { bucket: acme-backups, prefix: ledgers, region: eu-central-1, account: '111111111111' } }
secondVault: { folder: /mnt/second }
encryption: { kms: alias/ledgerhold }
signing: { kms: alias/ledgerhold-signing }
nodes:
  - name: consortium
    protocol: ethereum
    client: quorum
    monitor: { rpc: http://10.0.0.5:8545 }
    validators: [{ name: bank-a, rpc: http://10.0.0.6:8545 }, { name: bank-b, rpc: { env: BANK_B_RPC } }]
    agreement: all
    timesADay: 4
    enabled: false
members:
  - { id: bank-a, account: '111111111111', bucket: bank-a-ledger, region: eu-central-1 }
  - { id: bank-b, folder: ./bank-b }
  - { id: bank-c, account: '222222222222' }
retention: { keepLast: 12, daily: 14, weekly: 2 }
notify: { webhook: { url: https://hooks.example.com/x, secret: { env: HOOK } }, deadMansSwitch: { url: https://ping.example.com } }
`;
    expect(parseConfig('ledgerhold.yaml', text).members).toHaveLength(3);
  });
});

describe('a config that is not valid', () => {
  test.each([
    ['an unknown key', 'via: docker', 'viaa: docker', 'nodes[0].components.validator-app.postgres.viaa', 'via'],
    ['an unknown key at the root', 'timeZone:', 'timezone:', 'timezone', 'timeZone'],
    ['an unknown protocol', 'protocol: splice', 'protocol: splise', 'nodes[0].protocol', 'splice'],
    ['a wrong type', 'keepLast: 12', 'keepLast: twelve', 'retention.keepLast', undefined],
    ['a wrong unit', 'every: 4 hours', 'every: 4 moons', 'nodes[0].every', undefined],
    ['an invalid time zone', 'timeZone: UTC', 'timeZone: Mars/Base', 'timeZone', undefined],
    ['a vault with two locations', '{ folder: ./vault }', '{ folder: ./v, s3: { bucket: abc } }', 'vault', undefined],
    ['a signing section without a key', '{ keyFile: ./signing-key.pem }', '{}', 'signing', undefined],
    ['an unknown component', 'validator-app:', 'validator-ap:', 'nodes[0].components.validator-ap', undefined],
    ['an invalid node name', 'name: validator-1', 'name: Validator_1', 'nodes[0].name', undefined],
    [
      'an account with 11 digits',
      '{ folder: ./vault }',
      '{ s3: { bucket: abc, account: 11111111111 } }',
      'vault.s3.account',
      undefined,
    ],
  ])('%s in a config is reported with its line, path and any spelling hint', (_what, from, to, path, nearest) => {
    const text = changed(splice, from, to);
    const problem = problemsOf(text).find((each) => each.path === path);
    expect(problem).toMatchObject({ file: 'ledgerhold.yaml', path });
    expect(problem?.line).toBe(lineOf(text, to.split('\n')[0] ?? ''));
    expect(problem?.nearest).toBe(nearest);
  });

  test('all config problems are reported at once, in file order', () => {
    const text = changed(changed(splice, 'network:', 'netwrok:'), 'protocol: splice', 'protocol: corda');
    expect(problemsOf(text).map(({ path }) => path)).toEqual(['network', 'netwrok', 'nodes[0].protocol']);
  });

  describe('a second vault in S3 for an AWS deployment', () => {
    const aws = "aws: { account: '111111111111', region: eu-central-1 }";
    const withSecond = (s3: string, deployed = aws) => `${splice}\n${deployed}\nsecondVault: { s3: ${s3} }\n`;

    test.each([
      ['an account', '{ bucket: second, region: eu-west-1 }'],
      ['a Region', "{ bucket: second, account: '222222222222' }"],
    ])('a config for AWS is refused if its off-site S3 vault lacks %s', (what, s3) => {
      const problems = problemsOf(withSecond(s3));
      expect(problems).toMatchObject([{ path: 'secondVault.s3' }]);
      expect(problems[0]?.message).toContain(
        `write the ${what.split(' ')[1]?.toLowerCase()} of the second vault's bucket`,
      );
    });

    test('an off-site S3 vault configured without account and Region gets an error for each', () => {
      expect(problemsOf(withSecond('{ bucket: second }'))).toHaveLength(2);
    });

    test('an off-site S3 bucket is accepted in the config with or without an AWS account and Region', () => {
      for (const text of [
        withSecond("{ bucket: second, region: eu-west-1, account: '222222222222' }"),
        withSecond('{ bucket: second, endpoint: https://s3.example.com }'),
        withSecond('{ bucket: second }', ''),
      ]) {
        expect(parseConfig('ledgerhold.yaml', text).secondVault?.s3?.bucket).toBe('second');
      }
    });
  });

  test('with the Region in IAM role names, a network name over 28 characters is refused as too long', () => {
    const aws = "aws: { account: '111111111111', region: eu-central-1, regionInNames: true }";
    const named = (length: number) => `${splice.replace(/^network: .*$/m, `network: ${'n'.repeat(length)}`)}\n${aws}\n`;
    expect(parseConfig('ledgerhold.yaml', named(28)).network).toHaveLength(28);
    expect(problemsOf(named(29))).toMatchObject([
      { path: 'network', message: expect.stringContaining('28 characters') },
    ]);
  });

  test('a config error points at the column of the value', () => {
    const text = changed(splice, 'every: 4 hours', 'every: soon');
    const [problem] = problemsOf(text);
    expect(problem).toMatchObject({ column: 12, value: '"soon"' });
  });

  test.each(['30 seconds', '60 days'])(
    'the config rejects %s as the maximum time between a backup’s dumps',
    (maxSpread) => {
      const [problem] = problemsOf(changed(splice, 'every: 4 hours', `maxSpread: ${maxSpread}`));
      expect(problem).toMatchObject({ path: 'nodes[0].maxSpread', message: 'write a time from 1 minute to 2 days' });
    },
  );

  test('a config error says which required section is missing', () => {
    const text = splice.replace(/ {6}participant:\n(?: {8}.*\n)+/, '');
    expect(
      problemsOf(text)
        .map(({ message }) => message)
        .join(),
    ).toContain('no component is the participant');
  });

  test('a config is refused if it lists the same database twice for one node', () => {
    const [problem] = problemsOf(changed(splice, 'localhost/participant', 'localhost/validator'));
    expect(problem).toMatchObject({ path: 'nodes[0].components.participant' });
    expect(problem?.message).toContain('the same database');
  });

  test('a config is refused when two nodes have the same name', () => {
    const node = splice.slice(splice.indexOf('  - name: validator-1'), splice.indexOf('# Kept:'));
    const [problem] = problemsOf(changed(splice, '# Kept:', `${node}\n# Kept:`));
    expect(problem).toMatchObject({ path: 'nodes[1].name', message: 'another node has this name' });
  });

  test.each([
    [
      'a plain-text secret',
      '{ unsafe: { user: ledger-api-user, audience: https://validator.example.com } }',
      '{ tokenUrl: https://t.example.com, clientId: me, clientSecret: hunter2-sentinel }',
    ],
    [
      'a password in an address',
      'postgres://cnadmin@localhost/validator',
      'postgres://cnadmin:hunter2-sentinel@localhost/validator',
    ],
  ])('%s in a config is refused, and not quoted in the error', (_what, from, to) => {
    const problems = problemsOf(changed(splice, from, to));
    expect(problems.length).toBeGreaterThan(0);
    expect(JSON.stringify(problems)).not.toContain('hunter2-sentinel');
  });

  test.each(['localhost:PORT/validator', 'local host/validator'])(
    '%s is rejected as an address, and the error shows no password',
    (place) => {
      const problems = problemsOf(changed(splice, 'localhost/validator', place));
      expect(problems.map(({ message }) => message)).toEqual([
        expect.stringContaining('write postgres://user@host:port'),
      ]);
    },
  );

  test.each([
    ['invalid YAML', 'nodes: [1\nb: }'],
    ['a duplicate key', 'network: a\nnetwork: b'],
    ['nothing', ''],
    ['an alias without an anchor', 'network: *gone'],
  ])('%s in a config is reported with a line number', (_what, text) => {
    expect(problemsOf(text)[0]?.line).toBeGreaterThan(0);
  });
});

test.each([
  ['s3: { bucket: "s3://backups/x" }', 'write only the name of the bucket'],
  ['s3: { bucket: backups, endpoint: "localhost:9000" }', 'write a web address'],
  ['s3: { bucket: backups, credentials: { accessKeyId: { env: A }, secretAccessKey: hunter2 } }', '{ env: NAME }'],
  ['folder: *hunter2', 'in quotes'],
])('the error for the invalid vault setting { %s } gives a fix, and leaks no secret', (vault, remedy) => {
  const problems = JSON.stringify(problemsOf(`${splice}\nsecondVault: { ${vault} }\n`));
  expect(problems).toContain(remedy);
  expect(problems).not.toContain('hunter2');
});

test.each(['012345678901', '0123-4567-8901', "'0123 4567 8901'"])('the account id %s keeps its leading zero', (id) => {
  const text = changed(splice, '{ folder: ./vault }', `{ s3: { bucket: abc, account: ${id} } }`);
  expect(parseConfig('ledgerhold.yaml', text).vault.s3?.account).toBe('012345678901');
});

test.each([
  ['eu-wset-1', 1],
  ['ue-west-1', 1],
  ['ap-southeast-7', 0],
  ['us-gov-east-1', 0],
  ['eusc-de-east-1', 0],
])('the Region %s gives %d warnings about its spelling', (region, count) => {
  const text = `${splice}\naws: { account: '111111111111', region: ${region} }`;
  const problems = findAwsProblems(parseConfig('ledgerhold.yaml', text), { isDeploying: true });
  expect(problems.filter(({ id }) => id === 'unknown-region')).toHaveLength(count);
});

test('the error for a bare key ARN shows the form with `kmsKey`', () => {
  const text = 'vault: { s3: { bucket: first, serverSideEncryption: "arn:aws:kms:eu-west-1:111111111111:key/a" } }';
  expect(problemsOf(text).map(({ message }) => message)).toContain('write AES256, aws:kms or { kmsKey: ARN }');
});
