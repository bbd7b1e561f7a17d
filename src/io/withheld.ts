const MASK = '***';
/** Shorter pieces of a secret may be ordinary words. */
const PIECE = 8;
/** Shorter secrets are not removed: they would match ordinary text, and the gaps would show them. */
const FEWEST = 4;

/** Removes secrets from a foreign text: also in other encodings, and in pieces. */
export function withheld(text: string, secrets: readonly string[]): string {
  const known = secrets
    .flatMap((secret) => [secret, encodeURIComponent(secret)])
    .filter(({ length }) => length >= FEWEST)
    .toSorted((a, b) => b.length - a.length);
  const whole = known.reduce((left, secret) => left.replace(new RegExp(escaped(secret), 'gi'), MASK), text);
  const isPiece = (word: string) => known.some((secret) => secret.toLowerCase().includes(word.toLowerCase()));
  return whole.replace(/[\w%+~-]+/g, (word) => (word.length >= PIECE && isPiece(word) ? MASK : word));
}

const escaped = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/** Parts of an address that may be secret: the longer parts of its path, and the values in its query. */
export function secretsIn(url: string): string[] {
  const parsed = URL.parse(url);
  if (parsed === null) return [];
  const parts = [...parsed.pathname.split('/'), ...parsed.searchParams.values()];
  return parts.filter(({ length }) => length >= PIECE);
}
