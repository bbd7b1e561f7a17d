import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { templateLedger } from '#protocols/_template/ledger.ts';
import { templateOrdering } from '#protocols/_template/ordering.ts';
import type { TemplateNode } from '#protocols/_template/schema.ts';
import type { SetLedger } from '#protocols/contracts/ledger.ts';
import { defineSetNodeSchema, OptionalComponents } from '#protocols/schema/node-schema.ts';
import { ServiceUrl } from '#protocols/schema/values.ts';
import { loadCliWithLedger } from '../../support/cli/with-ledger.ts';
import { type Loopback, serve } from '../../support/loopback.ts';

const { keys } = templateOrdering.roles;
/** The template without its databases: all of a node is what its own code fetches. */
const files: SetLedger<TemplateNode> = {
  ...templateLedger,
  node: defineSetNodeSchema('template', { rpc: ServiceUrl }, OptionalComponents),
  protocol: { ...templateLedger.protocol, ...(keys && { roles: { keys } }), order: [], laws: [] },
};
const KEYS = JSON.stringify({ result: { node: 'node-1', keys: ['one'] } });

let cwd = '';
let rpc: Loopback;
let run: Awaited<ReturnType<typeof loadCliWithLedger>>;
const cli = async (...args: string[]) => (await run([...args, '--json'], { cwd })).json();

beforeAll(async () => {
  run = await loadCliWithLedger(files);
  rpc = await serve((_, response) => void response.end(KEYS));
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-files-'));
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
  const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: node-1, protocol: template, rpc: '${rpc.origin}' }]
`;
  await writeFile(join(cwd, 'ledgerhold.yaml'), yaml);
});
afterAll(async () => {
  await rpc[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

test('a node that has keys but no database is backed up, verified and restored', async () => {
  expect(await cli('plan')).toMatchObject({ code: 'PLANNED' });
  expect(await cli('doctor')).toMatchObject({ code: 'HEALTHY' });
  expect(await cli('backup')).toMatchObject({ code: 'SEALED', verdict: 'proven' });
  expect(await cli('verify', '--deep')).toMatchObject({ code: 'PROVEN_DEEP' });
  expect(await cli('drill')).toMatchObject({ code: 'DRILL_PASSED' });
  expect(await cli('status')).toMatchObject({ code: 'ON_TIME', nodes: [{ drill: { outcome: 'passed' } }] });
  expect(await cli('restore', 'plan', '--out', 'plan.json')).toMatchObject({ code: 'PLANNED' });
  expect(await cli('restore', '--only', 'keys', '--to', 'keys.json')).toMatchObject({ code: 'WRITTEN' });
  expect(await readFile(join(cwd, 'keys.json'), 'utf8')).toBe(KEYS);
});
