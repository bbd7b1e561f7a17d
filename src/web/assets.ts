import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { html } from 'hono/html';
import { PACKAGE_ROOT } from '#features/shared/system/package-root.ts';
import { UsageError } from '#features/shared/usage-error.ts';

/** The page's files by path. No part of a request is ever used as a file name. */
export type Assets = ReadonlyMap<string, { readonly type: string; readonly text: string }>;

/** The path of a console's public address, without a slash at its end. */
export const getBasePath = (url: string): string => new URL(url).pathname.replace(/\/$/, '');

const formatDocument = (base: string, head: unknown, body: unknown) => html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Ledgerhold</title>
<link rel="icon" href="${base}/icon.svg">
<link rel="stylesheet" href="${base}/style.css">
${head}
</head>
<body>${body}</body>
</html>
`;

/** Says why a person is not signed in. `text` is escaped. */
export function formatRefusalPage(base: string, text: string) {
  const brand = html`<span class="brand"><img src="${base}/icon.svg" alt="" width="22" height="22">Ledgerhold</span>`;
  const retry = html`<a class="button primary" href="${base}/auth/login">Sign in again</a>`;
  return formatDocument(base, '', html`<main class="gate">${brand}<h1>Not signed in</h1><p>${text}</p>${retry}</main>`);
}

const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24"><rect width="24" height="24" rx="5" fill="#2456b3"/><path d="M7 7.5h6M7 12h10M7 16.5h10" stroke="#fff" stroke-width="2" stroke-linecap="round"/></svg>`;

export async function loadAssets(base = ''): Promise<Assets> {
  const script = html`<script type="module" src="${base}/page.js"></script>`;
  const page = await formatDocument(base, script, html`<noscript>The Ledgerhold console needs JavaScript.</noscript>`);
  const readBuiltFile = (name: string) =>
    readFile(join(PACKAGE_ROOT, 'dist/console', name), 'utf8').catch((cause: unknown) => {
      throw new UsageError('the console’s page is not built', 'Run `npm run build`.', { cause });
    });
  return new Map([
    ['/', { type: 'text/html', text: String(page) }],
    ['/icon.svg', { type: 'image/svg+xml', text: ICON }],
    ['/style.css', { type: 'text/css', text: await readBuiltFile('style.css') }],
    ['/page.js', { type: 'text/javascript', text: await readBuiltFile('page.js') }],
  ]);
}
