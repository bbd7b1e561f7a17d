import { randomUUID } from 'node:crypto';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { GetSecretValueCommand } from '@aws-sdk/client-secrets-manager';
import { describe, expect, test } from '@jest/globals';
import { getTokenSecretName } from '#core/aws/deployed-names.ts';
import { listNodesWithTokenSecret } from '#core/aws/token-secrets.ts';
import { NetworkName, NodeName } from '#core/names.ts';
import type { Http } from '#io/http/http.ts';
import { createTokenProvider, sendWithToken } from '#io/http/oauth.ts';
import { createTokenCache, type TokenCache } from '#io/http/token-cache.ts';
import { createNodeTokenCaches } from '#lambdas/start-capture/tokens.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTokenFiles } from '#local/state/token-files.ts';
import { getUsersAwsCaptureSource } from '#protocols/canton/canton-users/on-aws.ts';
import { CantonUsersNode } from '#protocols/canton/canton-users/schema.ts';
import { createFakeSecretsManager } from '../../fakes/aws/secrets-manager.ts';
import { startLedgerApi } from '../../fakes/canton/ledger-api.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { readTestTime } from '../../support/clock.ts';
import { serve } from '../../support/loopback.ts';
import { createSecretFinder, readAllFiles } from '../../support/secret-finder.ts';

const MINUTE = 60;
const HOUR = 3600;
const DAY = 86_400;

/** A token server and a node in virtual time. `call` is one backup or check, and resolves to the node's status. */
function createSite(lifetimeSeconds = DAY) {
  const site = { seconds: 0, secret: 'first', issued: [] as string[], refuses: (_token: string) => false, call };
  const respond = (status: number, body = {}) => ({
    status,
    headers: new Map(),
    body: Buffer.from(JSON.stringify(body)),
  });
  const http: Http = async () => {
    site.issued.push(randomUUID());
    return respond(200, { access_token: site.issued.at(-1), token_type: 'Bearer', expires_in: lifetimeSeconds });
  };

  async function call(cache: TokenCache, audience = 'node'): Promise<number> {
    const auth = {
      tokenUrl: 'https://login.example/token',
      clientId: 'backup',
      audience,
      clientSecret: async () => site.secret,
    };
    const provider = createTokenProvider(
      auth,
      'https://node.example',
      http,
      () => new Date(site.seconds * 1000),
      cache,
    );
    const { response } = await sendWithToken(provider, undefined, async ({ authorization }) =>
      respond(site.refuses(authorization.replace('Bearer ', '')) ? 401 : 200),
    );
    return response.status;
  }
  return site;
}

describe('an OAuth token', () => {
  test('is shared by operations that overlap, but not across audiences or secrets', async () => {
    const site = createSite();
    const cache = createTokenCache();

    await Promise.all([site.call(cache), site.call(cache), site.call(cache)]);
    expect(site.issued).toHaveLength(1);
    await site.call(cache, 'other');
    expect(site.issued).toHaveLength(2);
    site.secret = 'rotated';
    await site.call(cache);
    expect(site.issued).toHaveLength(3);
  });

  test('is kept for each of two nodes that have one client and different secrets', async () => {
    await using temp = await createTempFolder();
    const site = createSite();
    const cache = createTokenCache({ store: createTokenFiles(() => temp.path) });

    for (site.secret of ['old', 'new', 'old', 'new']) await site.call(cache);
    expect(site.issued).toHaveLength(2);
  });

  test('is requested again after the clock has gone back', async () => {
    const site = createSite();
    const cache = createTokenCache();

    for (site.seconds of [HOUR, 0]) await site.call(cache);
    expect(site.issued).toHaveLength(2);
  });

  test('is replaced once if it was revoked, and the operation succeeds', async () => {
    const site = createSite();
    const cache = createTokenCache({ isUnattended: true });
    await site.call(cache);

    site.refuses = (token) => token === site.issued[0];
    expect(await Promise.all([site.call(cache), site.call(cache)])).toEqual([200, 200]);
    expect(site.issued).toHaveLength(2);
  });

  test('is not replaced if it is refused when it is new', async () => {
    const site = createSite();
    site.refuses = () => true;

    expect(await site.call(createTokenCache())).toBe(401);
    expect(site.issued).toHaveLength(1);
  });

  test('that is always refused costs a scheduler two an hour, and a person’s command corrects it at once', async () => {
    await using temp = await createTempFolder();
    const site = createSite();
    const openCache = (isUnattended: boolean) =>
      createTokenCache({ store: createTokenFiles(() => temp.path), isUnattended });
    const scheduler = openCache(true);
    site.refuses = () => true;

    for (; site.seconds < DAY; site.seconds += 5 * MINUTE) expect(await site.call(scheduler)).toBe(401);
    expect(site.issued).toHaveLength(49);

    const wrong = [...site.issued];
    site.refuses = (token) => wrong.includes(token);
    expect([await site.call(openCache(false)), await site.call(scheduler)]).toEqual([200, 200]);
    expect(site.issued).toHaveLength(50);
  });

  test('is requested again if its file is damaged, and kept in memory if the file cannot be written', async () => {
    await using temp = await createTempFolder();
    const site = createSite();
    const openCache = (folder: string) => createTokenCache({ store: createTokenFiles(() => folder) });
    await site.call(openCache(temp.path));
    const file = join(temp.path, ...(await readdir(temp.path)));

    await writeFile(file, 'damaged');
    expect(await site.call(openCache(temp.path))).toBe(200);
    const unwritable = openCache(join(file, 'folder'));
    expect([await site.call(unwritable), await site.call(unwritable)]).toEqual([200, 200]);
    expect(site.issued).toHaveLength(3);
  });
});

