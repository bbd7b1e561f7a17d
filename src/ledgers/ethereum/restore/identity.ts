import { existsSync } from 'node:fs';
import type { BlockRef } from '#core/chain/chain.ts';
import { formatNodeId } from '#core/chain/identity.ts';
import { readEach, tryRead } from '#core/errors.ts';
import { SEEN_KEY_FILE } from '#core/restore/notes/ledgers.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import { checkNodeAccess } from '#features/restore/shared/node-access.ts';
import { passUnlessUnread } from '#features/restore/shared/unread.ts';
import { fetchNodeId, fetchValidatorTest } from '#protocols/ethereum/nodes/node-id.ts';
import type { Job } from './job.ts';
import { askNode, readHeight, tryCall } from './network.ts';
import { checkNodeFiles, readKeyFileId } from './node-files.ts';
import type { NamedNode } from './survey.ts';

const readNodeId = (node: Job['own']): Promise<string | undefined> => fetchNodeId((method) => tryCall(node, method));

const askNodeId = (node: NamedNode): Promise<string | undefined> => fetchNodeId((method) => askNode(node, method));

/** A node that runs under its own id shows that a key which is kept elsewhere is in place. */
export async function checkKeyInPlace({ own, identity, paths }: Job): Promise<StepCheck> {
  if (identity === undefined) return cannotTell();

  const { id, keyPath, files, access = new Map() } = identity;
  const inPlace = await checkNodeFiles(identity);
  // A restore test has no node, and so no user.
  const needsAccess = inPlace.state === 'done' && own !== undefined;
  const seen = needsAccess ? checkNodeAccess(paths.datadir, [keyPath, ...files.keys()], access) : inPlace;
  return seen.state === 'unknown' && id !== undefined && id === (await readNodeId(own)) ? DONE : seen;
}

/** Also notices that a key file has gone. A running node has its key in memory, and would make a new one at its next start. */
export async function checkKeyKept(job: Job, { notes }: RunState): Promise<StepCheck> {
  const seen = await checkKeyInPlace(job);
  const path = job.identity?.keyPath;
  if (path === undefined || seen.state === 'not-done') return seen;
  if (existsSync(path)) notes.set(SEEN_KEY_FILE, path);
  else if (notes.get(SEEN_KEY_FILE) === path)
    return cannotTell(`${path} was deleted. Put it back, unless the node’s options name another place`);
  return seen;
}

/** Whether the running node is the one that was lost. Without a recorded id, the validators of `last` must list it. */
export async function checkIdentity({ own, identity }: Job, last: BlockRef): Promise<StepCheck> {
  if (identity === undefined || own === undefined) return cannotTell();

  const read = await tryRead(() => compareIdentity(own, identity, last));
  return read.failure === undefined ? read.value : passUnlessUnread([read.failure]);
}

async function compareIdentity(
  own: NamedNode,
  identity: NonNullable<Job['identity']>,
  last: BlockRef,
): Promise<StepCheck> {
  const { id, isListed } = identity;
  const seen = (await askNodeId(own)) ?? (await readKeyFileId(identity));
  // If nothing tells an id, a person has answered for the key in the step `node-files`.
  if (seen === id) return DONE;
  if (seen === undefined) return cannotTell(`${own.name} does not tell its id, which must be ${id}`);
  if (id !== undefined) return notDone(`${own.name} has the id ${seen} instead of ${formatNodeId(id)}`);
  return isListed && (await fetchValidatorTest(await own.open(), last.number))(seen) === false
    ? cannotTell(
        `${own.name} has the id ${formatNodeId(seen)}, which is no validator’s. If it was a validator, restart it with its own key`,
      )
    : DONE;
}

/** Looks for the own node's id among the other nodes, and while it is down, among their peers. */
export async function checkOnlyCopy({ own, others = [], identity }: Job): Promise<StepCheck> {
  const id = identity && (identity.id ?? (await readKeyFileId(identity)));
  if (id === undefined) return DONE;
  const isDown = (await readHeight(own)) < 0;
  // A monitor is often a validator under another address.
  const asked = others.filter((node) => isDown || (own?.isMonitor !== true && node.isMonitor !== true));

  const { values, failures } = await readEach(asked, (node) => findTwin(node, id, isDown));
  const twin = values.find((name) => name !== undefined);
  return twin === undefined ? passUnlessUnread(failures) : notDone(`${twin} runs with the key of ${own?.name}`);
}

/** Names the node, or its peer, if that has the id. Rejects if the node is there and has failed. */
async function findTwin(node: NamedNode, id: string, withPeers: boolean): Promise<string | undefined> {
  if ((await askNodeId(node)) === id) return node.name;

  const peers = withPeers ? await askNode(node, 'admin_peers') : undefined;
  return JSON.stringify(peers ?? []).includes(id) ? `a peer of ${node.name}` : undefined;
}
