import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';

const formatDatabase = (name: string, via: string, stanza: string) =>
  `{ postgres: { url: { env: ${name} }, via: ssh ${via}, pgbackrest: { stanza: ${stanza}, data: /data, backup: true } } }`;

const formatNode = (name: string, appVia: string, appStanza: string) => `
  - name: ${name}
    protocol: canton
    components:
      app: ${formatDatabase(`APP_${name}`, appVia, appStanza)}
      participant: ${formatDatabase(`PARTICIPANT_${name}`, 'one', 'db')}`;

const parse = (nodes: string) => () =>
  parseConfig(
    'ledgerhold.yaml',
    `network: acme\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./key.pem }\nnodes:${nodes}\n`,
  );

test('a node’s databases may share one pgBackRest configuration (stanza), or have one each', () => {
  expect(parse(formatNode('a', 'one', 'db'))).not.toThrow();
  expect(parse(formatNode('a', 'two', 'app'))).not.toThrow();
});

test('two servers of a node cannot have the same pgBackRest stanza name', () => {
  expect(parse(formatNode('a', 'two', 'db'))).toThrow(/this stanza behind another `via`/);
});

test('two nodes cannot share a pgBackRest stanza', () => {
  expect(parse(formatNode('a', 'one', 'db') + formatNode('b', 'one', 'db'))).toThrow(/roll both back/);
});
