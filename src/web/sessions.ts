import { createHash, randomBytes } from 'node:crypto';
import type { Clock } from '../core/ports.ts';

const SESSION_LIFETIME_MS = 12 * 3_600_000;

/** Sign-in without accounts: whoever can read the terminal gets a code, and exchanges it once for a session. */
export interface Sessions {
  /** Returns a session token, or undefined if the code is wrong or used. */
  signIn(code: string): string | undefined;
  isValid(token: string): boolean;
  signOut(token: string): void;
}

const createToken = (): string => randomBytes(32).toString('base64url');
/** Only digests are compared, so the time of a comparison says nothing about a token. */
const digest = (token: string): string => createHash('sha256').update(token).digest('hex');

/** There is one code at a time. `onCode` gets the first, and the next whenever one is used. */
export function createSessions(clock: Clock, onCode: (code: string) => void): Sessions {
  const now = () => clock.now().getTime();
  const expiries = new Map<string, number>();
  const issueCode = () => {
    const code = createToken();
    onCode(code);
    return digest(code);
  };
  let current = issueCode();
  return {
    signIn(code) {
      if (digest(code) !== current) return undefined;
      current = issueCode();
      const token = createToken();
      expiries.set(digest(token), now() + SESSION_LIFETIME_MS);
      return token;
    },
    isValid: (token) => (expiries.get(digest(token)) ?? 0) > now(),
    signOut: (token) => void expiries.delete(digest(token)),
  };
}
