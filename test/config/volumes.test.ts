import { expect, test } from '@jest/globals';
import { ConfigInvalid, parseConfig } from '../../src/config/parse.ts';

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

test('a volume is snapshotted only if the config says how its writers are stopped', () => {
  const node = parsed('canton', '    quiesce: { stop: ./stop.sh, start: ./start.sh }').nodes[0];
  expect(node).toMatchObject({ components: { participant: { postgres: { volume: { readyWithin: 3600 } } } } });
  let error: unknown;
  try {
    parsed('canton');
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toBeInstanceOf(ConfigInvalid);
  expect(error).toMatchObject({
    problems: [
      {
        path: 'nodes[0].components.participant.postgres.volume',
        message: expect.stringMatching(/needs `quiesce`/),
      },
    ],
  });
});
