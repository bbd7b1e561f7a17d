import { type Context, Hono } from 'hono';
import * as z from 'zod';
import { buildMemberExecutionName } from '#core/aws/deployed-names.ts';
import { LedgerholdError } from '#core/errors.ts';
import {
  API_ERROR_STATUSES,
  ApiRefused,
  MAX_REQUEST_BODY_BYTES,
  ROUTES,
  type Route,
  type RouteId,
} from '#core/members/api.ts';
import { MemberActRefused, TooManyActs } from '#core/members/members.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { readMember } from '#vault/members/members.ts';
import { tryStartDeliveryExecution } from '../shared/trigger-delivery.ts';
import type { ApiPorts, Call, RouteHandler } from './call.ts';
import { type AwsCaller, authorizeCaller, getCaller } from './callers.ts';
import type { ApiEvent, memberApi } from './contract.ts';
import { memberHandlers } from './member-handlers.ts';
import { nodeHandlers } from './node-handlers.ts';
import { pageHandlers } from './pages.ts';
import { getSetup } from './setup.ts';

const HANDLERS: { readonly [Id in RouteId]: RouteHandler<Id> } = {
  ...memberHandlers,
  ...pageHandlers,
  ...nodeHandlers,
  getSetup,
};

type Env = { Bindings: { readonly caller: AwsCaller | undefined } };

/** Handles one API request. Errors are returned as `{ error: { name, message, remedy } }`, not thrown. */
export async function run(event: InputOf<typeof memberApi>, ports: ApiPorts): Promise<OutputOf<typeof memberApi>> {
  // API Gateway can pass HTTP methods that the `Request` constructor rejects.
  const method = METHODS.includes(event.httpMethod) ? event.httpMethod : 'OPTIONS';
  const caller = getCaller(event);
  const response = await createRouter(ports).fetch(toFetchRequest({ ...event, httpMethod: method }), { caller });
  ports.journal.note('called', { caller: caller?.arn ?? '', method, path: event.path, status: response.status });
  const headers = { 'content-type': 'application/json', 'cache-control': 'no-store' };
  return { statusCode: response.status, headers, body: await response.text() };
}

/** Any other HTTP method gets the unknown-route response. */
const METHODS: readonly string[] = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];

function toFetchRequest({ httpMethod: method, path, queryStringParameters, body, isBase64Encoded }: ApiEvent): Request {
  const query = new URLSearchParams(queryStringParameters ?? {});
  const bytes = Buffer.from(body ?? '', isBase64Encoded ? 'base64' : 'utf8');
  // The host is a placeholder: routing uses only the path.
  const url = `https://member-api.invalid/${path.replace(/^\/+/, '')}?${query.toString()}`;
  return new Request(url, { method, ...(method !== 'GET' && method !== 'HEAD' && { body: bytes }) });
}

function createRouter(ports: ApiPorts): Hono<Env> {
  const app = new Hono<Env>();
  for (const [name, route] of Object.entries(ROUTES) as [RouteId, Route][]) {
    app.on(route.method, route.path.replace('{id}', ':id'), async (context) => {
      const id = context.req.param('id') ?? '';
      const { account, arn: by } = authorizeCaller(context.env.caller, route.who, id, ports);
      const body = validateRequestPart(route.body ?? EMPTY_OBJECT, await readJsonBody(context), 'body');
      const query = validateRequestPart(route.query ?? EMPTY_OBJECT, context.req.query(), 'query');
      const isMemberWrite = route.who === 'member' && route.method !== 'GET';
      const before = isMemberWrite ? await readMemberVersionNumber(id, ports) : 0;
      const answer = await getRouteHandler(name)({ id, account, by, body, query } as Call, ports);
      const n = isMemberWrite ? await readMemberVersionNumber(id, ports) : 0;
      // A changed member entry starts a delivery named after its version `n`: a running one may have the old entry.
      // A suspension has asked for a check already, so asking again changes no entry.
      if (n !== before || name === 'postCheck')
        await tryStartDeliveryExecution(ports, buildMemberExecutionName(id, ports.clock.now(), n), { member: id });
      return context.json(route.answer.parse(answer) as object, route.status);
    });
  }
  const unknown = 'spec/openapi.json lists all routes.';
  app.notFound((context) =>
    buildErrorResponse(context, new ApiRefused('NoSuchRoute', 'there is no such route', unknown), ports),
  );
  app.onError((error, context) => buildErrorResponse(context, error, ports));
  return app;
}

const readMemberVersionNumber = async (memberId: string, { vault }: ApiPorts): Promise<number> =>
  (await readMember(vault, memberId))?.value.n ?? 0;

const EMPTY_OBJECT = z.strictObject({});

/** The cast is safe: the type of `HANDLERS` matches each route's schemas with its handler. */
const getRouteHandler = (name: RouteId) => HANDLERS[name] as (call: Call, ports: ApiPorts) => Promise<unknown>;

/** Truncates the list of invalid fields, which may have hundreds of entries. */
const MAX_VALIDATION_MESSAGE_LENGTH = 500;

function validateRequestPart(schema: z.ZodType, value: unknown, partName: string): object {
  const result = schema.safeParse(value);
  if (result.success) return result.data as object;
  const why = z.prettifyError(result.error).slice(0, MAX_VALIDATION_MESSAGE_LENGTH);
  throw new ApiRefused('RequestInvalid', `the ${partName} is not valid: ${why}`, 'Compare it with docs/member-api.md.');
}

async function readJsonBody({ req }: Context<Env>): Promise<unknown> {
  const bytes = await req.arrayBuffer();
  if (bytes.byteLength > MAX_REQUEST_BODY_BYTES) {
    const tooLarge = `the body is longer than ${MAX_REQUEST_BODY_BYTES} bytes`;
    throw new ApiRefused('BodyTooLarge', tooLarge, 'Send only the fields in docs/member-api.md.');
  }
  if (bytes.byteLength === 0) return {};
  const json = tryParseJson(bytes, { fatal: true });
  if (json === undefined)
    throw new ApiRefused('RequestInvalid', 'the body is not JSON in UTF-8', 'Send a JSON object.');
  return json;
}

function buildErrorResponse(context: Context<Env>, error: unknown, { journal }: ApiPorts): Response {
  const status = getHttpStatus(error);
  if (status >= 500) journal.failure('not answered', { method: context.req.method }, error);
  // Server errors may reveal the vault's name or internal details, so their text goes only to the log.
  const shown = status < 500 && error instanceof LedgerholdError ? error : UNAVAILABLE_ERROR;
  const { name, message, remedy } = shown;
  return context.json({ error: { name, message, remedy } }, status);
}

const UNAVAILABLE_ERROR = {
  name: 'NotAnswered',
  message: 'the vault is not available now, or something in it is damaged',
  remedy: 'Try again in a minute. If it fails again, tell the operator: the log has the reason.',
};

function getHttpStatus(error: unknown): 400 | 403 | 404 | 409 | 413 | 429 | 500 | 503 {
  if (error instanceof ApiRefused) return API_ERROR_STATUSES[error.name];
  if (error instanceof TooManyActs) return 429;
  if (error instanceof MemberActRefused) return 409;
  return error instanceof VaultUnavailable ? 503 : 500;
}
