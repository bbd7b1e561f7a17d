import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';

const NODE = '{ name: p-1, protocol: canton, components: { participant: { rds: a } } }';
const config = ({ network = 'acme', nodes = `[${NODE}]`, more = '' }) =>
  `network: ${network}\nvault: { folder: vault }\nsigning: { keyFile: key.pem }\nencryption: none\nnodes: ${nodes}\n${more}`;

test.each([
  [{ nodes: '[]' }, 'nodes: should not be empty'],
  [{ more: 'secondVault: { folder: "" }' }, 'secondVault.folder: should not be empty'],
  [{ network: 'a'.repeat(41) }, 'network: write at most 40 characters'],
  [{ more: 'secondVault: { s3: { bucket: ab } }' }, 'secondVault.s3.bucket: write at least 3 characters'],
  [{ more: 'retention: { keepLast: 0 }' }, 'retention.keepLast: write at least 1 (it says 0)'],
  [{ more: 'retention: { keepLast: 100000 }' }, 'retention.keepLast: write at most 10000 (it says 100000)'],
  [{ more: `notify: { emails: [${Array(21).fill('a@example.com').join(', ')}] }` }, 'write at most 20 entries'],
])('a config value out of bounds is refused in plain words: %j', (parts, words) => {
  expect(() => parseConfig('ledgerhold.yaml', config(parts))).toThrow(words);
  expect(() => parseConfig('ledgerhold.yaml', config({}))).not.toThrow();
});
