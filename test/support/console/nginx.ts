import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PROGRAM = existsSync('/usr/sbin/nginx') ? '/usr/sbin/nginx' : 'nginx';
const MANUAL = join(import.meta.dirname, '../../../docs/console.md');

/** Starts nginx with TLS on `port`, and with the manual's `location`, which leads to `consolePort` here. */
export async function startNginx(port: number, consolePort: number): Promise<AsyncDisposable> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-nginx-'));
  const certificate = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost';
  execFileSync('openssl', `${certificate} -keyout key.pem -out cert.pem`.split(' '), { cwd: folder, stdio: 'ignore' });
  const [location = ''] = /location \/\w+ \{[^}]+\}/.exec(await readFile(MANUAL, 'utf8')) ?? [];
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((each) => `${each}_temp_path ${each};`);
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid;
events {}
http {
  access_log off; ${paths.join(' ')}
  server {
    listen 127.0.0.1:${port} ssl; ssl_certificate cert.pem; ssl_certificate_key key.pem;
    ${location.replace(':7780', `:${consolePort}`)}
  }
}`,
  );
  const child = spawn(PROGRAM, ['-p', folder, '-e', 'stderr', '-c', 'nginx.conf'], { stdio: 'inherit' });
  await once(child, 'spawn');
  const closed = once(child, 'close');
  return {
    async [Symbol.asyncDispose]() {
      child.kill();
      await closed;
      await rm(folder, { recursive: true });
    },
  };
}
