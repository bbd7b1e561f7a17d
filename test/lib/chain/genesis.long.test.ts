import { execFile } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { NetworkName } from '#core/names.ts';
import { ensureStepBundleFolder } from '#lib/bundle-step.ts';
import { ChainBackup, chainsOf, LedgerBackup } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildSealedChain, createMembers, type Member } from '../../support/chain/sealed-chain.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-genesis-'));
afterAll(() => rmSync(folder, { recursive: true }));

const MONITOR = 'http://127.0.0.1:1';
const VALIDATOR = 'http://127.0.0.1:2';

function stackFor(genesis: string, context: Record<string, unknown> = {}): Stack {
  // A config is read once, so each has its own file.
  const config = join(folder, `${genesis}.yaml`);
  writeFileSync(
    config,
    `network: acme
nodes:
  - name: consortium
    protocol: ethereum
    client: quorum
    enabled: true
    monitor: { rpc: "${MONITOR}" }
    validators: [{ name: bank-a, rpc: "${VALIDATOR}" }]
    restore: { genesis: ${genesis} }
`,
  );
  const app = new App({ outdir: join(folder, 'cdk.out'), context });
  const stack = new Stack(app, 'One');
  const { storage, watch } = new LedgerBackup(stack, 'Backup', { network: NetworkName.parse('acme'), captures: {} });
  for (const chain of chainsOf(config)) new ChainBackup(stack, 'Chain', { ...chain, storage, watch });
  return stack;
}

let validators: Member[];
beforeAll(async () => {
  validators = await createMembers(4);
  writeFileSync(
    join(folder, 'genesis.json'),
    JSON.stringify({ config: { qbft: {} }, gasLimit: 8_000_000, privateKey: 'of a tutorial' }),
  );
});

/** Runs the steps up to the export as Lambda does: each as its bundle, in a bare Node process. */
async function exportedBy(exportRange: string, chains: string, signers: readonly Member[]) {
  const block = { protocol: 'qbft', validators, signers } as const;
  const blocks = await buildSealedChain(Array.from({ length: 6 }, () => block));
  await using monitor = await startFakeEthereumNode({ blocks, dialect: 'quorum' });
  await using validator = await startFakeEthereumNode({ blocks, dialect: 'quorum' });
  const s3 = await startFaultyS3();
  const env = {
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_SESSION_TOKEN: 'token',
    AWS_ENDPOINT_URL_S3: s3.endpoint,
    VAULT_BUCKET: 'bucket',
    VAULT_PREFIX: 'acme',
    VAULT_ACCOUNT: '111111111111',
    VAULT_LOCK: '{"mode":"GOVERNANCE","recordDays":365,"artifactDays":14}',
    TICK: '{"enabled":true,"timesADay":4,"timeZone":"UTC"}',
    BLOCKS_PER_FILE: '100',
    CHAINS: chains.replaceAll(MONITOR, monitor.url).replaceAll(VALIDATOR, validator.url),
  };
  const moduleOf = (step: string) => pathToFileURL(join(ensureStepBundleFolder(step), 'index.mjs')).href;
  const run = { network: 'acme', node: 'consortium', protocol: 'ethereum', slot: 'one', reason: 'manual' };
  const code = `
    const handler = async (url) => (await import(url)).handler;
    const claimed = await (await handler('${moduleOf('claim-chain-slot')}'))({ run: ${JSON.stringify(run)}, holder: 'one' });
    const input = { run: claimed.run, fence: claimed.fence };
    await (await handler('${moduleOf('agree-end')}'))(input);
    const { ranges: [range] } = await (await handler('${moduleOf('plan-ranges')}'))(input);
    const result = await (await handler('${pathToFileURL(exportRange).href}'))({ ...input, range }).catch(({ name }) => name);
    console.log(JSON.stringify(result));`;
  try {
    const args = ['--input-type=module', '-e', code];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: folder, env });
    const files = [...s3.memory.objects.keys()].filter((key) => key.includes('.rlp'));
    return { result: JSON.parse(stdout.trim().split('\n').at(-1) ?? ''), files: files.length };
  } finally {
    await s3.stop();
  }
}

test('a chain backup on AWS stores no block that too few of the chain’s validators have signed', async () => {
  const functions = Template.fromStack(stackFor('genesis.json')).findResources('AWS::Lambda::Function');
  const chains = Object.entries(functions).find(([id]) => id.includes('ExportRange'))?.[1].Properties.Environment
    .Variables.CHAINS as string;
  const lists = globSync(join(folder, 'cdk.out/with-settings/{export-range,seal-chain}-*/settings.json'));
  // The export checks seals by the genesis, and the last step stores it.
  expect(lists.map((file) => JSON.parse(JSON.parse(readFileSync(file, 'utf8')).genesis))).toEqual(
    Array.from({ length: 2 }, () => ({ config: { qbft: {} }, gasLimit: 8_000_000 })),
  );
  const readCode = (bundle: string) => readFileSync(join(bundle, 'index.mjs'), 'utf8');
  const list = lists.find((file) => readCode(dirname(file)) === readCode(ensureStepBundleFolder('export-range'))) ?? '';
  const step = join(dirname(list), 'index.mjs');
  expect(await exportedBy(step, chains, validators.slice(2))).toEqual({ result: 'SealsWrong', files: 0 });
  expect(await exportedBy(step, chains, validators)).toMatchObject({ result: { blocks: 6 }, files: 2 });
});

test('`cdk synth` warns if a chain’s genesis file is missing', () => {
  const found = Annotations.fromStack(stackFor('nowhere.json', { [UNBUNDLED]: true })).findWarning(
    '*',
    Match.stringLikeRegexp('seals are not checked: .*ENOENT'),
  );
  expect(found).toHaveLength(1);
});
