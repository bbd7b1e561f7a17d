import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto';
import pLimit, { type LimitFunction } from 'p-limit';
import * as z from 'zod';
import { tryOrUndefined } from '#core/errors.ts';

/** Times are in milliseconds since 1970. */
const Token = z.object({
  value: z.string(),
  requestedAt: z.number(),
  usableUntil: z.number(),
  /** It took the place of a token that a node had refused. */
  isReplacement: z.boolean().optional(),
});
export type Token = z.infer<typeof Token>;

/** Keeps encrypted tokens from one process to the next. A failure only costs a new token. */
export interface TokenStore {
  /** Tokens with a shorter lifetime are not written. */
  readonly minLifetimeMs: number;
  /** `id` is a digest of the client, without its secret. */
  read(id: string): Promise<string | undefined>;
  write(id: string, sealed: string): Promise<void>;
}

export interface TokenRequest {
  /** Everything that the token server is asked with, except the secret. */
  readonly client: string;
  readonly secret: string;
  /** The token that a node has just refused. */
  readonly refused?: string | undefined;
  readonly now: () => Date;
  readonly fetch: () => Promise<Token>;
}

/** Resolves to a valid token, and calls `fetch` only if it has none. Callers with the same client share that call. */
export type TokenCache = (request: TokenRequest) => Promise<Token>;

export interface TokenCacheOptions {
  readonly store?: TokenStore | undefined;
  /** For a scheduler: a node that refuses every token must not cost one for each check. */
  readonly isUnattended?: boolean;
}

/** How long a scheduler keeps a replacement that is refused too. A correction at the token server takes effect then. */
const REPLACE_AGAIN_MS = 1_800_000;

/** For one client and secret: a wrong new secret is noticed at once, and two nodes may use different ones. */
interface Slot {
  readonly enqueue: LimitFunction;
  kept?: Token;
}

export function createTokenCache({ store, isUnattended = false }: TokenCacheOptions = {}): TokenCache {
  const slots = new Map<string, Slot>();

  async function findKeptToken({ kept: own }: Slot, id: string, key: Buffer, { refused, now }: TokenRequest) {
    if (isValid(own, now()) && own.value !== refused) return own;

    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a new token is then fetched
    const stored = unseal(await store?.read(id).catch(() => undefined), key);
    const valid = [stored, own].filter((token) => isValid(token, now()));
    const [newest] = valid.toSorted((a, b) => b.requestedAt - a.requestedAt);
    if (newest === undefined || newest.value !== refused) return newest;

    const isRecentReplacement =
      newest.isReplacement === true && now().getTime() - newest.requestedAt < REPLACE_AGAIN_MS;
    return isUnattended && isRecentReplacement ? newest : undefined;
  }

  async function fetchNewToken(id: string, key: Buffer, { fetch, refused }: TokenRequest): Promise<Token> {
    const token = { ...(await fetch()), isReplacement: refused !== undefined };
    if (store !== undefined && token.usableUntil - token.requestedAt >= store.minLifetimeMs)
      await store.write(id, seal(token, key)).catch(() => {});
    return token;
  }

  return (request) => {
    const id = createHash('sha256').update(request.client).digest('hex').slice(0, 32);
    const key = Buffer.from(hkdfSync('sha256', request.secret, id, 'ledgerhold/token/1', 32));
    const slotId = key.toString('hex');
    const slot = slots.getOrInsertComputed(slotId, () => ({ enqueue: pLimit(1) }));

    return slot.enqueue(async () => {
      const token = (await findKeptToken(slot, id, key, request)) ?? (await fetchNewToken(id, key, request));
      slot.kept = token;
      return token;
    });
  };
}

/** After the clock has gone back, a token's age is unknown. */
export const isValid = (token: Token | undefined, now: Date): token is Token =>
  token !== undefined && token.requestedAt <= now.getTime() && now.getTime() < token.usableUntil;

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The key is derived from the client's secret, so only who could request a token can read a stored one. */
function seal(token: Token, key: Buffer): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', key, nonce);
  const encrypted = Buffer.concat([cipher.update(JSON.stringify(token)), cipher.final()]);
  return Buffer.concat([nonce, encrypted, cipher.getAuthTag()]).toString('base64');
}

/** Undefined if the text is damaged, or belongs to another client or secret. */
const unseal = (sealed: string | undefined, key: Buffer): Token | undefined =>
  tryOrUndefined(() => {
    const bytes = Buffer.from(sealed ?? '', 'base64');
    const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    const text = Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]);
    return Token.parse(JSON.parse(text.toString()));
  });
