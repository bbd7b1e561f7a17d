// Builds the manual into site/dist. With --serve, then shows it on loopback.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { serve } from '@hono/node-server';
import { serveStatic } from '@hono/node-server/serve-static';
import { Hono } from 'hono';
import { collectPages } from './site/pages.ts';

const ROOT = join(import.meta.dirname, '..');
const SITE = join(ROOT, 'site');

const { values: options } = parseArgs({
  options: {
    serve: { type: 'boolean', default: false },
    port: { type: 'string', default: '4173' },
    // The path under which the site will be published, such as /ledgerhold/.
    base: { type: 'string', default: '/' },
  },
});
const base = `/${options.base}/`.replace(/\/+/g, '/');

function run(program: string, ...args: string[]): void {
  const { error, status } = spawnSync(program, args, { cwd: SITE, stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

const lockfile = readFileSync(join(SITE, 'package-lock.json'));
const installed = join(SITE, 'node_modules/.installed-lock.json');
if (!existsSync(installed) || !lockfile.equals(readFileSync(installed))) {
  run('npm', 'ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund');
  writeFileSync(installed, lockfile);
}

rmSync(join(SITE, 'pages'), { recursive: true, force: true });
for (const [page, content] of collectPages(ROOT)) {
  const file = join(SITE, 'pages', page);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
}
run(process.execPath, 'node_modules/vitepress/bin/vitepress.js', 'build', '--base', base);
console.log('The site is in site/dist.');

if (options.serve) {
  // VitePress's own preview listens on every interface.
  const files = serveStatic({ root: join(SITE, 'dist'), rewriteRequestPath: (path) => path.slice(base.length - 1) });
  const { fetch } = new Hono().use(`${base}*`, files);
  serve({ fetch, hostname: '127.0.0.1', port: Number(options.port) }, ({ port }) =>
    console.log(`Open http://127.0.0.1:${port}${base}, and stop with Ctrl+C.`),
  );
}
