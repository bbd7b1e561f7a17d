import { expect, test } from '@jest/globals';
import { findColdStorageWarning, findTransition } from '#config/aws/cold-storage.ts';
import { parseConfig } from '#config/parse.ts';
import { explainHarmfulRules } from '#core/storage/lifecycle-rules.ts';

const AWS = "aws: { account: '111111111111', region: eu-central-1 }";
const DUMPED = "protocol: canton, components: { participant: { postgres: { url: 'postgres://127.0.0.1/p' } } }";

const parse = (settings: string, aws = AWS) =>
  parseConfig(
    'ledgerhold.yaml',
    `network: acme
vault: { folder: ./vault }
secondVault: { s3: { bucket: second, account: '222222222222', region: eu-west-1 }, ${settings} }
encryption: none
signing: { keyFile: ./key.pem }
${aws}
nodes:
  - { name: often, ${DUMPED} }
  - { name: seldom, every: 20 days, ${DUMPED} }
  - { name: chain, protocol: ethereum, client: geth, monitor: { rpc: 'http://127.0.0.1:1' }, validators: [{ name: a, rpc: 'http://127.0.0.1:2' }] }
`,
  );

test.each([
  ['', [undefined, undefined, undefined]],
  ['coldStorage: { after: 30 days }', [30, 40, undefined]],
  ['coldStorage: { after: 3 months, storageClass: STANDARD_IA }', [93, 93, 93]],
])('nothing moves unasked, and nothing that the newest backup needs is archived: %s', (settings, days) => {
  const config = parse(settings);
  expect(config.nodes.map((node) => findTransition(config, node)?.afterDays)).toEqual(days);
});

test.each([
  ['coldStorage: { after: 7 days }', AWS, /at least 30 days/],
  ['coldStorage: { after: 30 days, storageClass: ONEZONE_IA }', AWS, /DEEP_ARCHIVE/],
  ['coldStorage: { after: 30 days }', '', /give the bucket a lifecycle rule/],
])('%s is refused with "%s"', (settings, aws, message) => {
  expect(() => parse(settings, aws)).toThrow(message);
});

test('a setting that saves less than it seems to gets a warning', () => {
  const warn = (settings: string) => findColdStorageWarning(parse(settings))?.message;
  expect(warn('coldStorage: { after: 30 days }')).toBeUndefined();
  expect(warn('coldStorage: { after: 30 days, storageClass: GLACIER_IR }')).toMatch(/\$32\.14 .* \$19\.00/);
  expect(warn('coldStorage: { after: 30 days }, retention: { daily: 40, history: 7 years }')).toMatch(/none expires/);
});

test.each([
  ['daily: 3', 'daily: 3', expect.stringContaining('expire before they are 90 days old')],
  ['daily: 3', 'monthly: 12', undefined],
  ['yearly: 7', 'daily: 3', undefined],
])('backups must be kept long enough to move, with %s in the first vault and %s in the second', (first, own, text) => {
  const config = parse(`coldStorage: { after: 90 days }, retention: { ${own} }`, `${AWS}\nretention: { ${first} }`);
  expect(findColdStorageWarning(config)?.message).toEqual(text);
});

test('the stack’s rules are accepted when the second vault becomes the first', () => {
  const rule = { prefix: 'acme/sets/often/runs/', needsTags: false, expires: false, storageClasses: ['GLACIER'] };
  expect(explainHarmfulRules('second', 'acme/', [{ ...rule, id: 'ledgerhold-cold-often' }])).toEqual([]);
  expect(explainHarmfulRules('second', 'acme/', [{ ...rule, id: 'mine' }])).toHaveLength(1);
});
