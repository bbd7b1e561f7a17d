// Runs the checks that the changes since a commit affect: `npm run check -- [--all] [--slow] [COMMIT]`.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { isReadByName, listAffectedChecks } from './affected-checks.ts';
import { chooseNearestTests, type ReadingTests, readProject } from './nearest-tests.ts';

const root = join(import.meta.dirname, '..');

const listFiles = (...args: string[]): string[] =>
  execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: 'pipe' }).split('\0').filter(Boolean);

function readChange() {
  try {
    const options = { all: { type: 'boolean' }, slow: { type: 'boolean' } } as const;
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (positionals.length > 1) throw new Error('Name one commit at most.');
    const [since = 'HEAD'] = positionals;
    const tracked = listFiles('diff', '-z', '--name-only', '--no-renames', since, '--');
    const changed = [...tracked, ...listFiles('ls-files', '-z', '--others', '--exclude-standard')];
    return { since, changed, all: values.all === true, slow: values.slow === true };
  } catch (error) {
    console.error(`${(error as Error).message.trim()}\nUsage: npm run check -- [--all] [--slow] [COMMIT]`);
    return process.exit(2);
  }
}

function listReadingTests(files: readonly string[]): ReadingTests {
  const general = globSync('test/{docs,repository}/*.test.ts', { cwd: root });
  const pages = files.filter(isReadByName).map((file) => basename(file));
  if (pages.length === 0) return { general, naming: [] };
  const naming = globSync('test/**/*.ts', { cwd: root }).filter((file) => {
    const text = readFileSync(join(root, file), 'utf8');
    return /^test\/scripts\/(document|generate)-/.test(file) || pages.some((page) => text.includes(page));
  });
  return { general, naming };
}

const { since, changed, all, slow } = readChange();
const reading = listReadingTests(changed);
const nearest = all ? undefined : chooseNearestTests(changed, reading, readProject(root));
const checks = listAffectedChecks({
  changed,
  deleted: changed.filter((file) => !existsSync(join(root, file))),
  readingTests: [...reading.general, ...reading.naming],
  nearestTests: nearest?.tests,
  slow,
});
const env = { ...process.env, PATH: [join(root, 'node_modules/.bin'), process.env['PATH']].join(delimiter) };
const failed: string[] = [];
for (const { name, argv } of checks) {
  const [program = '', ...args] = argv;
  console.log(`\n== ${name}`);
  if (spawnSync(program, args, { cwd: root, env, stdio: 'inherit' }).status !== 0) failed.push(name);
}

if (checks.length === 0) console.log(`Nothing has changed since ${since}. To check commits: npm run check -- main`);
else if (failed.length > 0) console.log(`\n== failed: ${failed.join(', ')}`);
else console.log(slow ? '\n== passed, without `npm run test:long`' : '\n== passed, without the slow tests');
if (nearest !== undefined && nearest.leftOut > 0) {
  console.log(
    `The ${nearest.tests.length} nearest test files ran. \`npm run check -- --all\` runs ${nearest.leftOut} more.`,
  );
}
if (failed.includes('format')) console.log('`npm run format` corrects the format.');
process.exitCode = failed.length === 0 ? 0 : 1;
