import { rename } from 'node:fs/promises';
import type { Network } from './network.ts';
import type { Node } from './node.ts';
import type { Operator } from './operator.ts';

/** A printed step: a comment, and the command below it if there is one. */
interface Step {
  readonly comment: string;
  readonly command: string;
}

/** What the operator does on reading a step whose comment matches. */
type Action = readonly [comment: RegExp, perform: (command: string, comment: string) => Promise<unknown>];

const skip = async (): Promise<void> => undefined;

/** Does what is printed below a heading, in the printed order, and nothing else. An unknown step is an error. */
async function follow(printed: string, heading: string, actions: readonly Action[]): Promise<void> {
  for (const { comment, command } of parseSteps(printed, heading)) {
    const [, perform] = actions.find(([pattern]) => pattern.test(comment)) ?? [];
    if (perform === undefined) throw new Error(`the stories cannot follow this step: ${comment}\n${command}`);
    await perform(command, comment);
  }
}

function parseSteps(printed: string, heading: string): Step[] {
  const section = printed.split('\n\n').find((paragraph) => paragraph.startsWith(heading));
  if (section === undefined) throw new Error(`no directions "${heading}" in:\n${printed}`);
  const steps = section.matchAll(/^ {2}# (.*)(?:\n {2}([^#].*))?/gm);
  return Array.from(steps, ([, comment = '', command = '']) => ({ comment, command }));
}

/** Follows the directions for one restored node whose network is running. */
export async function rejoinNetwork(network: Network, operator: Operator, printed: string, node: Node): Promise<void> {
  const [member] = network.nodes;
  const variables: Record<string, string> = { MEMBER: member.url, ENODE: node.enode };
  let newId = '';

  async function findOldId(command: string): Promise<void> {
    const cluster = await operator.paste(command, variables);
    variables['OLD_ID'] = new RegExp(`${node.account.id}[^}]*raftId"?: ?(\\d+)`).exec(cluster)?.[1] ?? '';
  }

  async function removePeer(command: string): Promise<void> {
    await operator.paste(command, variables);
    const isGone = async () => !JSON.stringify(await member.call('raft_cluster')).includes(node.account.id);
    await network.waitUntil(`the removal of ${node.name}`, isGone);
  }

  async function addPeer(command: string): Promise<void> {
    newId = (await operator.paste(command, variables)).trim();
  }

  await follow(printed, 'If the network still makes blocks:', [
    [/^Start the node with the options and peers of its network/, () => node.start()],
    [/^Raft: do not start the node under its old id/, skip],
    [/set OLD_ID to its raftId/, findOldId],
    [/^remove it from the cluster/, removePeer],
    [/this prints the new id/, addPeer],
    [/^Start the node .* --raftjoinexisting NEW_ID/, () => node.start({ args: ['--raftjoinexisting', newId] })],
  ]);
}

export interface RemainingNodes {
  readonly restored: readonly Node[];
  /** Nodes that kept their disks, highest block first. Stopped ones are used only if the directions ask for them. */
  readonly survivors: readonly Node[];
}

const LOST_NETWORK = 'If the network stands still or is lost:';
const FIND_SURVIVORS = /^First find the highest surviving node.* --survivor URL/;

/** Follows the directions for a network that commits no blocks. */
export async function restartNetwork(
  network: Network,
  operator: Operator,
  printed: string,
  { restored, survivors }: RemainingNodes,
): Promise<void> {
  const isSentToFind = parseSteps(printed, LOST_NETWORK).some(({ comment }) => FIND_SURVIVORS.test(comment));
  const found = survivors.filter((node) => isSentToFind || node.isRunning());
  const directions = isSentToFind && found.length > 0 ? await planWithSurvivors(operator, found) : printed;
  const remains = { restored, survivors: found };
  await follow(directions, LOST_NETWORK, [
    [FIND_SURVIVORS, skip],
    ...listBftActions(network, operator, remains),
    ...listRaftActions(network, operator, remains),
    [/^Keep away every old node that turns up later/, skip],
  ]);
}

/** A survivor that is down runs without peers while the plan is made. */
async function planWithSurvivors(operator: Operator, survivors: readonly Node[]): Promise<string> {
  const down = survivors.filter((node) => !node.isRunning());
  await Promise.all(down.map((node) => node.start({ isolated: true, mine: false })));
  const { text } = await operator.plan('--survivor', ...survivors.map(({ url }) => url));
  await Promise.all(down.map((node) => node.stop()));
  return text;
}

async function readTopHeight({ nodes }: Network): Promise<number> {
  return Math.max(...(await Promise.all(nodes.filter((node) => node.isRunning()).map((node) => node.readHeight()))));
}

async function catchUp(network: Network): Promise<void> {
  await network.waitForBlock(await readTopHeight(network));
}

function listBftActions(network: Network, operator: Operator, { restored, survivors }: RemainingNodes): Action[] {
  const started: Node[] = [];
  let afterStart: string | undefined;

  async function start(node: Node, mine: boolean): Promise<void> {
    await node.stop();
    await node.start({ mine });
    if (afterStart !== undefined) await operator.paste(afterStart, { NODE: node.datadir });
  }

  const startOneByOne = (nodes: readonly Node[]) => async (_command: string, comment: string) => {
    const [, goal] = /wait until each has at least block (\d+)/.exec(comment) ?? [];
    for (const node of nodes.filter((each) => !each.isRunning())) {
      await start(node, !comment.includes('without --mine'));
      started.push(node);
      if (goal !== undefined) await network.waitForBlock(Number(goal), [node]);
      else if (comment.includes('wait until each has the newest block')) await catchUp(network);
    }
  };

  async function importHiddenBlocks(command: string): Promise<void> {
    const [node = network.nodes[0]] = restored;
    const isImported = async () => (await operator.paste(command, { NODE: node.datadir })).trim() === 'true';
    await network.waitUntil('the import of the hidden blocks', isImported);
    await start(node, false);
  }

  async function restoreCrashedSurvivor(): Promise<void> {
    const [node = network.nodes[0]] = survivors;
    await network.waitForBlock(await readTopHeight(network), restored);
    await node.stop();
    await rename(node.datadir, `${node.datadir}-crashed`);
    await operator.restore(node);
    await start(node, false);
  }

  /** Starts block production with the printed command, or by a restart if there is none. */
  async function startSealing(command: string): Promise<void> {
    await catchUp(network);
    for (const node of started)
      await (command === '' ? start(node, true) : operator.paste(command, { NODE: node.datadir }));
  }

  return [
    [/^Start the survivors first/, startOneByOne(survivors)],
    [/^Start the restored nodes one by one/, startOneByOne(restored)],
    [/after every start of a node/, async (command) => (afterStart = command)],
    [/may not pass on its blocks/, (command) => operator.paste(command, { SURVIVOR: survivors[0]?.datadir ?? '' })],
    [/repeat until this prints true. Then restart it/, importHiddenBlocks],
    [/^Restore the crashed survivor too/, restoreCrashedSurvivor],
    [/^Only when all nodes have the same newest block/i, startSealing],
  ];
}

function listRaftActions(network: Network, operator: Operator, { restored, survivors }: RemainingNodes): Action[] {
  const nodes = [...survivors, ...restored];

  /** These steps are only for a cluster with a survivor. */
  const runOnEachNode = (variable: string, some: readonly Node[]) => async (command: string) => {
    if (survivors.length === 0) return;
    for (const { datadir } of some) await operator.paste(command, { [variable]: datadir });
  };

  async function startCluster(): Promise<void> {
    for (const node of nodes) await node.start();
    await catchUp(network);
  }

  return [
    [/^Raft: stop every node/, () => Promise.all(nodes.map((node) => node.stop()))],
    [/^only if a node has survived: set SURVIVOR/, runOnEachNode('SURVIVOR', survivors.slice(0, 1))],
    [/^only if a node has survived: for every node/, runOnEachNode('NODE', nodes)],
    [/^for every survivor: put its Raft log aside/, runOnEachNode('NODE', survivors)],
    [/^Give all nodes the same static-nodes.json, and start them/, startCluster],
  ];
}
