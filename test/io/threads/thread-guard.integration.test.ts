import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';

const PROGRAM = join(import.meta.dirname, '../../support/stop-busy-thread.ts');

test.each(['terminate', 'terminate-parent', 'exit', 'return'])(
  'a thread is stopped only between its calls of an add-on: %s',
  (ending) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, ending], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toMatch(/^(begin;end;)+$/);
  },
);
