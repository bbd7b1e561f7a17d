import { gzipSync } from 'node:zlib';
import { expect, test } from '@jest/globals';
import { build } from 'esbuild';
import { getPageBundleOptions } from '#scripts/build.ts';

test('the web console’s page is at most 100 kB gzipped', async () => {
  const { outputFiles } = await build({ ...getPageBundleOptions('page'), write: false });
  expect(outputFiles).toHaveLength(2);
  expect(outputFiles.reduce((sum, { contents }) => sum + gzipSync(contents).length, 0)).toBeLessThanOrEqual(100_000);
});
