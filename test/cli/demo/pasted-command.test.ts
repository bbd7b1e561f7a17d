import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createPasteFormat } from '#cli/demo/pasted-command.ts';

let top: string;
const at = (path: string) => join(top, path);
const INSTALLED = 'project/node_modules/ledgerhold';

beforeAll(async () => {
  top = await realpath(await mkdtemp(join(tmpdir(), 'ledgerhold-paste-')));
  const program = `${INSTALLED}/dist/ledgerhold.js`;
  const files = ['clone/dist/ledgerhold.js', program, 'other/ledgerhold', 'other/node'];
  const links = ['project/node_modules/.bin/ledgerhold', 'bin/ledgerhold'];
  for (const path of [...files, ...links]) await mkdir(dirname(at(path)), { recursive: true });
  for (const path of files) await writeFile(at(path), '');
  for (const path of links) await symlink(at(program), at(path));
  await symlink(process.execPath, at('bin/node'));
});
afterAll(() => rm(top, { recursive: true }));

function format(root: string, cwd: string, env: Record<string, string>): string {
  const { program, formatPath } = createPasteFormat({ cwd: at(cwd), env }, at(root), 'start');
  return `${program} ${formatPath('vault')}`;
}

test('when run from a git clone, suggested commands use paths that work from the user’s folder', () => {
  const start = (from: string) =>
    format('clone', 'clone', { npm_lifecycle_event: 'start', INIT_CWD: at(from), PATH: at('bin') });
  expect(start('clone')).toBe('node dist/ledgerhold.js vault');
  expect(start('clone/docs')).toBe('node ../dist/ledgerhold.js ../vault');
  expect(start('.')).toBe(`${process.execPath} ${at('clone/dist/ledgerhold.js')} clone/vault`);
});

test('a suggested command says plain `node` only if the shell resolves that to this Node.js', () => {
  expect(format('clone', 'clone', { PATH: `${at('other')}:${at('bin')}` })).toBe(
    `${process.execPath} ${at('clone/dist/ledgerhold.js')} vault`,
  );
});

test('a suggested command says plain `ledgerhold` only if the shell resolves that to this program', () => {
  expect(format(INSTALLED, '.', { PATH: at('bin') })).toBe('ledgerhold vault');
  expect(format(INSTALLED, 'project', { PATH: at('project/node_modules/.bin') })).toBe('npx ledgerhold vault');
  expect(format(INSTALLED, '.', { PATH: `${at('other')}:${at('bin')}` })).toBe(
    `${process.execPath} ${at(INSTALLED)}/dist/ledgerhold.js vault`,
  );
});
