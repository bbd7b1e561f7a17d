import { expect, test } from '@jest/globals';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';

test('all spellings of a URL normalize to the same value, and different URLs do not', () => {
  const same = [
    'http://0.0.0.0',
    'http://[::ffff:127.0.0.1]/',
    'http://localhost:80',
    'http://LOCALHOST/',
    'http://127.0.0.1',
    'http://[::1]:80//',
    'http://u:p@localhost',
  ];
  expect(new Set(same.map(normalizeServerUrl)).size).toBe(1);
  const others = [
    'http://localhost:81',
    'http://127.0.0.2',
    'http://localhost/a',
    'http://localhost/b',
    'https://localhost',
    'http://localhost/?k=1',
  ];
  expect(new Set([...others, same[0] ?? ''].map(normalizeServerUrl)).size).toBe(others.length + 1);
});
