import { readFile } from 'node:fs/promises';
import { createAccount } from '#test/fakes/quorum/accounts.ts';
import { VALIDATOR_CONTRACT } from '../genesis.ts';
import type { ChainConfig, Stage } from './stage.ts';

/** Something that happens to a consortium's chain before a backup. */
export type ChainEvent = (stage: Stage) => Promise<void>;

type Entry = Record<string, unknown>;

/** So many blocks follow an event before the backup. */
const LATER_BLOCKS = 4;

async function waitForBlocks({ network }: Stage, count: number, from = 0): Promise<void> {
  const running = network.nodes.filter((node) => node.isRunning());
  const heights = await Promise.all(running.map((node) => node.readHeight()));
  await network.waitForBlock(Math.max(from, ...heights) + count);
}

/** The new validator never runs, so each of its turns ends in a round change. */
export const voteInAndOut: ChainEvent = async ({ network }) => {
  const { nodes, driver } = network;
  const { address } = createAccount();
  const [propose, discard, list] =
    driver.client === 'besu'
      ? ['qbft_proposeValidatorVote', 'qbft_discardValidatorVote', 'qbft_getValidatorsByBlockNumber']
      : ['istanbul_propose', 'istanbul_discard', 'istanbul_getValidators'];

  for (const isIn of [true, false]) {
    for (const node of nodes) await node.call(propose, address, isIn);
    const isDecided = async () => (await nodes[0].call<string[]>(list, 'latest')).includes(address) === isIn;
    await network.waitUntil(`the vote on ${address}`, isDecided);
  }
  for (const node of nodes) await node.call(discard, address);
};

/** The validator stays down until its turn has passed. */
export const killProposer: ChainEvent = async (stage) => {
  const node = stage.random.one(stage.network.nodes);
  await node.crash();
  await waitForBlocks(stage, stage.network.nodes.length);

  await node.start();
  await waitForBlocks(stage, 1);
};

function listTransitions(config: ChainConfig): Entry[] {
  if (config['isQuorum'] === true) return (config.transitions ??= []) as Entry[];
  return ((config.transitions ??= { qbft: [] }) as { qbft: Entry[] }).qbft;
}

const readPeriod = (config: ChainConfig): number =>
  Number(
    [config.qbft, ...listTransitions(config)].findLast((each) => 'blockperiodseconds' in each)?.['blockperiodseconds'],
  );

/** On a busy machine, all blocks could be so late that they also fit a longer period. */
export const waitForPunctualBlock: ChainEvent = async ({ network }) => {
  const [node] = network.nodes;
  const period = readPeriod(JSON.parse(await readFile(node.genesis, 'utf8')).config);

  await network.waitUntil('a block without a delay', async () => {
    const height = await node.readHeight();
    const [parent, block] = await Promise.all([node.readBlock(Math.max(0, height - 1)), node.readBlock(height)]);
    return block.timestamp - parent.timestamp === period;
  });
};

/** The settings of a transition. */
type Settings = (config: ChainConfig) => Entry;

export const longerPeriod: Settings = (config) => ({ blockperiodseconds: readPeriod(config) + 1 });
export const shorterPeriod: Settings = (config) => ({ blockperiodseconds: readPeriod(config) - 1 });
export const reward: Settings = () => ({ blockreward: '5', miningbeneficiary: `0x${'be'.repeat(20)}` });
export const contract: Settings = () => ({
  validatorselectionmode: 'contract',
  validatorcontractaddress: VALIDATOR_CONTRACT,
});

/** The members agree on a transition at a block in the near future, and restart their nodes with it. */
export const transitionByBlock =
  (settings: Settings): ChainEvent =>
  async (stage) => {
    let block = 0;
    await stage.changeGenesis((config, head) => {
      block = head + 1 + stage.random.below(3);
      const transitions = listTransitions(config);
      transitions.push({ block, ...settings(config) });
    });
    await waitForBlocks(stage, LATER_BLOCKS, block);
  };

async function changeAtTime(stage: Stage, change: (config: ChainConfig, time: number) => void): Promise<void> {
  let time = 0;
  await stage.changeGenesis((config) => {
    time = Math.round(Date.now() / 1000) + 20 + stage.random.below(10);
    change(config, time);
  });
  await stage.network.waitUntil(`the time ${time}`, async () => Date.now() > time * 1000);
  await waitForBlocks(stage, LATER_BLOCKS);
}

export const transitionByTime =
  (settings: Settings): ChainEvent =>
  (stage) =>
    changeAtTime(stage, (config, block) => listTransitions(config).push({ block, ...settings(config) }));

export const activateShanghai: ChainEvent = (stage) =>
  changeAtTime(stage, (config, shanghaiTime) => Object.assign(config, { shanghaiTime }));

/** Two transitions add a validator that never runs, and remove it again. */
export const replaceValidators: ChainEvent = async (stage) => {
  const validators = stage.network.nodes.map(({ account }) => account.address);
  let block = 0;
  await stage.changeGenesis((config, head) => {
    block = head + 3;
    const withGuest = [...validators, createAccount().address];
    listTransitions(config).push({ block: head + 1, validators: withGuest }, { block, validators });
  });
  await waitForBlocks(stage, LATER_BLOCKS, block);
};

/** The members edit the period in place, as if it had always applied. */
export const raisePeriodInPlace: ChainEvent = async (stage) => {
  await stage.changeGenesis((config) => {
    const entry = [config.qbft, ...listTransitions(config)].findLast((each) => 'blockperiodseconds' in each);
    Object.assign(entry ?? {}, longerPeriod(config));
  });
  await waitForBlocks(stage, LATER_BLOCKS + 1);
};
