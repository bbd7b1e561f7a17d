import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { API_ERROR_STATUSES, FaultBody, ROUTES, type Route } from '#core/members/api.ts';
import { MemberId } from '#core/members/members.ts';
import { NodeName } from '#core/names.ts';

/** Builds the OpenAPI 3.1 document from the same schemas that validate requests and responses. */
export function buildOpenApi(): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const [operationId, route] of Object.entries(ROUTES) as [string, Route][]) {
    paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: buildOperation(operationId, route) };
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Ledgerhold: members, and the backup of chains',
      version: '1',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      description: `Every call is signed (Signature Version 4, service execute-api). What is not done is answered with an error by name: ${formatErrorList()}.`,
    },
    servers: [
      {
        url: 'https://{api}.execute-api.{region}.amazonaws.com/v1',
        variables: { api: { default: 'api' }, region: { default: 'eu-central-1' } },
      },
    ],
    security: [{ sigv4: [] }],
    paths,
    components: {
      securitySchemes: {
        sigv4: { type: 'apiKey', name: 'Authorization', in: 'header', 'x-amazon-apigateway-authtype': 'awsSigv4' },
      },
      schemas: { Failure: toJsonSchema(FaultBody) },
    },
  };
}

const formatErrorList = (): string =>
  Object.entries({ ...API_ERROR_STATUSES, MemberActRefused: 409, TooManyActs: 429, NotAnswered: '500 or 503' })
    .map(([name, status]) => `${name} (${status})`)
    .join(', ');

function buildOperation(operationId: string, { who, summary, query, body, status, answer }: Route): object {
  const id = { name: 'id', in: 'path', required: true, schema: toJsonSchema(who === 'member' ? MemberId : NodeName) };
  const caller = who === 'member' ? 'The caller’s account must be the member’s.' : 'For the operator’s account only.';
  return {
    operationId,
    summary,
    description: caller,
    tags: [who],
    parameters: [id, ...(query === undefined ? [] : toQueryParameters(query))],
    ...(body && { requestBody: { required: true, content: toJsonContent(toJsonSchema(body, 'input')) } }),
    responses: {
      [status]: { description: 'Done', content: toJsonContent(toJsonSchema(answer)) },
      default: { description: 'Not done, and why', content: toJsonContent({ $ref: '#/components/schemas/Failure' }) },
    },
  };
}

const toJsonContent = (schema: object) => ({ 'application/json': { schema } });

function toQueryParameters(query: z.ZodType): object[] {
  const { properties = {} } = toJsonSchema(query) as { properties?: Record<string, object> };
  const { required = [] } = toJsonSchema(query, 'input') as { required?: string[] };
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    schema,
  }));
}

function toJsonSchema(schema: z.ZodType, io: 'input' | 'output' = 'output'): object {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io });
  return rest;
}

export const renderOpenApi = (): string => `${JSON.stringify(buildOpenApi(), null, 2)}\n`;

if (import.meta.main) writeFileSync(join(import.meta.dirname, '../spec/openapi.json'), renderOpenApi());
