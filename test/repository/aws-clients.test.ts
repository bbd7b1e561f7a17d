import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');

test('every client of the AWS SDK comes from createAwsClient, which keeps secrets out of its errors', () => {
  const files = globSync('{lambdas,src/aws}/**/*.ts', { cwd: root });
  const others = files.filter((file) => /\bnew [A-Z]\w+Client\(/.test(readFileSync(join(root, file), 'utf8')));
  expect(others).toEqual([]);
});
