import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { ROUTES } from '#core/members/api.ts';
import { buildOpenApi, renderOpenApi } from '#scripts/document-api.ts';

interface Operation {
  readonly parameters: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: { 'application/json': { schema: { additionalProperties: boolean } } } };
}
const { paths } = buildOpenApi() as { paths: Record<string, Record<string, Operation>> };

describe('spec/openapi.json', () => {
  test('spec/openapi.json matches the API’s routes (npm run generate)', () => {
    expect(readFileSync(new URL('../../spec/openapi.json', import.meta.url), 'utf8')).toBe(renderOpenApi());
  });

  test('spec/openapi.json lists every route, and forbids extra fields in request bodies', () => {
    const operations = Object.values(paths).flatMap((each) => Object.values(each));
    expect(operations).toHaveLength(Object.keys(ROUTES).length);
    const bodies = operations.flatMap(({ requestBody }) => (requestBody === undefined ? [] : [requestBody]));
    expect(bodies.map(({ content }) => content['application/json'].schema.additionalProperties)).toEqual(
      Object.values(ROUTES).flatMap((route) => ('body' in route ? [false] : [])),
    );
  });

  test('spec/openapi.json documents the paging parameters', () => {
    const query = paths['/members/{id}/history']?.['get']?.parameters.filter((each) => each.in === 'query');
    expect(query?.map(({ name }) => name).toSorted()).toEqual(['after', 'node']);
  });
});
