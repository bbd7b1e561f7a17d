import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { stopProcess, waitForServer } from './emulators/versitygw.ts';

const PROGRAM = existsSync('/usr/sbin/nginx') ? '/usr/sbin/nginx' : 'nginx';

export interface StoreProxy {
  readonly origin: string;
  stop(): Promise<void>;
}

/**
 * Starts nginx in front of a store. Its `location` has only `proxy_pass` and `directives`, which may use the cache
 * `objects` and the zone `requests`, of 50 requests a second.
 */
export async function startStoreProxy(upstream: string, directives: string): Promise<StoreProxy> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-nginx-'));
  const [port = 0] = await reserveFreePorts(1);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((each) => `${each}_temp_path ${each};`);
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid;
events {}
http {
  access_log off; ${paths.join(' ')}
  proxy_cache_path cache keys_zone=objects:1m;
  limit_req_zone $binary_remote_addr zone=requests:1m rate=50r/s;
  server {
    listen 127.0.0.1:${port};
    location / { proxy_pass ${upstream}; ${directives} }
  }
}`,
  );

  const child = spawn(PROGRAM, ['-p', folder, '-e', 'error.log', '-c', 'nginx.conf'], { stdio: 'inherit' });
  await once(child, 'spawn');
  const stop = async (): Promise<void> => {
    await stopProcess(child);
    await rm(folder, { recursive: true });
  };

  const origin = `http://127.0.0.1:${port}`;
  await waitForServer(child, origin, stop);
  return { origin, stop };
}
