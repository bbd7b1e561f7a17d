// Every process that synthesizes a stack starts `lib/bundler.ts`, which takes about 9 CPU seconds. The sources do not
// change during a test run, so with `--import` of this module the bundler ends at once if the run has its bundles.
// It has no effect on other programs, nor on a bundler that writes into a test's own folder.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');
const BUNDLER = join(ROOT, 'lib/bundler.ts');
const SHARED_FOLDERS = ['bundles', 'bundles-recovery', 'dump-image', 'drill-image'];

const [, program, ...args] = process.argv;
const runFolder = process.env.LEDGERHOLD_TEST_RUN;
const sharedFolder = SHARED_FOLDERS.find((name) => args.includes(join(ROOT, 'cdk.out', name)));

if (program === BUNDLER && runFolder !== undefined && sharedFolder !== undefined) {
  const marker = join(runFolder, `made-${sharedFolder}`);
  if (existsSync(marker)) process.exit(0);

  process.on('exit', (status) => {
    if (status === 0) writeFileSync(marker, '');
  });
}
