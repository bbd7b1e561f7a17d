import { execFile } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CreateBucketCommand, PutBucketPolicyCommand, PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { expect } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import type { GenesisUse } from '#core/chain/genesis-use.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { NetworkName } from '#core/names.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { startVersitygw, type Versitygw } from '#test/support/emulators/versitygw.ts';
import { buildVersitygwPolicy } from '#test/support/members/versitygw-policy.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import type { Driver } from '../driver.ts';
import { VALIDATOR_CONTRACT } from '../genesis.ts';
import { type LoneChain, startLoneChain } from './lone-chain.ts';

/** A change of the rules that the members write into the genesis as if it had always applied. */
export interface Rewrite {
  readonly isByContract?: true;
  /** Makes blocks that depend on the old rules. */
  before(chain: LoneChain): Promise<void>;
  /** Changes the genesis, and makes blocks that depend on the new rules. */
  change(chain: LoneChain): Promise<void>;
}

export interface MemberRound {
  readonly driver: Driver;
  readonly rewrite: Rewrite;
  /** Backups begin after the change, so no version of the genesis imports the chain. */
  readonly lacksOldGenesis?: true;
}

/** Creates a contract of 30,000 zero bytes. */
const LARGE_CONTRACT = '0x6175306000f3';
/** Reads the contract's storage, which costs more gas from Berlin on. */
const readStorage = async (chain: LoneChain) => void (await chain.send('0x00000000', VALIDATOR_CONTRACT));

export const raiseSizeLimit: Rewrite = {
  before: async (chain) => expect((await chain.send(LARGE_CONTRACT)).status).toBe('0x0'),
  async change(chain) {
    await chain.changeGenesis((config) => Object.assign(config, { contractSizeLimit: 2_147_483_647 }));
    expect((await chain.send(LARGE_CONTRACT)).status).toBe('0x1');
  },
};

export const addReward: Rewrite = {
  before: readStorage,
  change: (chain) => chain.changeGenesis(({ qbft }) => Object.assign(qbft, { blockReward: '5' })),
};

/** GoQuorum takes its first transition even for a past block, and does not give it up again. */
export const addRewardForPastBlock: Rewrite = {
  before: (chain) => chain.waitForBlocks(4),
  change: (chain) =>
    chain.changeGenesis((config) => Object.assign(config, { transitions: [{ block: 3, blockReward: '5' }] })),
};

export const replaceValidatorContract: Rewrite = {
  isByContract: true,
  before: readStorage,
  async change(chain) {
    // Returns an offset, a count of one and the address. The prefix returns those 39 bytes as the contract's code.
    const code = `6020600052600160205273${chain.node.account.address.slice(2)}60405260606000f3`;
    const { contractAddress } = await chain.send(`0x602780600b6000396000f3${code}`);
    await chain.changeGenesis(({ qbft }) => Object.assign(qbft, { validatorcontractaddress: contractAddress }));
  },
};

export const backdateBerlin: Rewrite = {
  before: readStorage,
  async change(chain) {
    await chain.changeGenesis((config) => Object.assign(config, { berlinBlock: 0 }));
    await readStorage(chain);
  },
};

const PROGRAM = join(import.meta.dirname, '../../../../dist/ledgerhold.js');
const BUCKET = 'bank-b-copy';
const OPERATOR = '999999999999';
const MEMBER = '111111111111';

type Account = Pick<Versitygw, 'endpoint' | 'region' | 'credentials'>;

interface Outcome {
  readonly exit: number;
  readonly json: Record<string, unknown>;
  readonly output: string;
}
type Run = (...args: string[]) => Promise<Outcome>;

