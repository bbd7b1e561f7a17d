import { execFileSync } from 'node:child_process';
import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { listLinks } from './markdown.ts';

const IMAGE = /\.(png|svg|jpe?g|gif|webp)$/;
const LANGUAGES: Readonly<Record<string, string>> = {
  '.ts': 'ts',
  '.js': 'js',
  '.json': 'json',
  '.yaml': 'yaml',
  '.yml': 'yaml',
  '.sh': 'sh',
  '.tf': 'hcl',
  '.service': 'ini',
  '.timer': 'ini',
};
const UNSEARCHED = '---\nsearch: false\n---\n';

/**
 * Collects the site's sources by their path in the site: the manual, the specifications, and whatever they link to.
 * A linked folder or source file becomes a page, so that no link needs the repository's host.
 */
export function collectPages(root: string): Map<string, string | Buffer> {
  const isFolder = (path: string) => statSync(join(root, path)).isDirectory();
  const locateInSite = (path: string) => {
    // Apart from the manual, because VitePress confuses SECURITY.md with security.md.
    const inSite = (/^(docs|spec)\//.test(path) ? path.replace(/^docs\//, '') : `project/${path}`).replace(
      /(^|\/)\./g,
      '$1dot-',
    );
    if (isFolder(path)) return `${inSite}/files.md`;
    return path.endsWith('.md') || IMAGE.test(path) ? inSite : `${inSite.replaceAll('.', '-')}.md`;
  };

  const pages = new Map<string, string | Buffer>();
  const paths = new Set(globSync('{docs,spec}/**/*.md', { cwd: root }));
  // A Set's iterator also visits what is added meanwhile.
  for (const path of paths) {
    const page = locateInSite(path);
    if (IMAGE.test(path)) {
      pages.set(page, readFileSync(join(root, path)));
      continue;
    }
    let markdown = isFolder(path) ? renderFolder(root, path) : renderFile(root, path);
    for (const link of listLinks(path, markdown).toReversed()) {
      if (link.path.startsWith('..') || !existsSync(join(root, link.path)))
        throw new Error(`${path} links to ${link.target}, which is not in the project. Correct the link.`);
      paths.add(link.path);
      const address = `./${posix.relative(posix.dirname(page), locateInSite(link.path))}`;
      const target = link.anchor === '' ? address : `${address}#${link.anchor}`;
      markdown = markdown.slice(0, link.offset) + target + markdown.slice(link.offset + link.target.length);
    }
    pages.set(page, markdown);
  }
  return pages;
}

function renderFile(root: string, path: string): string {
  const text = readFileSync(join(root, path), 'utf8');
  if (path.endsWith('.md')) return text;
  const fence = '`'.repeat(8);
  return `${UNSEARCHED}# \`${path}\`\n\n${fence}${LANGUAGES[posix.extname(path)] ?? 'text'}\n${text.trimEnd()}\n${fence}\n`;
}

/** Lists only committed files: somebody may have run an example here, which leaves keys. */
function renderFolder(root: string, path: string): string {
  const files = execFileSync('git', ['ls-files'], { cwd: join(root, path), encoding: 'utf8' }).split('\n');
  const items = files.filter(Boolean).map((file) => `- [\`${file}\`](${posix.basename(path)}/${file})\n`);
  return `${UNSEARCHED}# \`${path}\`\n\n${items.join('')}`;
}
