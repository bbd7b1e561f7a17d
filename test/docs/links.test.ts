import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { listAnchors, listLinks, slugifyHeading } from '#scripts/site/markdown.ts';
import { buildSidebar } from '#scripts/site/sidebar.ts';

const ROOT = join(import.meta.dirname, '../..');
/** Alarms that earlier releases deployed name these pages. */
const RELEASED_RUNBOOKS = `backfill-stalled consensus-stalled disk-too-full drill-failed drill-overdue drill-unfinished
  identities-missing identity-unreadable key-endangered member-lags member-suspended order-violated reason-untold
  replica-failing replication-unsafe retention-failed retention-silent rpo-exceeded run-failed schedule-silent
  schedule-undelivered second-vault-behind set-damaged set-unproven silent snapshot-quota watchdog-silent`.split(/\s+/);
const UNWRITTEN = /^(node_modules|dist|cdk\.out|coverage|release|site|\.git|\.ledgerhold)$/;

const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');
const listFiles = (folder: string): string[] =>
  readdirSync(join(ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => !UNWRITTEN.test(name))
    .flatMap((entry) => {
      const path = relative(ROOT, join(entry.parentPath, entry.name));
      return entry.isDirectory() ? listFiles(path) : entry.isFile() ? [path] : [];
    });
const listLinkedPaths = (file: string) => listLinks(file, read(file)).map(({ path }) => path);
const CHAPTERS = ['set-up', 'watch', 'test', 'recover', 'keep', 'upgrade'];
const LEDGERS = ['splice', 'canton', 'synchronizer', 'ethereum', 'multichain', 'lightning'];

const manual = globSync('docs/**/*.md', { cwd: ROOT });

function isBroken(path: string, anchor: string): boolean {
  if (path.startsWith('..') || !existsSync(join(ROOT, path))) return true;
  return anchor !== '' && path.endsWith('.md') && !listAnchors(read(path)).has(anchor);
}

describe('the documents', () => {
  test('the docs link only to files and headings that exist', () => {
    const links = listFiles('.')
      .filter((file) => file.endsWith('.md'))
      .flatMap((file) => listLinks(file, read(file)).map((link) => ({ file, ...link })));
    expect(links.length).toBeGreaterThan(manual.length);
    const broken = links.filter(({ path, anchor }) => isBroken(path, anchor));
    expect(broken.map(({ file, target }) => `${file}: ${target}`)).toEqual([]);
  });

  test('every doc that code, examples or deployment files mention exists', () => {
    // Not the paths in other projects' addresses, nor in the Ethereum client nimbus-eth2.
    const pattern = /(?<!https?:\S*|nimbus-eth2 `)\b(docs\/[\w/-]+\.md|spec\/[\w./-]*\w)(?:#([\w-]+))?/g;
    const mentions = ['src', 'lib', 'lambdas', 'examples', 'deploy'].flatMap(listFiles).flatMap((file) => {
      const lines = read(file).match(/^.*\b(?:docs|spec)\/.*$/gm) ?? [];
      return [...lines.join('\n').matchAll(pattern)].map(([text, path = '', anchor = '']) => ({
        file,
        text,
        path,
        anchor,
      }));
    });
    expect(mentions).not.toEqual([]);
    const broken = mentions.filter(({ path, anchor }) => isBroken(path, anchor));
    expect(broken.map(({ file, text }) => `${file}: ${text}`)).toEqual([]);
  });
});

describe('the manual', () => {
  test('every docs page is linked from the docs index or from a list of runbooks', () => {
    const indexed = ['docs/index.md', ...listLinkedPaths('docs/index.md')];
    const runbooks = ['docs/troubleshooting.md', 'docs/alarms.md']
      .flatMap(listLinkedPaths)
      .filter((path) => path.startsWith('docs/runbooks/'));
    expect(manual.filter((page) => !indexed.includes(page) && !runbooks.includes(page))).toEqual([]);
  });

  test('the index begins with two books that have the same chapters, and a page for each ledger', () => {
    const [books, ledgers] = buildSidebar(read('docs/index.md'));

    expect(books?.items?.map(({ items = [] }) => items.map(({ link }) => link))).toEqual(
      ['one-machine', 'aws'].map((book) => CHAPTERS.map((chapter) => `/${book}/${chapter}.md`)),
    );
    expect(ledgers?.items?.map(({ link }) => link)).toEqual(LEDGERS.map((ledger) => `/protocols/${ledger}.md`));
  });

  test.each(LEDGERS)('the sections of the page for %s follow the chapters of the books', (ledger) => {
    const headings = [...read(`docs/protocols/${ledger}.md`).matchAll(/^## (?!If )(.+)$/gm)];
    const sections = headings.map(([, heading = '']) => slugifyHeading(heading));

    expect(sections).toEqual(expect.arrayContaining(['set-up', 'recover']));
    expect(sections).toEqual(CHAPTERS.filter((chapter) => sections.includes(chapter)));
  });

  test('the docs still have a page for every runbook that an earlier release linked to', () => {
    expect(RELEASED_RUNBOOKS.filter((name) => !manual.includes(`docs/runbooks/${name}.md`))).toEqual([]);
  });
});

describe('reading Markdown', () => {
  test('the link checker finds links of every form, but none in code or to other sites', () => {
    const page = [
      '[`a`](a.md#top) ![b](../b.png "B") [c](#c) <img alt="" src="d.svg"> [e](https://example.com) `[f](f.md)`',
      '   ```md\n   [g](g.md)\n   ```',
      '[h]: folder/',
    ].join('\n\n');
    expect(listLinks('docs/page.md', page).map(({ path, anchor }) => `${path}#${anchor}`)).toEqual([
      'docs/a.md#top',
      'b.png#',
      'docs/page.md#c',
      'docs/d.svg#',
      'docs/folder#',
    ]);
  });

  test('the link checker derives heading anchors as GitHub does', () => {
    const page = '# Use `wallet.dat`, or [not](a.md)\n## 1. A & b_c\n```sh\n# comment\n```\n## Again\n## Again';
    expect([...listAnchors(page)]).toEqual(['use-walletdat-or-not', '1-a--b_c', 'again', 'again-1']);
  });

  test('the docs site’s sidebar lists the pages of the docs index in the same order', () => {
    expect(buildSidebar('# Manual\n[x](x.md)\n## Ledgers\n\n- [A](a.md): [b](./p/b.md)\n- Members: [c](c.md)')).toEqual(
      [
        {
          text: 'Ledgers',
          collapsed: false,
          items: [
            { text: 'A', link: '/a.md', collapsed: true, items: [{ text: 'B', link: '/p/b.md' }] },
            { text: 'C', link: '/c.md' },
          ],
        },
      ],
    );
  });
});
