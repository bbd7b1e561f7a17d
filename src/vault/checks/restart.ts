import { type CheckFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import { adviseNextBackup, describeRestartProblem } from '#protocols/canton/orderer/advice.ts';
import { findRestartProblems, type RestartProblem } from '#protocols/canton/orderer/outlook.ts';
import type { SetStatus } from '../sets/status.ts';
import type { VaultCheck } from './inspect.ts';
import { checkSequencerBackups } from './sequencers.ts';
import { listStoredParts } from './stored-parts.ts';

/** What to expect when the sequencers of a backup start after all of its databases were lost. */
export const listRestartProblems = (set: SetStatus): RestartProblem[] => findRestartProblems(listStoredParts(set));

/** Judges the backup that a restore would take. It raises no alarm, because that backup stays whole and restorable. */
export const restartCheck: VaultCheck = {
  id: 'restart',
  title: 'the synchronizer’s restart',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { id, set } = (await inspector.readBackups(node)).usable ?? {};
    if (set?.manifest === undefined) return [];

    // An archive's dumps are of the snapshots of the node in RDS, which reports for both.
    if (findArchivedNode(set.manifest) !== undefined) return [];

    const findings = listRestartProblems(set).map((problem): CheckFinding => {
      const text = `${id}: ${describeRestartProblem(problem)}`;
      const remedy = adviseNextBackup(problem, `\`ledgerhold backup --node ${node.name}\``);
      if (problem.kind === 'unread') return toSkippedFinding('RESTART_UNCHECKED', text, remedy);
      return node.isRetired === true
        ? { problem: 'RESTART_AT_RISK', level: 'warn', text }
        : toWarnFinding('RESTART_AT_RISK', text, remedy);
    });
    return [...findings, ...(await checkSequencerBackups(node, inspector))];
  },
};
