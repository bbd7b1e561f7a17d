import * as z from 'zod';
import { readSecret, type SecretSources } from '#config/secrets.ts';
import { LedgerholdError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { maskCommand } from '#core/text/mask-command.ts';
import {
  type Login,
  type LoginTarget,
  type PostgresSource,
  parseUrlLogin,
  setUrlLogin,
} from '#io/postgres/connection.ts';
import { PasswordUnavailable } from '#io/postgres/errors.ts';
import type { CommandContext } from '#io/process/command.ts';
import { runProgram } from '#io/process/program.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import type { DatabasePassword, PostgresUrl } from '#protocols/schema/values.ts';

export interface LoginPorts {
  readonly secrets: SecretSources;
  /** Where a password command runs. */
  readonly getCommandContext: () => CommandContext;
  readonly getRegion?: () => string | undefined;
}

interface ConfiguredLogin {
  readonly url: PostgresUrl;
  readonly password?: DatabasePassword | undefined;
}

/**
 * Reads a database's address, and says how each connection gets its login. Rejects with `SecretMissing` or
 * `SecretUnavailable`. Runs no command and signs no token yet.
 */
export async function resolveLogin(login: ConfiguredLogin, ports: LoginPorts): Promise<PostgresSource> {
  const { password } = login;
  const url = await readUrl(login, ports.secrets);
  if (password?.command !== undefined) {
    const readLogin = async (target: LoginTarget) => ({
      user: target.user,
      password: await runPasswordCommand(password.command, target, ports.getCommandContext()),
    });
    return { url, readLogin };
  }
  if (password?.rdsIam !== undefined) {
    const readLogin = async (target: LoginTarget) => {
      const { signRdsToken } = await import('#aws/snapshots/rds-token.ts');
      return { user: target.user, password: await signRdsToken(target, ports.getRegion?.()) };
    };
    return { url, readLogin, requiresTls: true };
  }
  const isFixed = [login.url, password].every((each) => typeof each !== 'object' || each.env !== undefined);
  if (isFixed) return { url };
  let latest: Login | undefined;
  const readLogin = async (): Promise<Login> => {
    try {
      latest = parseUrlLogin(await readUrl(login, ports.secrets));
    } catch (error) {
      // The file may be half written, or Secrets Manager down, while the last login is still valid.
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the server refuses a login that is outdated
      if (!(error instanceof LedgerholdError)) throw error;
    }
    return latest ?? parseUrlLogin(url);
  };
  return { url, readLogin };
}

/** As RDS stores it. A rotation may alternate between two users. */
const JsonLogin = z.object({ username: z.string(), password: z.string() });

async function readUrl({ url, password }: ConfiguredLogin, secrets: SecretSources): Promise<string> {
  const address = typeof url === 'string' ? url : await readSecret(url, secrets);
  if (password === undefined || password.command !== undefined || password.rdsIam !== undefined) return address;
  const text = await readSecret(password, secrets);
  const json = JsonLogin.safeParse(tryParseJson(text)).data;
  return setUrlLogin(address, json?.password ?? text, json?.username);
}

const COMMAND_SECONDS = 30;

/** No error repeats the command's output, because either stream may contain the password. */
export async function runPasswordCommand(
  command: string,
  { host, port, user }: LoginTarget,
  { cwd, env }: CommandContext,
  timeoutSeconds = COMMAND_SECONDS,
): Promise<string> {
  const fail = (why: string): never => {
    throw new PasswordUnavailable(
      `the password command \`${maskCommand(command)}\` ${why}`,
      'Run it by hand as this user: it must print only the password, without a prompt. No shell reads it: write `sh -c "…"` for pipes and variables. Under systemd, add the folders that it writes to ReadWritePaths.',
    );
  };
  const environment = { ...env, DB_HOST: host, DB_PORT: String(port), DB_USER: user };
  const signal = AbortSignal.timeout(timeoutSeconds * 1000);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `fail` throws
  const end = await runProgram({ argv: splitShellWords(command), environment, cwd }, { signal }).catch(() =>
    fail(`has not ended after ${timeoutSeconds} s`),
  );
  if (end.status === 127) fail('or a program that it runs was not found');
  if (end.status !== 0) fail(`exited with ${end.signal ?? end.status}`);
  const password = end.stdout.toString().replace(/[\r\n]+$/, '');
  if (password === '') fail('printed nothing');
  return /[\r\n\0]/.test(password) ? fail('printed more than one line') : password;
}
