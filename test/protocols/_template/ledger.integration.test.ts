import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { templateLedger } from '#protocols/_template/ledger.ts';
import { loadCliWithLedger } from '../../support/cli/with-ledger.ts';

const config = (more = '') => `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: template
    rpc: http://127.0.0.1:9
    every: 2 hours
    components:
      node: { postgres: { url: 'postgres://u@127.0.0.1/node' } }
      indexer: { postgres: { url: 'postgres://u@127.0.0.1/indexer' } }
${more}`;

let cwd = '';
let run: Awaited<ReturnType<typeof loadCliWithLedger>>;

beforeAll(async () => {
  run = await loadCliWithLedger(templateLedger);
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-template-'));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), config());
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

test('a newly added ledger type can be configured, and `plan` shows its backup steps', async () => {
  const result = (await run(['plan', '--json'], { cwd })).json();
  expect(result).toMatchObject({ ok: true, code: 'PLANNED', nodes: [{ node: 'node-1', protocol: 'template' }] });
  const { stdout } = await run(['plan'], { cwd });
  expect(stdout).toContain('export_keys of http://127.0.0.1:9');
  expect(stdout).toContain('the indexer must not know blocks that the restored node does not have');
});

test('the config section of a newly added ledger type is validated like any other', async () => {
  await writeFile(join(cwd, 'wrong.yaml'), config().replace('rpc:', 'rcp:'));
  const { stderr, exit } = await run(['plan', '--config', 'wrong.yaml'], { cwd });
  expect(exit).toBe(2);
  expect(stderr).toContain('nodes[0].rcp: unknown key "rcp"');
  expect(stderr).toContain('nodes[0].rpc: is missing');
});
