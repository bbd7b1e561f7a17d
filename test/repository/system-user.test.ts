import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');

test('only src/io/system/user.ts calls userInfo() or homedir(), which can throw for a nameless user', () => {
  const files = globSync('{bin,lambdas,src}/**/*.ts', { cwd: root });
  const callers = files.filter((file) => /\b(userInfo|homedir)\(/.test(readFileSync(join(root, file), 'utf8')));
  expect(callers).toEqual(['src/io/system/user.ts']);
});
