import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { type ProgramResult, runJson } from '../support/cli/fixture.ts';

interface Listener {
  readonly port: number;
  readonly calls: number;
  stop(): void;
}

/** Answers nobody, and counts who comes: every service and database of the config is here. */
async function listener(): Promise<Listener> {
  let calls = 0;
  const server: Server = createServer((socket) => {
    calls += 1;
    socket.destroy();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new TypeError('a TCP server without a port');
  return {
    port: address.port,
    get calls() {
      return calls;
    },
    stop: () => void server.close(),
  };
}

/** Each: what is wrong, the lines changed, the place named, and what is said of it. */
const BAD: readonly (readonly [what: string, from: string | RegExp, to: string, place: RegExp, says: RegExp])[] = [
  ['a component that the protocol does not know', 'participant: {', 'particpant: {', /:22:7/, /participant/],
  [
    'a role that the protocol does not know',
    'postgres: { url: postgres://u@',
    'role: mediator, postgres: { url: postgres://u@',
    /:21:7/,
    /mediator/,
  ],
  ['one database for two components', '/participant }', '/app }', /:22:7/, /app/],
  ['a missing component', /^ {6}participant.*\n/m, '', /:\d+:\d+/, /participant/],
  ['an interval without a unit', 'every: 4 hours', 'every: 4', /:11:12/, /4/],
  ['a list where a mapping belongs', 'vault: { folder: ./vault }', 'vault: [./vault]', /:2:8/, /vault/],
  ['an unknown key', 'every: 4 hours', 'evry: 4 hours', /:11:5/, /did you mean every/],
  ['an unknown top-level key', 'network: acme', 'netwerk: acme', /:1:1/, /did you mean network/],
  ['two vaults at once', '{ folder: ./vault }', '{ folder: ./vault, s3: { bucket: abc } }', /:2:8/, /exactly one/],
  ['a password in the file', 'postgres://u@', 'postgres://u:sentinel-pw@', /:21:\d+/, /password/],
  ['a duplicate node', /(nodes:\n)([^]*)$/, '$1$2$2', /:23:11/, /another node/],
  ['a duplicate key', 'network: acme', 'network: acme\nnetwork: acme', /:2:1/, /unique/],
  ['invalid YAML', 'nodes:', 'nodes: ]', /:8:8/, /./],
  [
    'a mapping that contains itself',
    'timeZone: UTC',
    'retention: &a { keepLast: 1, daily: *a }',
    /:7:\d+/,
    /daily|itself|number/,
  ],
  ['a YAML alias without an anchor', 'timeZone: UTC', 'timeZone: *nowhere', /:7:11/, /no anchor/],
  ['an invalid participant id', 'protocol: splice', 'protocol: splice\n    participant: PAR::short', /:11:18/, /1220/],
  ['an unknown protocol', 'protocol: splice', 'protocol: splic', /:10:15/, /splice/],
  ['an invalid time zone', 'timeZone: UTC', 'timeZone: Mars', /:7:11/, /Mars/],
  ['an invalid age recipient', /age1[a-z0-9]+/, 'AGE-SECRET-KEY-1SENTINEL', /:4:16/, /private key/],
];

describe('an invalid config', () => {
  let folder: string;
  let there: Listener;
  let good: string;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-bad-'));
    there = await listener();
    await writeFile(join(folder, 'ledgerhold.yaml'), '');
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const at = `127.0.0.1:${there.port}`;
    good = `network: acme
vault: { folder: ./vault }
encryption:
  recipients: [${(await generateAgeIdentity()).recipient}]
signing: { keyFile: ./signing-key.pem }
# For schedules
timeZone: UTC
nodes:
  - name: validator-1
    protocol: splice
    every: 4 hours
    identities:
      url: http://${at}/api/validator
      auth:
        tokenUrl: http://${at}/token
        clientId: backup
        clientSecret: { env: SECRET }
        audience: validator
    # Captured in this order
    components:
      validator-app: { postgres: { url: postgres://u@${at}/app } }
      participant: { postgres: { url: postgres://u@${at}/participant } }
`;
  });
  afterAll(async () => {
    there.stop();
    await rm(folder, { recursive: true, force: true });
  });

  async function cli(yaml: string, args: readonly string[]): Promise<ProgramResult> {
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
    return runJson(args, { cwd: folder, env: { ...process.env, SECRET: 'word' } });
  }

  test.each(BAD)(
    'a config with %s gives exit code 2 and the line number, and nothing is written',
    async (_what, from, to, place, says) => {
      const yaml = good.replace(from, to);
      expect(yaml).not.toBe(good);
      const before = { calls: there.calls, files: await readdir(folder) };
      const result = await cli(yaml, ['backup']);
      expect(result).toMatchObject({ status: 2, json: { ok: false, code: 'CONFIG_INVALID' } });
      const { name, message = '', remedy } = result.json.error ?? {};
      expect({ name, remedy }).toEqual({ name: 'ConfigInvalid', remedy: expect.stringMatching(/\w/) });
      expect(message).toMatch(new RegExp(`ledgerhold\\.yaml${place.source} `));
      expect(message).toMatch(says);
      expect(result.stdout + result.stderr).not.toMatch(/sentinel/i);
      expect({ calls: there.calls, files: await readdir(folder) }).toEqual(before);
    },
  );

  test.each([[['plan']], [['doctor']], [['status']], [['drill']], [['serve', '--once']]])(
    'the command %s refuses a config with a misspelled key, and contacts no server',
    async (verb) => {
      const before = there.calls;
      expect(await cli(good.replace('every', 'evry'), verb)).toMatchObject({ status: 2 });
      expect(there.calls).toBe(before);
    },
  );

  test('`backup` contacts the database server if the config is valid', async () => {
    expect(await cli(good, ['backup'])).toMatchObject({ status: 4 });
    expect(there.calls).toBeGreaterThan(0);
  });
});
