import { rename } from 'node:fs/promises';
import { expect } from '@jest/globals';
import { type Command } from '#core/restore/plan.ts';
import { isByHand } from '#core/restore/steps.ts';
import type { Network } from './network.ts';
import type { Node } from './node.ts';
import type { Operator } from './operator.ts';

/** What the operator does on reading a step whose comment matches. */
type Action = readonly [comment: RegExp, perform: (command: string, comment: string) => Promise<unknown>];

const skip = async (): Promise<void> => undefined;

/** Does what the directions say, in their order, and nothing else. An unknown one is an error. */
async function follow(directions: readonly Command[], actions: readonly Action[]): Promise<void> {
  for (const each of directions) {
    const [comment, command] = isByHand(each) ? [`${each.run.slice(2)}: ${each.why}`, ''] : [each.why, each.run];
    const [, perform] = actions.find(([pattern]) => pattern.test(comment)) ?? [];
    if (perform === undefined) throw new Error(`the stories cannot follow this step: ${comment}\n${command}`);
    await perform(command, comment);
  }
}

/** Recovers one node whose network is running. No step for a halted network may hold that up. */
export async function rejoinNetwork(network: Network, operator: Operator, node: Node): Promise<void> {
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

  const raft: Action[] = [
    [/^If the cluster is new/, skip],
    [/^Raft: do not start the node under its old id/, skip],
    [/set OLD_ID to its raftId/, findOldId],
    [/^remove it from the cluster/, removePeer],
    [/this prints the new id/, addPeer],
    [/^Start the node .* --raftjoinexisting NEW_ID/, () => node.start({ args: ['--raftjoinexisting', newId] })],
  ];
  const { file } = await operator.plan();
  await network.wait(1);
  await network.send(member);
  await operator.recover(node, [file], { 'start-node': (directions) => follow(directions, raft) });
}

export interface RemainingNodes {
  /** The other members' nodes, which they have restored from the backup alone. */
  readonly restored: readonly Node[];
  /** Nodes that kept their disks, highest block first. Stopped ones are used only if the directions ask for them. */
  readonly survivors: readonly Node[];
  /** The survivors turn up only after the import. */
  readonly isLate?: boolean;
}

/** Recovers `own` in a network that commits no blocks, and follows the directions for the other nodes. */
export async function restartNetwork(
  network: Network,
  operator: Operator,
  own: Node,
  { restored, survivors, isLate = false }: RemainingNodes,
  ...args: readonly string[]
): Promise<void> {
  const remains = { restored: [...restored], survivors: [...survivors] };

  async function saveSurvivors(): Promise<void> {
    if (survivors.length === 0) return;
    const { file, text } = await planWithSurvivors(operator, survivors);
    const [unfit = ''] = /# Replace .*: a node that has crashed/.exec(text) ?? [];
    for (const node of survivors.filter(({ name }) => unfit.includes(name))) {
      await node.stop();
      await rename(node.datadir, `${node.datadir}-crashed`);
      await operator.runJson('restore', 'apply', file, '--to', node.datadir);
      await node.installFiles(network.nodes);
      remains.restored.push(...remains.survivors.splice(remains.survivors.indexOf(node), 1));
    }
  }

  /** Not even a person's word starts our node while another lacks a block. */
  async function expectStartRefused(): Promise<void> {
    const [behind] = restored;
    if (behind === undefined || survivors.length === 0 || network.consensus === 'raft') return;
    await behind.start({ isolated: true, mine: false });
    const { json } = await operator.run('restore', 'run', '--fenced', '--json', '--done', 'align-nodes');
    const detail = expect.stringContaining(`${behind.name} is at block`);
    expect(json()).toMatchObject({ step: { id: 'align-nodes', state: 'not-done', detail } });
    await behind.stop();
  }

  /** The person's word was about the backup's last block, so it does not count for the survivor's. */
  async function saveLateSurvivors(): Promise<void> {
    await own.installFiles(network.nodes);
    await saveSurvivors();
    const { json } = await operator.run(
      'restore',
      'run',
      '--fenced',
      '--json',
      '--done',
      'align-nodes',
      'restart-validators',
    );
    expect(json()).toMatchObject({ step: { id: 'align-nodes', detail: expect.stringContaining('They also need') } });
  }

  async function startOwn(directions: readonly Command[]): Promise<void> {
    await own.start({ mine: false });
    if (network.consensus === 'raft') return;
    for (const { run } of directions) await operator.paste(run, { NODE: own.datadir });
  }

  const actions: Action[] = [
    [/^First find out who has the newest blocks|^Leave .* stopped|^without restore run/, skip],
    [/^Save those blocks before any node connects.* --survivor URL/, saveSurvivors],
    ...listBftActions(network, operator, remains),
    ...listOfflineImportActions(operator, remains),
  ];
  // The run would watch a survivor for new blocks, but a stand-in's time passes only between commands.
  const plan = survivors.some((node) => node.isRunning()) ? await operator.plan(...args) : undefined;
  if (plan !== undefined) await network.wait(10);
  await operator.recover(own, plan === undefined ? args : [plan.file], {
    'find-survivors': (directions) => follow(directions, actions),
    'align-nodes': async (directions) => {
      if (!isLate) await expectStartRefused();
      await follow(directions, actions);
      await catchUp(network);
    },
    'restart-validators': (directions) => follow(directions, actions),
    'start-node': startOwn,
    ...(isLate && { 'find-survivors': skip, 'node-files': saveLateSurvivors }),
  });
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
  const letNodesMeet = () => network.wait(15);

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
