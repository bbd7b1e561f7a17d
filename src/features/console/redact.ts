import { findSecretReferences, readSecret } from '#config/secrets.ts';
import { VAULT_KINDS } from '#stores/kinds.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { Environment } from '../shared/context.ts';

const MASK = '***';
/** Shorter secrets may be ordinary words: masking those would garble names, and so reveal the secret. */
const MIN_SECRET_LENGTH = 12;
const AWS_SECRET_VARIABLES = ['AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];

/** The secrets that this process can read without a request. */
export async function listKnownSecrets(env: Environment, loaded?: LoadedConfig): Promise<string[]> {
  const values = AWS_SECRET_VARIABLES.map((name) => env[name] ?? '');
  if (loaded !== undefined) {
    for (const { secret } of findSecretReferences(loaded.config)) {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a secret that cannot be read is in no output
      if (secret.secretsManager === undefined) values.push(await readSecret(secret, loaded.secrets).catch(() => ''));
    }
  }
  // The rest of a URL says which server is meant, and stays.
  return values.map((value) => URL.parse(value)?.password ?? value).filter(({ length }) => length >= MIN_SECRET_LENGTH);
}

/**
 * Masks credentials in every string of a JSON value. Messages are already written without them, but the vault also has
 * text from other programs and older releases.
 */
export function redactJson<Value>(value: Value, secrets: readonly string[]): Value {
  const text = JSON.stringify(value, (_key, each: unknown) =>
    typeof each === 'string' ? redactText(each, secrets) : each,
  );
  return JSON.parse(text) as Value;
}

function redactText(text: string, secrets: readonly string[]): string {
  const masked = secrets.reduce((rest, secret) => rest.replaceAll(secret, MASK), text);
  return masked.includes('://') ? masked.replace(/\b[a-z][a-z0-9+]{1,15}:\/\/[^\s"'`<>]+/gi, redactUrl) : masked;
}

/** Masks user and password, the values of the query, and parts of the path that look like an API key. */
function redactUrl(url: string): string {
  if (url.startsWith('file:')) return url;
  // A vault's address in a bucket has only `region` and `endpoint` in its query, which commands need.
  if (VAULT_KINDS.some(([, { scheme }]) => url.startsWith(`${scheme}:`)))
    return url.replace(/(endpoint=https?(?::\/\/|%3A%2F%2F))[^&]*(@|%40)/i, `$1${MASK}$2`);
  const at = url.lastIndexOf('@');
  const withoutUser = at === -1 ? url : `${url.slice(0, url.indexOf('//') + 2)}${MASK}${url.slice(at)}`;
  const withoutQuery = withoutUser.replace(/([?&][^?&=]*=)[^&]+/g, `$1${MASK}`);
  return /^(http|ws)/i.test(url) ? withoutQuery.replace(/(?<!\/)\/[\w-]{20,}/g, `/${MASK}`) : withoutQuery;
}
