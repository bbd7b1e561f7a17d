import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { SET_NODE } from '../support/status-folder.ts';

const parse = (line: string) =>
  parseConfig(
    'ledgerhold.yaml',
    `network: acme\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./key.pem }\nnodes: [${SET_NODE}]\n${line}\n`,
  );
const formatLock = (records: string) =>
  `aws: { account: '111111111111', region: eu-central-1, objectLock: { records: ${records} } }`;

test.each([
  ['7 years', 7 * 366],
  ['6 months', 6 * 31],
  ['2 weeks', 14],
  ['1440m', 1],
])('a lock of %s lasts %d days', (records, days) => {
  expect(parse(formatLock(records)).aws?.objectLock?.records).toBe(days);
});

test('a lock must last whole days', () => {
  expect(() => parse(formatLock('36 hours'))).toThrow('write whole days');
});

test.each([
  'retention: { within: 2 }',
  'retention: { daily: 1, history: 7 }',
  'restoreTests: { every: 7 }',
  'readBack: { perDay: 100 }',
  formatLock('365'),
])('a bare number is asked for its unit: %s', (line) => {
  expect(() => parse(line)).toThrow('add a unit');
});
