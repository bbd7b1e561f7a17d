import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitepress';
import { slugifyHeading } from '../../scripts/site/markdown.ts';
import { buildSidebar } from '../../scripts/site/sidebar.ts';

function renderDiagrams({ renderer: { rules } }) {
  const { fence } = rules;
  rules.fence = (tokens, index, ...rest) =>
    tokens[index].info.trim() === 'mermaid'
      ? `<MermaidDiagram source="${encodeURIComponent(tokens[index].content)}" />`
      : fence(tokens, index, ...rest);
}

/** Vue would evaluate `{{ … }}`, which the manual quotes from Helm and Prometheus. */
function escapeBraces({ renderer: { rules } }) {
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
}

/** Vue would take a placeholder such as `<node>` for a tag that is never closed. */
function escapePlaceholders({ core }) {
  core.ruler.after('inline', 'placeholders', ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.type === 'html_inline' && !/^<(!--|\/?(a|br|img|kbd|sub|sup)\b)/.test(token.content))
        token.type = 'text';
  });
}

export default defineConfig({
  title: 'Ledgerhold',
  description: 'Backup and disaster recovery for ledger nodes',
  // scripts/build-site.ts fills it.
  srcDir: 'pages',
  outDir: 'dist',
  cacheDir: 'node_modules/.cache',
  ignoreDeadLinks: 'localhostLinks',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: {
    anchor: { slugify: slugifyHeading },
    attrs: { disable: true },
    config: (markdown) => markdown.use(renderDiagrams).use(escapeBraces).use(escapePlaceholders),
  },
  themeConfig: {
    sidebar: buildSidebar(readFileSync(new URL('../pages/index.md', import.meta.url), 'utf8')),
    search: { provider: 'local', options: { detailedView: true } },
    outline: [2, 3],
  },
  // Mermaid and the search index are large, but are loaded only when needed.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
});
