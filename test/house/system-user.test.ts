import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');

test('only one file looks up the system user, since that throws for a user id without a name', () => {
  const files = globSync('{bin,lambdas,src}/**/*.ts', { cwd: root });
  const callers = files.filter((file) => /\b(userInfo|homedir)\(/.test(readFileSync(join(root, file), 'utf8')));
  expect(callers).toEqual(['src/io/system/user.ts']);
});
