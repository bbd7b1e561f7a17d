import * as z from 'zod';
import { LedgerholdError } from '../../../core/errors.ts';
import type { Http } from '../../../io/http.ts';
import { type Auth, bearerFor } from '../../../io/oauth.ts';
import type { NodePorts } from '../../fetched.ts';
import { authOf } from '../../login.ts';
import type { SpliceNode } from '../schema.ts';
import { ApiUnknown } from './errors.ts';

/** The validator app's API. */
export interface Api {
  /** Without a slash at its end. */
  readonly url: string;
  readonly auth: Auth;
  /** The only addresses that may be called. */
  readonly origins: readonly string[];
}

/** Throws `ApiUnknown`. */
export function apiOf({ name, identities }: SpliceNode, { secret }: Pick<NodePorts, 'secret'>): Api {
  const { url, auth } = identities;
  if (url === undefined || auth === undefined) throw new ApiUnknown(name);
  const origins = 'unsafe' in auth ? [url] : [url, auth.tokenUrl];
  return { url: url.replace(/\/+$/, ''), auth: authOf(auth, secret), origins };
}

export const tokenFor = ({ auth, url }: Api, http: Http, { now, signal }: NodePorts): Promise<string> =>
  bearerFor(auth, url, http, now)(signal);

const Version = z.object({ version: z.string().regex(/^\d+\.\d+\.\d+[\w.+-]*$/) });

/** The validator's version. Undefined if it does not say. */
export async function versionOf(
  { url }: Pick<Api, 'url'>,
  http: Http,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { status, body } = await http(`${url}/version`, { signal });
    return status === 200 ? Version.parse(JSON.parse(body.toString())).version : undefined;
  } catch (error) {
    if (error instanceof LedgerholdError || error instanceof SyntaxError || error instanceof z.ZodError)
      return undefined;
    throw error;
  }
}

/** The first version that recovers a network by rolling it forward, and not by data snapshots. */
const ROLLS_FORWARD = [0, 6, 2] as const;

export function rollsForward(version: string): boolean {
  const parts = version.split('.').map((part) => Number.parseInt(part, 10));
  for (const [at, least] of ROLLS_FORWARD.entries()) {
    const part = parts[at] ?? 0;
    if (part !== least) return part > least;
  }
  return true;
}
