import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { parseKnownFields } from '#core/parsing/unknown-fields.ts';

const Short = z.strictObject({ a: z.int() });
const Document = z.strictObject({ items: z.array(z.union([Short, Short.extend({ b: z.int() })])) });

test('unknown fields are left out at any depth, and no known one with them', () => {
  const json = {
    later: 1,
    items: [
      { a: 1, later: {} },
      { a: 1, b: 2, later: [] },
    ],
  };
  expect(parseKnownFields(Document, json).data).toEqual({ items: [{ a: 1 }, { a: 1, b: 2 }] });
  expect(json).toHaveProperty('later');
});

test('a wrong value is refused beside an unknown field', () => {
  expect(parseKnownFields(Document, { later: 1, items: [{ a: 'one' }] }).success).toBe(false);
});
