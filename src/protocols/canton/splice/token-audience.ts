import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import type { Auth } from '#io/http/oauth.ts';

/** The message is stored in a receipt, so the token server must not decide its size. */
const MAX_SHOWN_CHARACTERS = 300;

const Claims = z.object({ aud: z.union([z.string(), z.array(z.string())]).default([]) });

/** Text to add to the error about a refused token. It contains no part of the token except its audience. */
export interface AudienceHint {
  readonly finding: string;
  readonly remedy: string;
}

/** Undefined unless the token is a JWT from a token server. Its signature is not checked. */
export function describeTokenAudience(token: string, auth: Auth): AudienceHint | undefined {
  const payload = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  const claims = Claims.safeParse(tryParseJson(payload)).data;
  if (claims === undefined || 'unsafe' in auth) return undefined;

  const granted = [claims.aud].flat();
  const shown = escapeInvisible(granted.join(', ')).slice(0, MAX_SHOWN_CHARACTERS);
  const actual = granted.length === 0 ? 'The token has no audience' : `The token’s audience is ${shown}`;
  const lacksRequested = auth.audience !== undefined && !granted.includes(auth.audience);

  return {
    finding: lacksRequested ? `${actual}, although ${auth.audience} was requested` : actual,
    remedy: `Keycloak ignores the requested audience: if the token lacks the app’s, give the client ${auth.clientId} an Audience mapper that adds it to the access token.`,
  };
}

/** Returns an error's message and remedy, with the hint if there is one. */
export const addAudienceHint = (hint: AudienceHint | undefined, message: string, remedy: string): [string, string] =>
  hint === undefined ? [message, remedy] : [`${message}. ${hint.finding}`, `${remedy} ${hint.remedy}`];
