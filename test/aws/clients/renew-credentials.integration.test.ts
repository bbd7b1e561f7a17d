import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { openS3Vault } from '#aws/open.ts';

test('an open vault reads a renewed credentials file, and wrong credentials fail after one request', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  const file = join(folder, 'credentials');
  const writeKey = (id: string) =>
    writeFile(file, `[renewed]\naws_access_key_id = ${id}\naws_secret_access_key = dummy\n`);
  const env = { AWS_SHARED_CREDENTIALS_FILE: file, AWS_CONFIG_FILE: join(folder, 'config'), AWS_PROFILE: 'renewed' };
  const used: unknown[] = [];
  let valid = 'first';
  const server = createServer(({ headers }, response) => {
    used.push(/Credential=(\w+)/.exec(headers.authorization ?? '')?.[1]);
    if (used.at(-1) === valid) response.end('<ListBucketResult></ListBucketResult>');
    else response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  Object.assign(process.env, env);
  try {
    await writeKey(valid);
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const vault = openS3Vault({ bucket: 'backups', region: 'us-east-1', endpoint });
    await vault.stat('a');
    valid = 'second';
    await expect(vault.stat('a')).rejects.toMatchObject({ name: 'VaultUnavailable' });
    await writeKey(valid);
    await vault.stat('a');
    expect(used).toEqual(['first', 'first', 'first', 'second']);
  } finally {
    for (const name of Object.keys(env)) delete process.env[name];
    server.close().closeAllConnections();
    await rm(folder, { recursive: true });
  }
});
