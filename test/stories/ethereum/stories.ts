import { cp } from 'node:fs/promises';
import { expect } from '@jest/globals';
import { rejoinNetwork, restartNetwork } from './directions.ts';
import type { Clock, Driver } from './driver.ts';
import { encodeSetValidator, TRANSITION_BLOCK, VALIDATOR_CONTRACT } from './genesis.ts';
import { IBFT_PERIOD_SECONDS } from './goquorum.ts';
import { type Network, type NetworkSpec, startNetwork } from './network.ts';
import type { Node } from './node.ts';
import { createOperator, type Operator } from './operator.ts';

export interface Story {
  readonly name: string;
  /** On the fake, it is left to the long run, because another story differs only in a detail. */
  readonly isRepeat?: true;
  readonly spec: NetworkSpec;
  /** Begins with a network that has confirmed a payment and was backed up. */
  readonly play: (network: Network, operator: Operator) => Promise<void>;
}

/** On a busy machine, GoQuorum with two validators can stall when one is replaced, before anything is lost or restored. */
class ValidatorChangeStalled extends Error {}

const MAX_NETWORKS = 3;

/** Starts again with a new network only after `ValidatorChangeStalled`. */
export async function playStory(story: Story, driver: Driver, clock: Clock): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await playOnce(story, driver, clock);
    } catch (error) {
      if (!(error instanceof ValidatorChangeStalled) || attempt === MAX_NETWORKS) throw error;
    }
  }
}

/** Plays a story, then checks that the network takes a payment, has one ledger, and can be backed up and verified. */
async function playOnce({ spec, play }: Story, driver: Driver, clock: Clock): Promise<void> {
  await using network = await startNetwork(driver, clock, spec);
  const operator = await createOperator(network);
  await network.send(network.nodes[0]);
  await operator.backUp();

  await play(network, operator);

  await network.send(network.nodes[0]);
  await network.expectOneLedger();
  await operator.backUp();
  await operator.runJson('verify', '--all');
  await operator.runJson('doctor');
}

/** Two of three validators are a quorum, so the restored ones could commit other blocks than the survivor has. */
const loseNetworkWithSurvivor =
  (ending: 'stop' | 'crash', isLate = false): Story['play'] =>
  async (network, operator) => {
    const [a, b, survivor] = network.nodes;
    await network.send(a);
    await network.send(a);
    await network.expectOneLedger();
    await Promise.all([a.lose(), b.lose(), survivor[ending]()]);

    await operator.restoreByHand(a);
    await restartNetwork(network, operator, b, { restored: [a], survivors: [survivor], isLate });
    await network.send(a);
    await network.expectOneLedger([a, b]);
  };

/** The survivor goes back to its restart, which is before the backup. So it syncs from a restored node if it meets one. */
async function loseNetworkWithRestartedSurvivor(network: Network, operator: Operator): Promise<void> {
  const [a, , survivor] = network.nodes;
  await survivor.stop();
  await survivor.start();
  await network.send(a);
  await operator.backUp();
  await loseNetworkWithSurvivor('crash')(network, operator);
}

async function loseNetwork(network: Network, operator: Operator): Promise<void> {
  await expectDrillToPass(operator);
  await Promise.all(network.nodes.map((node) => node.lose()));
  await operator.replaceMachine();
  await restoreAll(network, operator);
}

async function restoreAll(network: Network, operator: Operator, ...planArgs: readonly string[]): Promise<void> {
  const [a, own, c] = network.nodes;
  for (const node of [a, c]) await operator.restore(node, ...planArgs);
  await restartNetwork(network, operator, own, { restored: [a, c], survivors: [] }, ...planArgs);
}

/** The network goes on without the node, so the restored one is behind. */
async function loseOneNode(network: Network, operator: Operator): Promise<void> {
  const [a, , lost] = network.nodes;
  await lost.lose();
  await network.send(a);
  await rejoinNetwork(network, operator, lost);
}

