import { spawn } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';

const PROGRAM = join(import.meta.dirname, '../../bin/ledgerhold.ts');
const NODES = 120;
/** So long that what is said of the nodes, each time with this path, fits into no pipe. */
const DEEP = Array(8).fill('d'.repeat(200)).join('/');
const WRONG = join(DEEP, 'wrong.yaml');

let cwd = '';
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-output-'));
  const node = (index: number) => `  - name: node-${index}
    protocol: canton
    every: 4 hours
    components: { app: { role: app, postgres: { url: { env: DB } } } }
`;
  const yaml = `network: many
vault: { folder: ./${DEEP} }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
${Array.from({ length: NODES }, (_, index) => node(index)).join('')}`;
  await writeFile(join(cwd, 'ledgerhold.yaml'), yaml);
  await mkdir(join(cwd, DEEP), { recursive: true });
  await writeFile(join(cwd, WRONG), yaml.replaceAll('canton', 'cantom'));
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

/** Through a shell, with `before` and the redirections of `after`. */
function start(args: readonly string[], { before = '', after = '' } = {}) {
  const env = { ...process.env, DB: 'postgres://node@127.0.0.1:1/app' };
  const command = `${before} exec "$0" "$@" ${after}`;
  const child = spawn('sh', ['-c', command, process.execPath, PROGRAM, ...args], { cwd, env });
  return { child, ended: new Promise<number | null>((resolve) => child.on('close', resolve)) };
}

/** Begins to read when a program that does not wait for its reader has long ended. */
async function readLate(stream: NodeJS.ReadableStream): Promise<string> {
  await new Promise((resolve) => stream.once('readable', resolve));
  await sleep(1000);
  return text(stream);
}

describe('the program’s output', () => {
  test('a slow program reading the CLI’s output through a pipe receives all of it', async () => {
    const { child, ended } = start(['plan', '--json']);
    const [printed, code] = await Promise.all([readLate(child.stdout), ended]);
    expect(printed.length).toBeGreaterThan(200_000);
    expect((JSON.parse(printed) as { nodes: unknown[] }).nodes).toHaveLength(NODES);
    expect(code).toBe(0);
  });

  test('a slow program reading the CLI’s output receives the complete error, on stdout and stderr', async () => {
    const { child, ended } = start(['plan', '--json', '--config', WRONG]);
    const [printed, errorOutput, code] = await Promise.all([readLate(child.stdout), readLate(child.stderr), ended]);
    expect((JSON.parse(printed) as { error: { problems: unknown[] } }).error.problems).toHaveLength(NODES);
    expect(errorOutput.split('not a valid value')).toHaveLength(NODES + 1);
    expect(errorOutput).toMatch(/Nothing was called or changed\.\n$/);
    expect(code).toBe(2);
  });

  test('closing the output pipe early changes neither the exit code nor the error message', async () => {
    const { child, ended } = start(['plan', '--json', '--config', WRONG]);
    child.stdout.once('data', () => child.stdout.destroy());
    const [errorOutput, code] = await Promise.all([text(child.stderr), ended]);
    expect(errorOutput).toMatch(/Nothing was called or changed\.\n$/);
    expect(code).toBe(2);
  });

  test('output redirected to a file is complete', async () => {
    expect(await start(['plan', '--json'], { after: '> whole' }).ended).toBe(0);
    const { nodes } = JSON.parse(await readFile(join(cwd, 'whole'), 'utf8')) as { nodes: unknown[] };
    expect(nodes).toHaveLength(NODES);
  });

  test.each([
    ['is full from the start', { after: '> /dev/full' }],
    ['fills up halfway', { before: "trap '' XFSZ; ulimit -f 8;", after: '> half' }],
  ])('the CLI exits with 4 if its output is redirected to a disk that %s', async (_what, shell) => {
    const { child, ended } = start(['plan', '--json'], shell);
    expect(await text(child.stderr)).toMatch(/not all of the output could be written/);
    expect(await ended).toBe(4);
  });
});
