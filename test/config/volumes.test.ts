import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';

const parsed = (protocol: string, more = '') =>
  parseConfig(
    'ledgerhold.yaml',
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: node-1
    protocol: ${protocol}
${more}
    components:
      participant: { postgres: { url: 'postgres://db/p', volume: { namespace: canton, claim: pg-data } } }
      sequencer: { postgres: { url: 'postgres://db/s' } }
`,
  );

test.each(['', '    quiesce: { stop: ./stop.sh, start: ./start.sh }'])(
  'the config accepts volume snapshots with or without stopping the node: "%s"',
  (quiesce) => {
    const node = parsed('canton', quiesce).nodes[0];
    expect(node).toMatchObject({ components: { participant: { postgres: { volume: { readyWithin: 3600 } } } } });
  },
);
