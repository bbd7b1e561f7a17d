// Usage: node scripts/build-wheel.ts FOLDER
// Builds the Python package of `Ledgerhold` and `MemberBucket` from dist/. Run scripts/install-python-tools.sh first.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';

const root = join(import.meta.dirname, '..');
export const PYTHON_TOOLS = join(
  process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache/ledgerhold'),
  'python-tools',
);

const DECLARATIONS = ['props', 'members/bucket-props', 'construct/ledgerhold', 'members/bucket'];

/** What jsii cannot express, and what it gets instead. The construct checks its props at run time anyway. */
const SUBSTITUTIONS: readonly (readonly [RegExp, string])[] = [
  [/^(import .* from '\..*|export \{\}| +#private);\n/gm, ''],
  [/^type GaugeName = .*/m, 'type GaugeName = string;'],
  [/Settings & \{[^}]*\}/g, 'Settings'],
  [/Readonly<Record<string, (.*)>>;/g, '{ [key: string]: $1 };'],
  [/: readonly /g, ': '],
  [/^( {4})(\w+\??: )/gm, '$1readonly $2'],
];

/** The declarations that TypeScript's users get, as one module for jsii. */
function readDeclarations(): string {
  const all = DECLARATIONS.map((name) => readFileSync(join(root, `dist/types/lib/${name}.d.ts`), 'utf8')).join('');
  const text = SUBSTITUTIONS.reduce((each, [from, to]) => each.replace(from, to), all);
  const IMPORT = /^import (?:type )?\{(.*)\} from ('.*');\n/gm;
  const imports = [...text.matchAll(IMPORT)].flatMap(([, names = '', from]) =>
    [...names.matchAll(/(?:type )?(\w+)/g)].map(([, name]) => `import { ${name} } from ${from};\n`),
  );
  return [...new Set(imports), text.replace(IMPORT, '')].join('');
}

/** Python's users bring their own Node.js, and pip cannot check it. */
const formatEntryPoint = (needed: string): string => `
if (process.versions.node.localeCompare('${needed}', 'en', { numeric: true }) < 0)
  throw new Error(\`ledgerhold needs Node.js ${needed} or later; this is \${process.versions.node}.\`);
const { Ledgerhold, MemberBucket } = require('./dist/cdk.cjs');
module.exports = { Ledgerhold, MemberBucket };
`;

export function buildWheel(outdir: string): void {
  const { name, version, description, license, engines, peerDependencies } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  const work = mkdtempSync(join(tmpdir(), 'ledgerhold-wheel-'));
  const write = (file: string, text: string) => writeFileSync(join(work, file), text);
  // jsii-pacmak runs npm.
  const env = { ...process.env, PATH: `${dirname(process.execPath)}${delimiter}${process.env['PATH']}` };
  const run = (program: string, ...args: string[]) =>
    execFileSync(join(PYTHON_TOOLS, program), args, { cwd: work, env, stdio: ['ignore', 2, 2] });
  try {
    const { 'aws-cdk-lib': cdk, constructs } = peerDependencies;
    const manifest = {
      name,
      version,
      description,
      license,
      author: { name: 'The Ledgerhold authors' },
      // jsii requires an address, and the project has none of its own.
      repository: { type: 'git', url: 'https://ledgerhold.invalid' },
      main: 'index.js',
      types: 'index.d.ts',
      files: ['index.js', 'dist', '.jsii'],
      peerDependencies: { 'aws-cdk-lib': cdk, constructs },
      devDependencies: { 'aws-cdk-lib': cdk.slice(1), constructs: constructs.slice(1) },
      jsii: { outdir: 'out', targets: { python: { distName: name, module: name } }, tsc: { types: [] } },
    };
    write('package.json', JSON.stringify(manifest));
    write('index.ts', readDeclarations());
    cpSync(join(root, 'python/README.md'), join(work, 'README.md'));
    cpSync(join(root, 'LICENSE'), join(work, 'LICENSE'));
    symlinkSync(join(PYTHON_TOOLS, 'node_modules'), join(work, 'node_modules'));
    run('node_modules/.bin/jsii', '--no-fix-peer-dependencies', '--silence-warnings', 'reserved-word');
    // The declarations compile to nothing. The classes themselves are those of TypeScript's users.
    write('index.js', formatEntryPoint(engines.node.replace('>=', '')));
    for (const each of ['cdk.cjs', 'lambdas', 'dump-image', 'drill-image'])
      cpSync(join(root, 'dist', each), join(work, 'dist', each), { recursive: true });
    run('node_modules/.bin/jsii-pacmak', '--code-only', '--no-validate-assemblies');
    // jsii has no setting for the oldest Python.
    const oldestPython = readFileSync(join(root, '.python-version'), 'utf8').trim();
    const setup = readFileSync(join(work, 'out/python/setup.py'), 'utf8');
    write('out/python/setup.py', setup.replace(/(?<="python_requires": ">=)[\d.]+/, oldestPython));
    const offline = ['--no-index', '--no-deps', '--no-build-isolation', '--disable-pip-version-check'];
    run('bin/pip', 'wheel', '--quiet', ...offline, '--wheel-dir', resolve(outdir), 'out/python');
  } finally {
    rmSync(work, { recursive: true });
  }
}

if (import.meta.main) buildWheel(process.argv[2] ?? 'release');
