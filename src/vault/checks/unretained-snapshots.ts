import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import { listUnretainedSnapshots, RETAIN_REMEDY } from '#core/sets/volumes.ts';
import type { Inspector } from './inspect.ts';
import type { CheckedNode } from './ports.ts';

/** Notifies if the newest backup could not make its volume snapshots outlast their namespace. */
export async function findUnretainedSnapshots(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const { facts = {} } = (await inspector.readBackups(node)).newest?.set?.manifest ?? {};
  const [text] = listUnretainedSnapshots(facts);
  if (text === undefined) return [];

  const remedy = `${RETAIN_REMEDY} Then run \`ledgerhold backup --node ${node.name}\`.`;
  const finding = toWarnFinding('SNAPSHOTS_NOT_RETAINED', `${node.name}: ${text}`, remedy);
  return [{ ...finding, alarm: 'SNAPSHOTS_NOT_RETAINED', occurrence: 'SNAPSHOTS_NOT_RETAINED' }];
}
