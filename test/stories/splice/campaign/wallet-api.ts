import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createTokenProvider } from '#io/http/oauth.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { ADMIN_USER, AUDIENCE, VALIDATOR_URL } from './config.ts';

export interface Reply {
  /** 0 if the validator has not answered. */
  readonly status: number;
  readonly text: string;
}

const POLL_MS = 1000;
const http = createGuardedHttp(createOriginAllowlist([VALIDATOR_URL]));

export const createToken = (user: string): Promise<string> =>
  createTokenProvider({ unsafe: { user, audience: AUDIENCE } }, VALIDATOR_URL, http, () => new Date())();

/** Calls the validator's API as a user. With a body, it is a POST. */
export async function callValidator(user: string, path: string, body?: object): Promise<Reply> {
  const headers = { authorization: `Bearer ${await createToken(user)}`, 'content-type': 'application/json' };
  try {
    const request = { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) };
    const response = await fetch(`${VALIDATOR_URL}/${path}`, request);
    return { status: response.status, text: await response.text() };
  } catch (error) {
    return { status: 0, text: String(error) };
  }
}

export const isAppReady = async (): Promise<boolean> => (await callValidator(ADMIN_USER, 'readyz')).status === 200;

/** Repeats a call until it has one of the statuses. A wallet answers only some time after its user was onboarded. */
export async function callUntil(
  statuses: readonly number[],
  user: string,
  path: string,
  body?: object,
): Promise<Reply> {
  let reply: Reply | undefined;
  const call = async () => {
    reply = await callValidator(user, path, body);
    return statuses.includes(reply.status) ? reply : undefined;
  };
  return pollUntilDefined(call, path, POLL_MS).catch((cause: unknown) => {
    throw new Error(`${path} still answers ${user} with ${reply?.status}: ${reply?.text}`, { cause });
  });
}

export const callUntilAccepted = async <Json>(user: string, path: string, body?: object): Promise<Json> =>
  JSON.parse((await callUntil([200], user, path, body)).text);

export async function readBalance(user: string): Promise<number> {
  const balance = await callUntilAccepted<{ effective_unlocked_qty: string }>(user, 'v0/wallet/balance');
  return Number(balance.effective_unlocked_qty);
}
