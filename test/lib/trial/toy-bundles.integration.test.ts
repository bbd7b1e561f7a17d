import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { ToyLedger } from '#lib/trial/toy-ledger.ts';

test('the trial’s functions load from their bundles alone', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ledgerhold-toy-'));
  new ToyLedger(new Stack(new App({ outdir: folder.path })), 'Toy');

  for (const name of ['node', 'validator']) {
    const cwd = join(folder.path, 'toy-ledger', name);
    const printed = execFileSync(process.execPath, ['--print', 'typeof require("./index.js").handler'], { cwd });
    expect(String(printed)).toBe('function\n');
  }
});
