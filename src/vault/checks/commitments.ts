import { type CheckFinding, toOkFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import {
  COMMITTING_ROLE,
  isLasting,
  isMuted,
  type OpenMismatches,
  parseCommitmentsNote,
  updateMismatches,
} from '#core/sets/commitments.ts';
import { readNotedMismatches, tellsMismatches } from '../sets/commitments.ts';
import type { VaultCheck } from './inspect.ts';

/** Reports Canton's own sign of a fork. The counterparty may be the one at fault, so no backup is judged by it. */
export const commitmentsCheck: VaultCheck = {
  id: 'commitments',
  title: 'ACS commitments',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { components = [], facts = {} } = (await inspector.readBackups(node)).newest?.set?.manifest ?? {};
    // The node in RDS reports for its archive.
    if (findArchivedNode({ facts }) !== undefined) return [];
    const participants = components.filter(({ role }) => role === COMMITTING_ROLE);
    if (participants.length === 0) return [];

    const live = await node.readCommitments?.();
    const findings = [...((await node.listUnread?.('commitments')) ?? [])];
    for (const { component } of participants) {
      let noted = parseCommitmentsNote(facts, component);
      if (noted !== undefined && !tellsMismatches(noted))
        noted = { ...noted, open: await readNotedMismatches(inspector.vault, node.name, component) };

      const current = live?.get(component);
      const known = current === undefined ? noted : updateMismatches(noted?.open ?? [], current, inspector.now);
      if (known !== undefined)
        findings.push(...toFindings(`${node.name}/${component}`, known, node.mutedCounterparties ?? []));
    }
    return findings;
  },
};

const MAX_NAMED = 5;

function toFindings(id: string, { open, unread }: OpenMismatches, muted: readonly string[]): CheckFinding[] {
  const findings: CheckFinding[] = [];
  const lasting = open.filter((each) => isLasting(each) && !isMuted(each, muted));
  if (lasting.length > 0) {
    const named = lasting.slice(0, MAX_NAMED).map((each) => `${each.id} since ${formatIsoSeconds(each.since)}`);
    const more = lasting.length > MAX_NAMED ? `, and of ${lasting.length - MAX_NAMED} more` : '';
    const remedy =
      'One of the two has forked. Compare the contracts with that participant’s operator. If the fault is theirs, add its id to the node’s `muteCounterparties`.';
    findings.push({
      ...toWarnFinding(
        'COMMITMENTS_DIFFER',
        `${id}: its ACS commitments differ from those of ${named.join(', ')}${more}`,
        remedy,
      ),
      alarm: 'COUNTERPARTY_DISAGREES',
      // A further counterparty is notified too.
      occurrence: `MISMATCH ${lasting.at(-1)?.since}`,
    });
  }
  if (unread !== undefined) {
    const remedy = 'Watch Canton’s log for ACS_COMMITMENT_MISMATCH instead.';
    findings.push(
      toSkippedFinding('COMMITMENTS_UNREAD', `${id}: its ACS commitments are not checked: ${unread}`, remedy),
    );
  }
  if (findings.length > 0) return findings;
  const text = open.length === 0 ? 'no counterparty reports other contracts' : 'only recent or muted mismatches';
  return [toOkFinding(`${id}: ${text}`)];
}