test('separate commands share one token, which is in no output and no file, and replace it when it is revoked', async () => {
  await using temp = await createTempFolder();
  const cwd = temp.path;
  const accepted = { admin: randomUUID() };
  const issued = new Map<string, string>();
  await using participant = await startLedgerApi(undefined, accepted);
  await using login = await serve((_, response) => {
    issued.set(`token ${issued.size}`, accepted.admin);
    response.end(JSON.stringify({ access_token: accepted.admin, token_type: 'Bearer', expires_in: DAY }));
  });
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  const auth = { tokenUrl: login.origin, clientId: 'backup', clientSecret: { env: 'SECRET' } };
  const nodes = [{ name: 'users', protocol: 'canton-users', ledgerApi: participant.origin, auth }];
  const config = {
    network: 'lab',
    vault: { folder: 'vault' },
    encryption: 'none',
    signing: { keyFile: 'key.pem' },
    nodes,
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  const env = { SECRET: randomUUID(), STATE_DIRECTORY: join(cwd, 'state') };
  let minutes = 0;
  let printed = '';
  const run = async (...args: string[]) => {
    minutes += 15;
    const now = () => new Date(readTestTime().getTime() + minutes * 60_000);
    const calls = participant.calls.length;
    const { exit, stdout, stderr } = await runCli(args, { cwd, env, now });
    printed += stdout + stderr;
    expect(participant.calls.length).toBeGreaterThan(calls);
    return exit;
  };

  expect([await run('backup'), await run('serve', '--once'), await run('status', '--check')]).toEqual([0, 0, 0]);
  await run('doctor');
  expect(issued.size).toBe(1);
  accepted.admin = randomUUID();
  expect([await run('backup'), await run('serve', '--once')]).toEqual([0, 0]);
  expect(issued.size).toBe(2);

  const find = createSecretFinder(issued);
  const files = await readAllFiles(cwd);
  expect([Buffer.from(printed), ...files.map(({ bytes }) => bytes)].flatMap((bytes) => find(bytes))).toEqual([]);
  const [kept = ''] = (await readdir(cwd, { recursive: true })).filter((name) => name.includes('token-'));
  expect(kept).toMatch(/^state\//);
  expect((await stat(join(cwd, kept))).mode & 0o777).toBe(0o600);
});

describe('on AWS, where each backup starts a new Lambda', () => {
  const order = { network: NetworkName.parse('acme'), node: NodeName.parse('users') };
  const secretName = getTokenSecretName(order.network, order.node);
  const clientSecret = { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:client' };
  const auth = { tokenUrl: 'https://login.example/token', clientId: 'backup', clientSecret };
  const node = CantonUsersNode.parse({
    name: 'users',
    protocol: 'canton-users',
    ledgerApi: 'https://node.example',
    auth,
  });

  /** Every day takes the same number of tokens, so two of them give a month's. */
  async function playMonth(everySeconds: number, lifetimeSeconds: number) {
    const site = createSite(lifetimeSeconds);
    const secrets = createFakeSecretsManager();
    secrets.add(secretName, 'the random text of a new secret');
    secrets.mock.on(GetSecretValueCommand).callsFake(() => ({ SecretString: secrets.currentTextOf(secretName) }));
    const captures = { users: { users: getUsersAwsCaptureSource(node) } };
    const withSecret = listNodesWithTokenSecret([{ run: order, everySeconds }], captures);

    for (; site.seconds < 2 * DAY; site.seconds += everySeconds)
      await site.call(createNodeTokenCaches(secrets.client, withSecret)(order));

    expect(secrets.currentTextOf(secretName)).not.toContain(site.issued.at(-1));
    // Secrets Manager allows 100 versions within a day.
    expect(secrets.countOf(secretName) / 2).toBeLessThan(50);
    return site.issued.length * 15;
  }

  test.each([
    ['15 minutes', 15 * MINUTE],
    ['1 hour', HOUR],
    ['4 hours', 4 * HOUR],
  ])(
    'a node that is backed up every %s takes the tokens a month that docs/limits.md states',
    async (every, seconds) => {
      const counts = [
        await playMonth(seconds, DAY),
        await playMonth(seconds, HOUR),
        await playMonth(seconds, 5 * MINUTE),
      ];

      const page = await readFile(join(import.meta.dirname, '../../../docs/limits.md'), 'utf8');
      expect(page).toContain(`| ${every} | ${counts.map((count) => count.toLocaleString('en')).join(' | ')} |`);
    },
  );
});
