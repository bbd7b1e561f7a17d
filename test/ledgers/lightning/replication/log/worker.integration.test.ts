import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { build } from 'esbuild';

const ROOT = join(import.meta.dirname, '../../../../..');
const WORKER = 'src/ledgers/lightning/replication/log/worker.ts';

test('the code of the Lightning replica’s worker thread is bundled as a separate file', async () => {
  const { metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: ['src/ledgers/lightning/replication/replica/server.ts'],
    outdir: 'dist',
    write: false,
    bundle: true,
    splitting: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    metafile: true,
  });
  const entries = Object.values(metafile.outputs).map(({ entryPoint }) => entryPoint);
  expect(entries).toContain(WORKER);
});
