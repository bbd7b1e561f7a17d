import { defineError } from '#core/errors.ts';
import type { Secret } from '#protocols/schema/values.ts';

/** Reads secrets, only when they are needed. */
export interface SecretSources {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Reads a file. `path` is relative to the config. */
  readonly readFile: (path: string) => Promise<string>;
  readonly secretsManager: (id: string) => Promise<string>;
}

/** A secret from the config is missing. The message has its name, never a value. */
export const SecretMissing = defineError('SecretMissing', { kind: 'usage', means: 'absent' });

type Environment = SecretSources['env'];

/** The environment for other programs: without the variables that the config uses for secrets. */
export function omitSecretVariables(env: Environment, config: object): Environment {
  const secret = new Set(findEnvNames(config));
  return Object.fromEntries(Object.entries(env).filter(([name]) => !secret.has(name)));
}

/** All names in `{ env: NAME }` of a config. */
function* findEnvNames(configSection: object): Generator<string> {
  for (const [key, value] of Object.entries(configSection)) {
    if (key === 'env' && typeof value === 'string') yield value;
    if (typeof value === 'object' && value !== null) yield* findEnvNames(value);
  }
}

/** A secret in a config, with its path, such as `notify.webhook.secret`. */
interface SecretReference {
  readonly path: string;
  readonly secret: Secret;
}

export function* findSecretReferences(configSection: object, path = ''): Generator<SecretReference> {
  const [[key, value] = [], ...others] = Object.entries(configSection);
  if (others.length === 0 && typeof value === 'string' && SECRET_KEYS.includes(key)) {
    yield { path, secret: configSection as Secret };
    return;
  }
  for (const [name, inner] of Object.entries(configSection)) {
    if (typeof inner !== 'object' || inner === null) continue;
    yield* findSecretReferences(
      inner,
      Array.isArray(configSection) ? `${path}[${name}]` : path === '' ? name : `${path}.${name}`,
    );
  }
}

const SECRET_KEYS: readonly unknown[] = ['env', 'file', 'secretsManager'];

export async function readSecret(secret: Secret, sources: SecretSources): Promise<string> {
  if (secret.env !== undefined) return readEnvSecret(secret.env, sources);
  if (secret.secretsManager !== undefined) return sources.secretsManager(secret.secretsManager);
  return readFileSecret(secret.file, sources);
}

function readEnvSecret(name: string, { env }: SecretSources): string {
  const value = trimLineEnd(env[name] ?? '');
  if (value !== '') return value;
  const state = env[name] === undefined ? 'not set' : 'empty';
  throw new SecretMissing(
    `the environment variable ${name} is ${state}`,
    `Set ${name}, or name another in the config.`,
  );
}

/** Editors add a line end to files, and variables that are set from such a file have it too. `$(…)` leaves the CR of a CRLF. */
const trimLineEnd = (text: string): string => text.replace(/\r?\n$|\r$/, '');

async function readFileSecret(path: string, { readFile }: SecretSources): Promise<string> {
  const text = await readFile(path).catch((cause: unknown) => {
    const remedy = `Write the secret into ${path}, readable by this user only, or name another file in the config.`;
    throw new SecretMissing(`the secret file ${path} cannot be read`, remedy, { cause });
  });
  const value = trimLineEnd(text);
  if (value !== '') return value;
  throw new SecretMissing(`the secret file ${path} is empty`, `Write the secret into ${path}.`);
}
