import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { backupsOf, ChainBackup, chainsOf, LedgerBackup } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const participant = (name: string, more = '') =>
  `{ name: ${name}, protocol: canton, components: { participant: { rds: a } }${more} }`;
const chain = (more: string) =>
  `{ name: consortium, protocol: ethereum, client: geth, monitor: { rpc: 'https://rpc.example.com' }, ${more} }`;
const VALIDATORS = Array.from(
  { length: 60 },
  (_, n) => `{ name: bank-${n}, rpc: 'https://rpc.bank-${n}.example.com/${'x'.repeat(40)}' }`,
);

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-own-app-'));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** As docs/aws/set-up.md has it. */
function build(file: string): void {
  const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Mine');
  const [first] = backupsOf(file);
  const { storage, watch } = new LedgerBackup(stack, 'Backup', first);
  for (const props of chainsOf(file)) new ChainBackup(stack, props.chain.node, { ...props, storage, watch });
}

test.each([
  ['NotOnAws', '{ name: ln-1, protocol: lightning, folder: /lightning }'],
  ['ChainTooWide', chain(`validators: [${VALIDATORS.join(', ')}]`)],
  ['RpcOutOfReach', chain('validators: [{ name: a, rpc: { env: RPC } }]')],
  ['ConfigInvalid', participant('P_1')],
])('the config error %s is printed without a stack trace', async (name, node) => {
  const file = join(folder, `${name}.yaml`);
  await writeFile(file, `network: acme\nnodes: [${node}]\n`);
  let thrown: unknown;
  try {
    build(file);
  } catch (error) {
    thrown = error;
  }
  expect(thrown).toMatchObject({ name });
  // Node prints an error that nobody catches like this.
  const lines = inspect(thrown).split('\n');
  expect(lines.filter((line) => /^\s+at /.test(line))).toEqual([]);
  expect(lines.length).toBeLessThan(5);
});

test('a user’s subclass of the backup CDK construct passes `instanceof` for itself and its parent', async () => {
  const file = join(folder, 'well.yaml');
  await writeFile(file, `network: acme\nnodes: [${participant('p-1')}]\n`);
  const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Mine');
  class Mine extends LedgerBackup {}
  const mine = new Mine(stack, 'Backup', backupsOf(file)[0]);
  expect(mine).toBeInstanceOf(Mine);
  expect(mine).toBeInstanceOf(LedgerBackup);
});