/** The operator, its vault and the validator are lost. A member restores from its own bucket, with the public key. */
export async function playMemberRound(
  versitygw: string,
  { driver, rewrite, lacksOldGenesis }: MemberRound,
): Promise<void> {
  await using folder = await createTempFolder();
  await using servers = new AsyncDisposableStack();
  const s3 = servers.adopt(await startVersitygw(versitygw, { versions: true }), (server) => server.stop());
  const operatorAccount = { ...s3, credentials: await s3.createAccount(OPERATOR) };
  const memberAccount = { ...s3, credentials: await s3.createAccount(MEMBER) };
  await createMemberBucket(memberAccount);

  const chain = servers.use(await startLoneChain(driver, folder.path, rewrite.isByContract === true));
  const { node } = chain;

  const keys = generateKeys();
  const operator = await openMachine(join(folder.path, 'operator'), operatorAccount, driver);
  await writeFile(join(folder.path, 'operator/signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(folder.path, 'operator/ledgerhold.yaml'), JSON.stringify(buildConfig(chain, driver)));

  await rewrite.before(chain);
  if (lacksOldGenesis === undefined) {
    await succeed(operator('backup'));
    await succeed(operator('restore', 'test'));
  }

  await rewrite.change(chain);
  await chain.waitForBlocks(4);
  const { head } = await succeed(operator('backup'));
  await addMember(operator, s3);
  await node.stop();

  if (lacksOldGenesis) expect(await listProblems(operator)).toContain('NOT_RESTORABLE');
  else {
    const problems = await listProblems(operator);
    expect(problems.filter((each) => each !== 'GENESIS_NEEDS_CORRECTION')).toEqual(['GENESIS_CHANGE_UNTESTED']);
    await succeed(operator('restore', 'test', '--from-block-0'));
    expect(await listProblems(operator)).not.toContain('GENESIS_CHANGE_UNTESTED');
  }

  await node.lose();
  await rm(join(folder.path, 'operator'), { recursive: true });
  await rm(node.genesis);

  const member = await openMachine(join(folder.path, 'member'), memberAccount, driver);
  await writeFile(join(folder.path, 'member/operator.pem'), keys.publicKey);
  const copy = [
    '--vault',
    `s3://${BUCKET}/ledgerhold/story/bank-b?endpoint=${s3.endpoint}`,
    '--public-key',
    'operator.pem',
  ];
  await succeed(member('verify', '--all', ...copy));
  await succeed(member('restore', 'plan', ...copy, '--binary', driver.binary, '--out', 'plan.json'));
  const restoring = member('restore', 'apply', 'plan.json', '--to', node.datadir, ...copy);
  if (lacksOldGenesis)
    return expect(await restoring).toMatchObject({ exit: 1, output: expect.stringContaining('ImportRefused') });

  const restored = await succeed(restoring);
  expect(restored['head']).toMatchObject(head as Record<string, unknown>);
  const used = (restored['genesisUse'] as GenesisUse[]).map(({ genesis }) => genesis);
  expect(used.slice(-2)).toEqual([expect.stringMatching(/^version 1 /), 'the nodes’ genesis']);

  const plan = JSON.parse(await readFile(join(folder.path, 'member/plan.json'), 'utf8'));
  await writeFile(node.genesis, await readFile(plan.networkGenesis ?? plan.genesis));
  await node.installFiles([]);
  await node.start();
  await readStorage(chain);
  expect(await node.readBlock((head as { number: number }).number)).toMatchObject(head as Record<string, unknown>);
}

/** A versioned bucket of the member's account, with the recommended policy. */
async function createMemberBucket(account: Account): Promise<void> {
  const access = { network: NetworkName.parse('story'), member: 'bank-b', operatorAccount: OPERATOR, bucket: BUCKET };
  const client = createS3Client(account);

  await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
  await client.send(new PutBucketVersioningCommand({ Bucket: BUCKET, VersioningConfiguration: { Status: 'Enabled' } }));
  await client.send(new PutBucketPolicyCommand({ Bucket: BUCKET, Policy: buildVersitygwPolicy(access, MEMBER) }));
  client.destroy();
}

async function addMember(operator: Run, { region, endpoint }: Account): Promise<void> {
  const bucket = ['--bucket', BUCKET, '--region', region, '--account', MEMBER, '--endpoint', endpoint];
  await succeed(operator('members', 'add', 'bank-b', ...bucket, '--deliver'));
  await succeed(operator('deliver'));
}

async function listProblems(operator: Run): Promise<string[]> {
  const { findings } = (await operator('status')).json['assessment'] as Assessment;
  return findings.flatMap(({ problem }) => (/GENESIS|RESTORABLE|DAMAGED/.test(problem) ? problem : []));
}

async function succeed(running: Promise<Outcome>): Promise<Record<string, unknown>> {
  const { exit, json, output } = await running;
  if (exit !== 0) throw new Error(`exit ${exit}: ${output}`);
  return json;
}

/** Runs the built command line in a folder, with nothing of this machine but its PATH. */
async function openMachine(cwd: string, { endpoint, region, credentials }: Account, driver: Driver): Promise<Run> {
  await mkdir(cwd);
  const env = {
    ...driver.environment,
    PATH: process.env['PATH'],
    HOME: cwd,
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
  };

  return (...args) =>
    new Promise((resolve) => {
      execFile(process.execPath, [PROGRAM, ...args, '--json'], { cwd, env }, (error, stdout, stderr) => {
        const json = JSON.parse(stdout.trimEnd().split('\n').at(-1) || '{}');
        resolve({ exit: Number(error?.code ?? 0), json, output: `${stdout}${stderr}` });
      });
    });
}

function buildConfig({ node }: LoneChain, { client, binary, args }: Driver): object {
  const restore = { genesis: node.genesis, binary, args, storeState: true, keyKeptElsewhere: true };
  const nodes = { monitor: { rpc: node.url }, validators: [{ name: 'bank-a', rpc: node.url }] };
  return {
    network: 'story',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: 'consortium', protocol: 'ethereum', client, enabled: true, ...nodes, restore }],
  };
}
