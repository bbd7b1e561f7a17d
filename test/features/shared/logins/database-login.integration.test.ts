import { tmpdir } from 'node:os';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { resolveLogin, runPasswordCommand } from '#features/shared/logins/database-login.ts';
import { parseConnection, parseUrlLogin } from '#io/postgres/connection.ts';

const target = { host: 'ledger.abc.eu-central-2.rds.amazonaws.com', port: 5432, user: 'backup' };
const url = `postgres://backup@${target.host}/participant`;
const context = { cwd: tmpdir(), env: { PATH: process.env['PATH'], TOKEN: 'hunter2' } };
const createPorts = (read: () => Promise<string>) => ({
  secrets: { env: {}, readFile: read, secretsManager: read },
  getCommandContext: () => context,
});

describe('a password command', () => {
  test('is told which server and user it is for', async () => {
    expect(await runPasswordCommand(`sh -c 'echo $DB_USER@$DB_HOST:$DB_PORT'`, target, context)).toBe(
      `backup@${target.host}:5432`,
    );
  });

  test.each([
    [`sh -c 'echo $TOKEN; echo $TOKEN >&2; exit 3'`, 'exited with 3'],
    [`sh -c 'echo $TOKEN; echo $TOKEN'`, 'printed more than one line'],
    ['true', 'printed nothing'],
    ['no-such-program', 'was not found'],
    [`sh -c 'echo $TOKEN; sleep 600'`, 'has not ended after 0.1 s', 0.1],
  ])('that fails gives an error without its output: %s', async (command, why, ...seconds) => {
    const error = await runPasswordCommand(command, target, context, Number(seconds[0]) || 600).catch(String);
    expect(error).toMatch(/^PasswordUnavailable/);
    expect(error).toContain(why);
    expect(error).not.toContain('hunter2');
  });
});

test('a secret is read for each connection, and its last value stands in while it cannot be read', async () => {
  const values = ['first', 'second', '', '{"username":"clone","password":"a/b"}'];
  const ports = createPorts(async () => values.shift() ?? '');
  const { readLogin } = await resolveLogin({ url, password: { file: 'token' } }, ports);
  expect(await readLogin?.(target)).toEqual({ user: 'backup', password: 'second' });
  expect(await readLogin?.(target)).toEqual({ user: 'backup', password: 'second' });
  expect(await readLogin?.(target)).toEqual({ user: 'clone', password: 'a/b' });
});

test('the login of a superuser’s address is read whatever its parameters', () => {
  expect(parseUrlLogin('postgres://root:a%2Fb@db?connect_timeout=5')).toEqual({ user: 'root', password: 'a/b' });
});

describe('RDS’s IAM login', () => {
  afterEach(() => void jest.restoreAllMocks());

  test('signs a token for the host’s Region, and never sends it without TLS', async () => {
    jest.replaceProperty(process, 'env', {
      AWS_ACCESS_KEY_ID: 'test',
      AWS_SECRET_ACCESS_KEY: 'test',
      AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
      AWS_EC2_METADATA_DISABLED: 'true',
    });
    const source = await resolveLogin(
      { url, password: { rdsIam: true } },
      createPorts(async () => ''),
    );
    expect(parseConnection(source).sslMode).toBe('require');
    expect((await source.readLogin?.(target))?.password).toMatch(
      /^ledger\.abc\.\S+:5432\/\?Action=connect&DBUser=backup&.*%2Feu-central-2%2Frds-db%2F/,
    );
  });
});
