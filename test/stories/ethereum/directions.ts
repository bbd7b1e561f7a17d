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

  await follow(printed, 'If the network still produces blocks:', [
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

const LOST_NETWORK = 'If the network has halted or is lost:';
const FIND_SURVIVORS = /^Save those blocks before any node connects.* --survivor URL/;

/** Follows the directions for a network that commits no blocks. */
export async function restartNetwork(
  network: Network,
  operator: Operator,
  printed: string,
  { restored, survivors }: RemainingNodes,
): Promise<void> {
  const isSentToFind = parseSteps(printed, LOST_NETWORK).some(({ comment }) => FIND_SURVIVORS.test(comment));
  const found = survivors.filter((node) => isSentToFind || node.isRunning());
  const plan = isSentToFind && found.length > 0 ? await planWithSurvivors(operator, found) : undefined;
  const remains = { restored: [...restored], survivors: found };

  async function replaceSurvivors(_command: string, comment: string): Promise<void> {
    for (const node of found.filter(({ url }) => comment.includes(new URL(url).host))) {
      await node.stop();
      await rename(node.datadir, `${node.datadir}-crashed`);
      await operator.runJson('restore', 'apply', plan?.file ?? '', '--to', node.datadir);
      await node.installFiles(network.nodes);
      remains.restored.push(...found.splice(found.indexOf(node), 1));
    }
  }

  /** Repeats the check instead of `--wait`, because a stand-in's time passes only between commands. */
  const check = (command: string) =>
    network.waitUntil('the check of all nodes', () => succeeds(operator.paste(command.replace(' --wait', ''))));

  await follow(plan?.text ?? printed, LOST_NETWORK, [
    [/^First find out who has the newest blocks/, skip],
    [FIND_SURVIVORS, skip],
    [/^Replace .*: a node that has crashed/, replaceSurvivors],
    [/^check that all nodes have the newest block/, check],
    ...listBftActions(network, operator, remains),
    ...listOfflineImportActions(operator, remains),
    [/^If an old node turns up later, keep it off the network/, skip],
  ]);
}

/** A survivor that is down runs without peers while the plan is made. */
async function planWithSurvivors(operator: Operator, survivors: readonly Node[]): ReturnType<Operator['plan']> {
  const down = survivors.filter((node) => !node.isRunning());
  await Promise.all(down.map((node) => node.start({ isolated: true, mine: false })));
  const plan = await operator.plan('--survivor', ...survivors.map(({ url }) => url));
  await Promise.all(down.map((node) => node.stop()));
  return plan;
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

async function readTopHeight({ nodes }: Network): Promise<number> {
  return Math.max(...(await Promise.all(nodes.filter((node) => node.isRunning()).map((node) => node.readHeight()))));
}

async function catchUp(network: Network): Promise<void> {
  await network.waitForBlock(await readTopHeight(network));
}

function listBftActions(network: Network, operator: Operator, { restored, survivors }: RemainingNodes): Action[] {
  const started: Node[] = [];
  let importCommand = '';
  let afterStart: string | undefined;

  async function start(node: Node, mine: boolean): Promise<void> {
    await node.stop();
    await node.start({ mine });
    if (afterStart !== undefined) await operator.paste(afterStart, { NODE: node.datadir });
  }

  /** A person is slower than the 10 s after which GoQuorum begins to sync. */
  async function letNodesMeet(): Promise<void> {
    const until = network.clock.now().getTime() + 15_000;
    await network.waitUntil('the nodes to meet', async () => network.clock.now().getTime() >= until);
  }

  const startOneByOne = (nodes: readonly Node[]) => async (_command: string, comment: string) => {
    for (const node of nodes.filter((each) => !each.isRunning())) {
      await start(node, !comment.includes('without --mine'));
      started.push(node);
      if (comment.includes('wait until each has the newest block')) await catchUp(network);
    }
  };

  async function importSavedBlocks(check: string): Promise<void> {
    const [node = network.nodes[0]] = restored;
    await network.waitUntil('the import of the saved blocks', async () => {
      await operator.paste(importCommand, { NODE: node.datadir });
      return succeeds(operator.paste(check, { RPC: node.url }));
    });
    await start(node, false);
  }

  /** Starts block production with the printed command, or by a restart if there is none. */
  async function startSealing(command: string): Promise<void> {
    for (const node of started)
      await (command === '' ? start(node, true) : operator.paste(command, { NODE: node.datadir }));
  }

  return [
    [/^Start the surviving nodes first/, startOneByOne(survivors)],
    [/^Start the restored nodes one by one/, (...step) => startOneByOne(restored)(...step).then(letNodesMeet)],
    [/after every start of a node/, async (command) => (afterStart = command)],
    [/^import the saved blocks into one restored node/, async (command) => (importCommand = command)],
    [/repeat the import until this succeeds. Then restart the node/, importSavedBlocks],
    [/^Only when all nodes have the same newest block/i, startSealing],
  ];
}

const runOnEachNode = (operator: Operator, listNodes: () => readonly Node[]) => async (command: string) => {
  for (const { datadir } of listNodes()) await operator.paste(command, { NODE: datadir });
};

/** Raft and Besu: every node gets the saved blocks while it is stopped. */
function listOfflineImportActions(operator: Operator, { restored, survivors }: RemainingNodes): Action[] {
  const listNodes = () => [...survivors, ...restored];
  const stopAll = () => Promise.all(listNodes().map((node) => node.stop()));
  const startAll = (isolated: boolean) => Promise.all(listNodes().map((node) => node.start({ isolated })));

  async function startCluster(): Promise<void> {
    for (const node of listNodes()) await node.start();
  }

  return [
    [/^Stop every node again, then start all validators together/, () => stopAll().then(() => startAll(false))],
    [/^(Raft: s|S)top every node/, stopAll],
    [/^Start every node with --p2p-enabled=false/, () => startAll(true)],
    [/^import the saved blocks: for every node/, runOnEachNode(operator, listNodes)],
    [/^for every survivor: put its Raft log aside/, runOnEachNode(operator, () => survivors)],
    [/^Give all nodes the same static-nodes.json, and start them/, startCluster],
  ];
}
