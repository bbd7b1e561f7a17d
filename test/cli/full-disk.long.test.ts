import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';

const CLI = join(import.meta.dirname, '../../dist/ledgerhold.js');
const CONFIG = `network: lab
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    components:
      app: { role: app, postgres: { url: { env: APP_URL } } }
`;

let cwd: string;
beforeEach(async () => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-full-'));
  writeFileSync(join(cwd, 'ledgerhold.yaml'), CONFIG);
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
});
afterEach(() => rmSync(cwd, { recursive: true }));

/** With a limit of 0 on file sizes, files can be created but not written, as on a full disk. */
const runNode = (args: readonly string[], isFull: boolean) =>
  spawnSync('sh', ['-c', `${isFull ? 'ulimit -f 0; ' : ''}exec "$@"`, 'sh', process.execPath, ...args], {
    cwd,
    encoding: 'utf8',
  });

test('keys rotate exits with 4 on a full disk, leaves no key file, and works afterwards', () => {
  expect(runNode([CLI, 'keys', 'rotate'], true)).toMatchObject({
    status: 4,
    stderr: expect.stringContaining('signing-key-2.pem'),
  });
  expect(readdirSync(cwd).filter((name) => name.endsWith('.pem'))).toEqual(['signing-key.pem']);
  expect(runNode([CLI, 'keys', 'rotate'], false).status).toBe(0);
});

test('a config that cannot be rewritten on a full disk keeps its text', () => {
  const module = join(import.meta.dirname, '../../src/io/system/replace-file.ts');
  const args = ['-e', `import(${JSON.stringify(module)}).then((m) => m.rewriteFile('ledgerhold.yaml', 'new'))`];
  expect(runNode(args, true).stderr).toContain('EFBIG');
  expect(readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8')).toBe(CONFIG);
  expect(readdirSync(cwd).toSorted()).toEqual(['ledgerhold.yaml', 'signing-key.pem']);
  expect(runNode(args, false).status).toBe(0);
  expect(readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8')).toBe('new');
});
