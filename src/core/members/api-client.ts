import * as z from 'zod';
import { defineError } from '../errors.ts';
import { parseKnownFields } from '../parsing/unknown-fields.ts';
import { FaultBody, type MemberRouteId, ROUTES, type Route } from './api.ts';

/** Sends one signed request. `json` is undefined if the response is not JSON. */
export type SendApiRequest = (request: {
  readonly method: Route['method'];
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly body: object | undefined;
}) => Promise<{ readonly status: number; readonly json: unknown }>;

/** The credentials are missing or not allowed, or the URL or the request is wrong. */
export const MemberApiDenied = defineError('MemberApiDenied', 'usage');
/** The request does not fit the member's state, or there were too many changes today. */
export const MemberApiRefused = defineError('MemberApiRefused', 'refused');
export const MemberApiUnreachable = defineError('MemberApiUnreachable', 'external');
export const MemberNotRegistered = defineError('MemberNotRegistered', { kind: 'usage', means: 'absent' });

export type ApiAnswer<Id extends MemberRouteId> = z.infer<(typeof ROUTES)[Id]['answer']>;

export interface ApiInput {
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
}

/** Calls one of a member's routes, and validates the response. */
export async function callMemberRoute<Id extends MemberRouteId>(
  send: SendApiRequest,
  member: string,
  id: Id,
  { query = {}, body }: ApiInput = {},
): Promise<ApiAnswer<Id>> {
  const route: Route = ROUTES[id];
  const path = route.path.replace('{id}', member);
  const { status, json } = await send({ method: route.method, path, query, body });
  if (status !== route.status) throw toApiError(`${route.method} ${path}`, status, json);
  // The operator may run a newer release, whose responses have more fields.
  const answer = parseKnownFields(route.answer, json);
  if (answer.success) return answer.data as ApiAnswer<Id>;
  throw new MemberApiUnreachable(
    `the answer to ${route.method} ${path} does not look like Ledgerhold’s members’ API`,
    'Check the URL with the operator, and use the same version of Ledgerhold.',
  );
}

/** API Gateway's own errors have only this field. */
const GatewayFailure = z.object({ message: z.string().optional(), Message: z.string().optional() });

function toApiError(call: string, status: number, json: unknown): Error {
  const failure = parseKnownFields(FaultBody, json);
  if (failure.success) {
    const { name, message, remedy } = failure.data.error;
    if (name === 'NotRegistered') return new MemberNotRegistered(message, 'See `ledgerhold member status`.');
    if (status >= 500) return new MemberApiUnreachable(`${message} (${name})`, remedy);
    if (status !== 409 && status !== 429) return new MemberApiDenied(`${message} (${name})`, remedy);
    // The registry's own remedy names commands that only the operator can run.
    const ownRemedy = name === 'MemberActRefused' ? '`ledgerhold member status` shows what to do next.' : remedy;
    return new MemberApiRefused(`${message} (${name})`, ownRemedy);
  }
  const { message, Message } = GatewayFailure.safeParse(json).data ?? {};
  // After a wrong signature, the further lines repeat the request, with its session token.
  const [reason = ''] = (message ?? Message ?? 'no reason given').split('\n');
  const text = `the members’ API answered ${call} with HTTP ${status}: ${reason}`;
  if (status >= 500 || status === 429) return new MemberApiUnreachable(text, 'Run again in a minute.');
  const isUnknownRoute = (status !== 401 && status !== 403) || reason === 'Missing Authentication Token';
  return new MemberApiDenied(
    text,
    isUnknownRoute
      ? 'Check the URL: it must end in /v1. If it is right, ask the operator to deploy this version of Ledgerhold.'
      : 'Check that your AWS credentials are valid, and that your own account’s policy allows execute-api:Invoke: see docs/member-api.md.',
  );
}
