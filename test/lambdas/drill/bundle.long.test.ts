import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { ensureStepBundleFolder } from '#lib/bundle-step.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-drill-bundle-'));
afterAll(() => rmSync(folder, { recursive: true }));

describeWithPostgres('the bundle that reads restored databases', () => {
  test('the restore test’s bundled Lambda connects to PostgreSQL, and logs no password', async () => {
    const file = pathToFileURL(join(ensureStepBundleFolder('drill-read', folder), 'index.mjs')).href;
    const server = await startTestPostgres();
    try {
      const { host, port, user, password } = parseConnection({ url: server.url('postgres') });
      const event = { host, port, user, password, protocol: 'canton' };
      const code = `const { handler } = await import(${JSON.stringify(file)});
        console.log(JSON.stringify(await handler(${JSON.stringify(event)})));`;
      // Far from the checkout, so that nothing of its `node_modules` can be reached.
      const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], {
        cwd: folder,
        env: { AWS_REGION: 'eu-central-1' },
      });
      expect(JSON.parse(stdout.trim().split('\n').at(-1) ?? '')).toMatchObject({
        databases: { postgres: { lapi_parameters: [] } },
      });
      expect(stdout).not.toContain(password);
    } finally {
      await server.stop();
    }
  });
});
