import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { parseEnv, promisify } from 'node:util';

type Environment = Readonly<Record<string, string | undefined>>;

/** A hanging daemon must not block a plan. */
const ANSWER_WITHIN_MS = 5_000;

/** The output of a program; undefined if it is not installed, fails or does not answer. */
async function answer(env: Environment, program: string, ...args: readonly string[]): Promise<string | undefined> {
  const options = { env: { ...env }, timeout: ANSWER_WITHIN_MS };
  return promisify(execFile)(program, args, options).then(
    ({ stdout }) => stdout,
    () => undefined,
  );
}

/** Reads the variables of a `docker compose` folder, and the image tag of its containers. */
export async function askCompose(
  dir: string,
  env: Environment,
): Promise<{ readonly variables: Environment; readonly imageTag?: string }> {
  const variables = parseEnv((await textOf(resolve(dir, '.env'))) ?? '');
  const from = `label=com.docker.compose.project.working_dir=${dir}`;
  const images = await answer(env, 'docker', 'ps', '--all', '--filter', from, '--format', '{{.Image}}');
  // `start.sh` of Splice takes the version from its bundle, two folders up.
  const bundle = (await textOf(resolve(dir, '../../VERSION')))?.trim();
  const tag = tagOf(images ?? '') ?? env['IMAGE_TAG'] ?? variables['IMAGE_TAG'] ?? bundle;
  return { variables, ...(tag === undefined || tag === '' ? {} : { imageTag: tag }) };
}

/** The version of the node's own images, not of PostgreSQL or the web server. */
const tagOf = (images: string): string | undefined =>
  /\/(?:canton-participant|validator-app):([\w][\w.-]*)/.exec(images)?.[1];

/** Undefined if the file cannot be read. */
const textOf = (path: string): Promise<string | undefined> => readFile(path, 'utf8').catch(() => undefined);

/** The systemd unit of `ledgerhold serve`, if this machine has it under the name in `examples/systemd`. */
export async function backupService(env: Environment): Promise<{ readonly service: string } | undefined> {
  const service = 'ledgerhold';
  const enabled = await answer(env, 'systemctl', 'is-enabled', service);
  const active = enabled === undefined ? await answer(env, 'systemctl', 'is-active', service) : enabled;
  return active === undefined ? undefined : { service };
}
