import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from '@jest/globals';
import { openStore } from '#features/shared/vaults.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { openChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { systemRetryTiming } from '#protocols/shared/retry.ts';
import { getBucketSettings, withBucketSettings } from '#stores/kinds.ts';
import { startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../support/chain/toy-chain.ts';
import { isInstalled, STORE_SERVERS, startStoreServer } from '../support/emulators/stores.ts';
import { stopProcess } from '../support/emulators/versitygw.ts';
import { pollUntilDefined } from '../support/processes.ts';

const NGINX = '/usr/sbin/nginx';
const secrets = { env: {}, readFile: (file: string) => readFile(file, 'utf8'), secretsManager: async () => '' };

const PASS_UNCHANGED = 'proxy_set_header Host $http_host; proxy_http_version 1.1; client_max_body_size 0;';
const limitRate = (status: number) => `${PASS_UNCHANGED} limit_req zone=requests; limit_req_status ${status};`;

/** Starts nginx in front of a server on loopback. `endpoint` is `target` with nginx's origin. */
async function startNginx(target: string, directives: string) {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-nginx-'));
  const [port = 0] = await reserveFreePorts(1);
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; events {}
    http { ${temporary.join(' ')} access_log access.log; limit_req_zone $binary_remote_addr zone=requests:1m rate=10r/s;
      server { listen 127.0.0.1:${port}; location / { proxy_pass ${new URL(target).origin}; ${directives} } } }`,
  );

  const nginx = spawn(NGINX, ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'ignore' });
  const stop = async () => {
    await stopProcess(nginx);
    await rm(folder, { recursive: true });
  };
  const origin = `http://127.0.0.1:${port}`;
  await pollUntilDefined(async () => existsSync(join(folder, 'nginx.pid')) || undefined, 'nginx');

  return {
    endpoint: target.replace(new URL(target).origin, origin),
    countAnswers: async (status: number) =>
      (await readFile(join(folder, 'access.log'), 'utf8')).split(`" ${status} `).length - 1,
    [Symbol.asyncDispose]: stop,
  };
}

function openNode(url: string) {
  const http = createGuardedHttp(createOriginAllowlist([url]));
  return openChainNode({ name: 'node-1', url, client: 'geth', http, ...systemRetryTiming });
}

async function startStoreBehindNginx(name: (typeof STORE_SERVERS)[number], directives: string) {
  const { location, stop } = await startStoreServer(name);
  const nginx = await startNginx(getBucketSettings(location)?.endpoint ?? '', directives);
  const store = await openStore(withBucketSettings(location, { endpoint: nginx.endpoint }), { path: String, secrets });

  const dispose = async () => {
    await nginx[Symbol.asyncDispose]();
    await stop();
  };
  return { ...store, nginx, [Symbol.asyncDispose]: dispose };
}

(existsSync(NGINX) ? describe : describe.skip)('behind nginx', () => {
  test.each([429, 503])('a chain is exported through a rate limit that answers %i', async (status) => {
    const { blocks } = await buildToyChain(Array.from({ length: 1500 }, () => ({})));
    await using node = await startFakeEthereumNode({ blocks });
    await using nginx = await startNginx(node.url, limitRate(status));

    expect(await Array.fromAsync(openNode(nginx.endpoint).streamBlocks(0, 1499))).toHaveLength(1500);
    // Without a limit, the export takes about 22 requests.
    expect(node.requests.length).toBeLessThan(30);
    expect(await nginx.countAnswers(status)).toBeGreaterThan(0);
    expect(await nginx.countAnswers(status)).toBeLessThan(node.requests.length);
  });

  test.each([
    ['', /\(nginx\) answered 502: the server behind it is probably down/],
    ['deny all;', /\(nginx\) answered 403: its rules/],
  ])('nginx with %j is named in front of a node that is down', async (directives, message) => {
    const [unused] = await reserveFreePorts(1);
    await using nginx = await startNginx(`http://127.0.0.1:${unused}`, directives);

    await expect(openNode(nginx.endpoint).fetchHead()).rejects.toThrow(message);
  });

  for (const name of STORE_SERVERS) {
    const testWithStore = isInstalled(name) ? test : test.skip;

    testWithStore.each([429, 503])(
      `${name} is written, read and pruned through a rate limit that answers %i`,
      async (status) => {
        await using store = await startStoreBehindNginx(name, limitRate(status));
        const { vault, janitor, nginx } = store;
        const body = randomBytes(10 * 2 ** 20);
        const keys = Array.from({ length: 10 }, (_, index) => `small/${index}`);

        await vault.writeOnce('dump', Readable.from([body]));
        expect(body.equals(await buffer(vault.read('dump')))).toBe(true);
        expect(await Promise.all(keys.map((key) => vault.putOnce(key, Buffer.from(key))))).not.toContain(false);
        expect(await Promise.all(keys.map((key) => janitor.remove(key)))).not.toContain(false);
        expect(await nginx.countAnswers(status)).toBeGreaterThan(0);
      },
    );
  }

  (isInstalled('MinIO') ? test : test.skip).each([
    ['client_max_body_size 0;', 'proxy_set_header Host'],
    ['', 'client_max_body_size'],
  ])('an upload to S3 through nginx with %j fails with the remedy %s', async (directives, remedy) => {
    await using store = await startStoreBehindNginx('MinIO', directives);

    await expect(store.vault.writeOnce('dump', Readable.from([randomBytes(2 * 2 ** 20)]))).rejects.toMatchObject({
      remedy: expect.stringContaining(remedy),
    });
  });
});
