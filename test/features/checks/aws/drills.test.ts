import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import { drillsCheck } from '#features/checks/aws/drills.ts';
import type { CheckContext } from '#features/checks/check.ts';

const found = async (drills: string) => {
  const config = parseConfig(
    'ledgerhold.yaml',
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
aws: { account: '111111111111', region: eu-central-1${drills} }
nodes:
  - { name: in-rds, protocol: canton, components: { participant: { rds: a } } }
  - { name: dumped, protocol: canton, components: { participant: { postgres: { url: postgres://db/p } } } }
  - { name: off, protocol: canton, enabled: false, components: { participant: { postgres: { url: postgres://db/q } } } }
`,
  );
  const findings = await drillsCheck.run({ config } as unknown as CheckContext);
  return findings.map((each) => ({ ...each, remedy: each.remedy && renderRemedy(each.remedy, PLAIN_SETUP).remedy }));
};

test('a node without restore tests on AWS gets a warning with a remedy', async () => {
  expect(await found(', drills: { every: 30 days }')).toEqual([
    { level: 'ok', text: 'in-rds' },
    {
      level: 'warn',
      problem: 'RESTORE_TEST_UNSUPPORTED',
      nodes: ['dumped'],
      text: 'AWS does not test restores of dumped, which has no database in RDS',
      remedy: expect.stringMatching(/ledgerhold restore test --node dumped.*Fargate/),
    },
  ]);
});

test('doctor reports nothing about restore tests on AWS if they are turned off', async () => {
  expect(await found('')).toEqual([]);
});
