import * as z from 'zod';
import { printable } from '../../core/printable.ts';
import { RpcUnavailable } from '../../io/json-rpc-errors.ts';
import { type Bearer, bearerFor } from '../../io/oauth.ts';
import type { NodePorts } from '../fetched.ts';
import { authOf } from '../login.ts';
import { type Patience, patiently, realPatience } from '../patience.ts';
import { LedgerApiFailed, LedgerApiRefused, NotLedgerApi } from './errors.ts';
import type { CantonUsersNode } from './schema.ts';

/**
 * The JSON Ledger API of a participant. Every call is tried again while the participant is busy. Rejects with
 * `LedgerApiRefused`, `NotLedgerApi`, `LedgerApiFailed`, `RpcUnavailable`, or an error of `http` or `bearerFor`.
 */
export interface LedgerApi {
  get<Form extends z.ZodType>(path: string, form: Form): Promise<z.infer<Form>>;
  /** Undefined if the API says that there is no such thing. */
  find<Form extends z.ZodType>(path: string, form: Form): Promise<z.infer<Form> | undefined>;
  /** Each page of a list, when the one before it has been taken. */
  pages<Form extends z.ZodType>(path: string, form: Form): AsyncIterable<z.infer<Form>>;
  /** Resolves to false if it exists already. */
  create(path: string, body: object): Promise<boolean>;
}

export type ApiNode = Pick<CantonUsersNode, 'ledgerApi' | 'auth'>;

/** The largest page has 10,000 parties, and each can have annotations. */
const MAX_BYTES = 64 << 20;

/** There is a call for each user, and the participant takes some milliseconds to answer one. */
export const CALLS_AT_ONCE = 16;

/** The allocation of a party waits for the synchronizer. */
const ANSWER_MS = 120_000;

const Failure = z.object({ code: z.string(), cause: z.string().default('') });
const Page = z.object({ nextPageToken: z.string().default('') });

export function ledgerApi(
  { ledgerApi: url, auth }: ApiNode,
  { http, secret, now, signal }: NodePorts,
  patience: Patience = realPatience,
): LedgerApi {
  const base = url.replace(/\/+$/, '');
  const origins = auth === undefined || 'unsafe' in auth ? [url] : [url, auth.tokenUrl];
  const call = http(origins, {
    ...{ keepAlive: true, connections: CALLS_AT_ONCE },
    ...{ totalMs: ANSWER_MS, maxBytes: MAX_BYTES },
  });
  const bearer = auth && forAWhile(bearerFor(authOf(auth, secret), url, call, now), now);

  /** Resolves to the status and the JSON of an answer that is final. */
  async function send(path: string, body?: object): Promise<{ readonly status: number; readonly json: unknown }> {
    const headers = {
      ...(bearer && { authorization: `Bearer ${await bearer(signal)}` }),
      ...(body && { 'content-type': 'application/json' }),
    };
    const posted = body && ({ method: 'POST', body: JSON.stringify(body) } as const);
    const answer = await call(`${base}${path}`, { headers, signal, ...posted });
    const { status } = answer;
    if (status === 401 || status === 403) throw new LedgerApiRefused(whereOf(path), status);
    // The participant starts, or has too many calls: it has done nothing.
    if (status === 429 || status >= 502) throw new RpcUnavailable(whereOf(path), `HTTP ${status}`);
    return { status, json: jsonIn(answer.body) };
  }

  const patient = (path: string, body?: object) => patiently(patience, signal, () => send(path, body));

  const whereOf = (path: string): string => base + path.replace(/\?.*/, '');

  function failure(path: string, status: number, json: unknown): Error {
    const said = Failure.safeParse(json).data;
    if (said === undefined) return new NotLedgerApi(whereOf(path), `it answers ${status}`);
    return new LedgerApiFailed(whereOf(path), printable(`${said.code}, ${said.cause}`));
  }

  function read<Form extends z.ZodType>(path: string, form: Form, json: unknown): z.infer<Form> {
    const parsed = form.safeParse(json);
    if (parsed.success) return parsed.data;
    const place = parsed.error.issues[0]?.path.join('.') || 'the answer';
    throw new NotLedgerApi(whereOf(path), `${place} is not as specified`);
  }

  async function find<Form extends z.ZodType>(path: string, form: Form): Promise<z.infer<Form> | undefined> {
    const { status, json } = await patient(path);
    if (status === 404 && Failure.safeParse(json).success) return undefined;
    if (status !== 200) throw failure(path, status, json);
    return read(path, form, json);
  }

  return {
    find,
    get: async (path, form) => {
      const found = await find(path, form);
      if (found === undefined) throw new NotLedgerApi(whereOf(path), 'it answers 404');
      return found;
    },
    pages: async function* (path, form) {
      let token = '';
      do {
        const query = token === '' ? '' : `${path.includes('?') ? '&' : '?'}pageToken=${encodeURIComponent(token)}`;
        const { status, json } = await patient(path + query);
        if (status !== 200) throw failure(path, status, json);
        yield read(path, form, json);
        const next = read(path, Page, json).nextPageToken;
        if (next === token && next !== '') throw new NotLedgerApi(whereOf(path), 'a page names itself as the next one');
        token = next;
      } while (token !== '');
    },
    create: async (path, body) => {
      const { status, json } = await patient(path, body);
      if (status === 200) return true;
      // The allocation of a party answers 400 if there is one.
      const exists = status === 409 || /already exists/i.test(Failure.safeParse(json).data?.cause ?? '');
      if (exists) return false;
      throw failure(path, status, json);
    },
  };
}

/** Many servers do not say how long a token is valid, and there is a call for each user. */
const TOKEN_MS = 30_000;

function forAWhile(bearer: Bearer, now: () => Date): Bearer {
  let kept = { token: Promise.resolve(''), until: 0 };
  return (signal) => {
    if (now().getTime() < kept.until) return kept.token;
    const token = bearer(signal).catch((error: unknown) => {
      kept.until = 0;
      throw error;
    });
    kept = { token, until: now().getTime() + TOKEN_MS };
    return token;
  };
}

function jsonIn(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    return undefined;
  }
}
