import { spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';

const MODULE = new URL('../../../src/io/threads/stuck-calls.ts', import.meta.url).href;

const endAfter = (code: string) =>
  spawnSync(process.execPath, ['-e', `import('${MODULE}').then(({ endProcess }) => { ${code}; endProcess(3); })`], {
    encoding: 'utf8',
  });

test('a process ends by itself with its exit code, since `process.exit` can wait for V8’s threads for ever', () => {
  expect(endAfter('process.exit = () => console.log("forced")')).toMatchObject({ status: 3, stdout: '' });
});

test('an open handle does not keep a finished process alive', () => {
  expect(endAfter('setInterval(() => {}, 1000)')).toMatchObject({ status: 3 });
});