const freezeNode =
  (position: 0 | 2): Story['play'] =>
  async (network, operator) => {
    const frozen = network.nodes[position];
    await frozen.stop();
    await frozen.start({ isolated: true });
    const height = await frozen.readHeight();
    await network.send(network.nodes[1]);
    await network.waitForBlock(height + 2, [network.nodes[1]]);

    // The first run may still export the blocks up to the frozen node's.
    const name = position === 0 ? 'monitor' : frozen.name;
    const first = await operator.tryBackup();
    if (first.exit === 0) expect(JSON.stringify(first.json()['warnings'])).toContain(name);
    const { exit, stdout } = first.exit === 0 ? await operator.tryBackup() : first;
    expect({ exit, stdout }).toEqual({
      exit: 4,
      stdout: expect.stringMatching(new RegExp(`ConsensusStalled.*${name}`)),
    });
    expect((await operator.run('status', '--verbose')).stdout).toContain(name);

    await frozen.stop();
    await frozen.start();
    await network.expectOneLedger();
  };

/** Both validators are lost. The member's node runs on, and refuses blocks that come too soon. */
async function loseIbftValidators(network: Network, operator: Operator): Promise<void> {
  const [a, b, untouched] = network.nodes;
  await network.send(a);
  await network.expectOneLedger();
  await Promise.all([a.lose(), b.lose()]);

  await operator.restoreByHand(a);
  await restartNetwork(network, operator, b, { restored: [a], survivors: [untouched] });

  const height = await a.readHeight();
  await network.waitForBlock(height + 4, [a]);
  const blocks = await Promise.all([1, 2, 3, 4].map((offset) => a.readBlock(height + offset)));
  const gaps = blocks.slice(1).map(({ timestamp }, at) => timestamp - (blocks[at]?.timestamp ?? 0));
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(IBFT_PERIOD_SECONDS);
  for (const node of [a, b]) expect(await readConfig(node)).toEqual(await readConfig(untouched));
}

async function readConfig(node: Node): Promise<object> {
  const { protocols } = await node.call<{ protocols: Record<string, { config?: object }> }>('admin_nodeInfo');
  const config = Object.values(protocols).find((protocol) => protocol?.config !== undefined)?.config;
  if (config === undefined) throw new Error(`${node.name} shows no config`);
  // A second `init` stores 0 for the default of 64, which means the same.
  return { ...config, txnSizeLimit: undefined };
}

/** Afterwards bank-a and bank-c are the validators: no block is committed unless the restored node seals it. */
const changeValidators =
  (byContract: boolean): Story['play'] =>
  async (network, operator) => {
    const [a, , c] = network.nodes;
    await network.waitForBlock(TRANSITION_BLOCK);
    const call = { to: VALIDATOR_CONTRACT, data: encodeSetValidator(1, c.account.address) };
    try {
      if (byContract) await network.send(a, call);
      await network.send(a);
      await network.expectOneLedger();
    } catch (cause) {
      throw new ValidatorChangeStalled('the network did not get past its change of validators', { cause });
    }
    await operator.backUp();
    await expectDrillToPass(operator);

    await c.lose();
    await restartNetwork(network, operator, c, { restored: [], survivors: network.nodes.slice(0, 2) });
  };

async function expectDrillToPass(operator: Operator): Promise<void> {
  expect(await operator.runJson('drill', '--node', 'consortium')).toMatchObject({ ok: true });
}

/** All disks are set back, and the validators commit other blocks at heights that were backed up. */
async function replaceFinalBlocks(network: Network, operator: Operator): Promise<void> {
  const { nodes, payments } = network;
  const [a] = nodes;
  const image = `${a.datadir}-image`;
  await a.stop();
  await cp(a.datadir, image, { recursive: true });
  await restartFromImage(network, image);
  const replacedPayment = await network.send(a);
  const earlier = await operator.backUp();
  await restartFromImage(network, image);
  payments.pop();
  await network.send(a);
  await network.waitForBlock((earlier['head'] as { number: number }).number + 1);

  const later = await operator.backUp();
  const alarm = expect.stringMatching(/final blocks .*were replaced/i);
  expect(JSON.stringify(later['warnings'])).toEqual(alarm);
  expect(JSON.stringify((await operator.runJson('status'))['warnings'])).toEqual(alarm);

  // The members decide for the earlier branch, and give up the payment on the later one.
  await Promise.all(nodes.map((node) => node.lose()));
  payments.splice(-1, 1, replacedPayment);
  const [, set = ''] = /--set ([\w/-]+)/.exec(JSON.stringify(later['warnings'])) ?? [];
  await restoreAll(network, operator, '--set', set);
  await network.waitForBlock((later['head'] as { number: number }).number + 1);
}

