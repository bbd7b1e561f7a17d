import { describe, expect, test } from '@jest/globals';
import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { ConfigInvalid, parseConfig } from '#config/parse.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { requireNamedOrOnlyNode, selectNamedOrEnabledNodes } from '#features/shared/config.ts';

const config = ({ name = 'consortium', client = 'quorum', more = '', second = '' } = {}) =>
  parseConfig(
    'c.yaml',
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
${more}
nodes:
  - name: ${name}
    enabled: true
    protocol: ethereum
    client: ${client}
    monitor: { rpc: "http://127.0.0.1:8545" }
    validators: [ { name: bank-a, rpc: "http://127.0.0.1:8546" } ]
    timesADay: 2
    components: { tessera: { postgres: { url: "postgres://t@127.0.0.1/tessera" } } }
${second}`,
  );

describe('a chain’s private payloads in the config', () => {
  test('a chain’s private-transaction (Tessera) database is backed up on the chain’s schedule', () => {
    const [payloads, another] = listChainCompanionNodes(config());
    expect(payloads).toMatchObject({ name: 'consortium-tessera', protocol: 'tessera', enabled: true });
    expect(another).toBeUndefined();
    expect(payloads && getIntervalSeconds(payloads)).toBe(12 * 3600);
  });

  test('a chain’s Tessera database is selected with the chain by default, and alone if it is named', () => {
    expect(selectNamedOrEnabledNodes(config(), undefined).map(({ name }) => name)).toEqual([
      'consortium',
      'consortium-tessera',
    ]);
    expect(requireNamedOrOnlyNode(config(), undefined).name).toBe('consortium');
    expect(selectNamedOrEnabledNodes(config(), 'consortium-tessera').map(({ name }) => name)).toEqual([
      'consortium-tessera',
    ]);
  });

  test.each([
    ['a client that has no Tessera', { client: 'geth' }, 'client quorum'],
    ['a chain name too long for the payloads’ suffix', { name: 'a'.repeat(17) }, 'at most 16 characters'],
    [
      'a deployment on AWS, which cannot back them up',
      { more: 'aws: { account: "123456789012", region: eu-central-1 }' },
      'not on AWS',
    ],
    [
      'another node of that name',
      {
        second: `  - name: consortium-tessera
    protocol: canton
    components: { participant: { postgres: { url: "postgres://p@127.0.0.1/p" } } }`,
      },
      'this name is used for the backups',
    ],
  ])('the config for backing up private transactions (Tessera) is refused with %s', (_, given, message) => {
    expect(() => config(given)).toThrow(ConfigInvalid);
    expect(() => config(given)).toThrow(message);
  });
});
