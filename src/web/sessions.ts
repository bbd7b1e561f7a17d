import { createHash, randomBytes } from 'node:crypto';
import type { Clock } from '#core/ports.ts';
import type { PersonJson } from '#features/console/contract.ts';

export interface ConsoleSession {
  /** Absent for whoever has started `ledgerhold console`. */
  readonly person?: PersonJson;
}

/** Sessions are in memory, so a restart ends them all. */
export interface Sessions {
  /** Returns the new session's token. */
  open(session: ConsoleSession): string;
  /** Undefined if the token is wrong, or its session has ended. */
  find(token: string): ConsoleSession | undefined;
  close(token: string): void;
}

export const createToken = (): string => randomBytes(32).toString('base64url');
/** Only digests are compared, so the time of a comparison says nothing about a token. */
export const digestToken = (token: string): string => createHash('sha256').update(token).digest('hex');

export function createSessions(clock: Clock, lifetimeSeconds: number): Sessions {
  const now = () => clock.now().getTime();
  const open = new Map<string, ConsoleSession & { readonly expiresAt: number }>();
  return {
    open(session) {
      for (const [digest, { expiresAt }] of open) if (expiresAt <= now()) open.delete(digest);
      const token = createToken();
      open.set(digestToken(token), { ...session, expiresAt: now() + lifetimeSeconds * 1000 });
      return token;
    },
    find(token) {
      const session = open.get(digestToken(token));
      return session !== undefined && session.expiresAt > now() ? session : undefined;
    },
    close: (token) => void open.delete(digestToken(token)),
  };
}
