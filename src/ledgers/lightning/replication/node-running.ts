import { setTimeout as sleep } from 'node:timers/promises';
import { defineError } from '#core/errors.ts';
import { findSocket, type NodePlace } from '#protocols/lightning/socket.ts';

/** Whether lightningd listens on its RPC socket. False does not mean that it is stopped. */
export const isNodeRunning = async (folder: string): Promise<boolean> =>
  (await findSocket({ folder })).state === 'answers';

/** For whatever needs a stopped node: it is true unless the node is seen to be stopped. */
export const mayNodeRun = async (node: NodePlace): Promise<boolean> => (await findSocket(node)).state !== 'stopped';

export const NodeRuns = defineError('NodeRuns', 'refused', (folder: string, doubt?: string) =>
  doubt === undefined
    ? [
        `lightningd is running in ${folder}, and may change its database at any time`,
        'Stop it with `lightning-cli stop`, then run this again.',
      ]
    : [
        `lightningd may be running in ${folder}: ${doubt}`,
        'Stop it, and run this again as its user, where its config files and the folder of its socket can be read.',
      ],
);

/** lightningd closes its socket a moment before it exits. */
const EXIT_WAIT = { polls: 30, milliseconds: 100 };

/** Rejects with `NodeRuns` unless lightningd is seen to be stopped. */
export async function assertNodeStopped(node: NodePlace): Promise<void> {
  let seen = await findSocket(node);
  for (let poll = 0; poll < EXIT_WAIT.polls && seen.state === 'unknown' && seen.hasProcess === true; poll += 1) {
    await sleep(EXIT_WAIT.milliseconds);
    seen = await findSocket(node);
  }

  if (seen.state !== 'stopped') throw new NodeRuns(node.folder, seen.state === 'unknown' ? seen.why : undefined);
}