/** One image for all: Besu's validators can stall if they were stopped a block apart. */
async function restartFromImage({ nodes, startAll }: Network, image: string): Promise<void> {
  await Promise.all(nodes.map((node) => node.lose()));
  for (const node of nodes) await cp(image, node.datadir, { recursive: true }).then(() => node.installFiles(nodes));
  await startAll();
}

const QBFT: NetworkSpec = { consensus: 'qbft' };
const RAFT: NetworkSpec = { consensus: 'raft' };

export const STORIES: readonly Story[] = [
  {
    name: 'a QBFT restore keeps the blocks of a surviving node that is ahead of the backup',
    isRepeat: true,
    spec: QBFT,
    play: loseNetworkWithSurvivor('stop'),
  },
  {
    name: 'a QBFT restore keeps blocks that a crashed node has on disk but does not report',
    spec: QBFT,
    play: loseNetworkWithSurvivor('crash'),
  },
  {
    name: 'a QBFT restore keeps blocks that a crashed node would drop on connecting to a restored node',
    spec: QBFT,
    play: loseNetworkWithRestartedSurvivor,
  },
  {
    name: 'a whole QBFT network comes back with a late survivor and loses nothing',
    spec: QBFT,
    play: loseNetworkWithSurvivor('stop', true),
  },
  { name: 'a QBFT network and the operator’s machine come back from the vault alone', spec: QBFT, play: loseNetwork },
  { name: 'a frozen validator fails the backup by name', spec: QBFT, play: freezeNode(2) },
  { name: 'a frozen monitor fails the backup by name', isRepeat: true, spec: QBFT, play: freezeNode(0) },
  { name: 'a restored QBFT validator joins its running network', spec: QBFT, play: loseOneNode },
  {
    name: 'restored legacy IBFT validators use the same chain config as a node that was never lost',
    spec: { consensus: 'ibft', validators: [0, 1] },
    play: loseIbftValidators,
  },
  { name: 'a Raft cluster drills, and comes back from the vault alone', spec: RAFT, play: loseNetwork },
  {
    name: 'a Raft restore keeps the blocks of a surviving node that is ahead of the backup',
    isRepeat: true,
    spec: RAFT,
    play: loseNetworkWithSurvivor('stop'),
  },
  {
    name: 'a Raft restore keeps blocks that a crashed node has on disk but does not report',
    isRepeat: true,
    spec: RAFT,
    play: loseNetworkWithSurvivor('crash'),
  },
  { name: 'a restored Raft node joins its running cluster', spec: RAFT, play: loseOneNode },
  {
    name: 'a chain with contract-managed validators passes a restore test, and is restored',
    isRepeat: true,
    spec: { ...QBFT, validators: [0, 1], contract: 'genesis' },
    play: changeValidators(true),
  },
  {
    name: 'a chain that switched to contract-managed validators passes a restore test, and is restored',
    spec: { ...QBFT, validators: [0, 1], contract: 'transition' },
    play: changeValidators(true),
  },
  {
    name: 'a chain with validators set by a genesis transition passes a restore test, and is restored',
    spec: { ...QBFT, validators: [0, 1], laterValidators: [0, 2] },
    play: changeValidators(false),
  },
  {
    name: 'a reorg of finalized blocks raises an alarm, and the earlier branch can be restored',
    spec: QBFT,
    play: replaceFinalBlocks,
  },
];
