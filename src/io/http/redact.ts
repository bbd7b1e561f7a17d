const MASK = '***';
/** Shorter fragments of a secret may be ordinary words. */
const MIN_FRAGMENT_LENGTH = 8;
/** Shorter secrets are not masked: they would match ordinary text, and the masked places would reveal them. */
const MIN_SECRET_LENGTH = 4;

/** Masks secrets in a text from another system, including their URL-encoded forms and long fragments of them. */
export function redactSecrets(text: string, secrets: readonly string[]): string {
  const known = secrets
    .flatMap((secret) => [secret, encodeURIComponent(secret)])
    .filter(({ length }) => length >= MIN_SECRET_LENGTH)
    .toSorted((a, b) => b.length - a.length);
  const masked = known.reduce((left, secret) => left.replace(new RegExp(RegExp.escape(secret), 'gi'), MASK), text);
  const isSecretFragment = (word: string) => known.some((secret) => secret.toLowerCase().includes(word.toLowerCase()));
  return masked.replace(/[\w%+~-]+/g, (word) =>
    word.length >= MIN_FRAGMENT_LENGTH && isSecretFragment(word) ? MASK : word,
  );
}

/** Parts of an address that may be secret: the longer parts of its path, and the values in its query. */
export function extractUrlSecrets(url: string): string[] {
  const parsed = URL.parse(url);
  if (parsed === null) return [];
  const parts = [...parsed.pathname.split('/'), ...parsed.searchParams.values()];
  return parts.filter(({ length }) => length >= MIN_FRAGMENT_LENGTH);
}
