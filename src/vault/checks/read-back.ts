import { advise, DEPLOY, type Remedy, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { BACKUP_UNREADABLE, type Evidence } from '#core/evidence/record.ts';
import { adviseBudget, toBudgetSetting } from '#core/read-back/advice.ts';
import { describeOverdue, type VaultReads } from '#core/read-back/figures.ts';
import { isReadable, type ReadRegister } from '#core/read-back/register.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { isUnvisited } from '../read-back/coverage.ts';
import type { VaultCheck } from './inspect.ts';
import type { CheckedNode } from './ports.ts';

export const overdueReadsCheck: VaultCheck = {
  id: 'read-back',
  title: 'overdue reads',
  needs: 'vault',
  run: async (node, inspector) => {
    const { register, vaults } = await inspector.readCoverage(node);
    if (register === null) return [];

    const unreadable = checkUnreadable(await inspector.readEvidence(node), vaults);
    if (unreadable !== undefined) return [unreadable];

    return vaults
      .filter(({ overdue }) => overdue.length > 0)
      .map((reads): CheckFinding => {
        const text = `${node.name}: ${describeOverdue(node.name, register, reads)}`;
        const visited = register[reads.role];
        const pause = isUnvisited(visited, inspector.now)
          ? `The read-back last reached this vault at ${visited?.listedAt}. `
          : '';
        const remedy = advise`${pause}${adviseCatchingUp(node, register, vaults)}`;
        return {
          ...toWarnFinding('READ_BACK_OVERDUE', text, remedy),
          alarm: 'READ_BACK_OVERDUE',
          occurrence: `unread ${reads.role}`,
        };
      });
  },
};

/** The failure stays recorded until the next read-back, but `verify` may have read the backups meanwhile. */
function checkUnreadable({ failures }: Evidence, vaults: readonly VaultReads[]): CheckFinding | undefined {
  const failure = failures.find(({ name }) => name === BACKUP_UNREADABLE);
  const { backups = [] } = vaults.find(({ role }) => role === 'first') ?? {};
  const hasUnread = backups.some((backup) => isReadable(backup) && backup.readMs === undefined);
  if (failure === undefined || !hasUnread) return undefined;

  const remedy = `${failure.remedy ?? ''} \`ledgerhold doctor\` tests the store. When the cause is corrected, run \`ledgerhold verify --all\`.`;
  return {
    ...toFailFinding('BACKUP_UNREADABLE', failure.message, remedy.trim()),
    alarm: 'READ_BACK_OVERDUE',
    occurrence: BACKUP_UNREADABLE,
  };
}

function adviseCheckingReader({ schedule }: CheckedNode): string {
  const reader = schedule?.isOnAws === true ? 'the function `ReadBack`' : '`ledgerhold serve`';
  return `Check in its log that ${reader} reads this node every day. \`ledgerhold verify --all\` reads the first vault now.`;
}

function adviseCatchingUp(node: CheckedNode, register: ReadRegister, vaults: readonly VaultReads[]): Remedy {
  const { advice, bytesPerDay, kind } = register;
  if (advice === null) return adviseCheckingReader(node);
  if (advice.bytesPerDay !== bytesPerDay) return adviseBudget(advice.bytesPerDay, kind, vaults.length > 1);

  // Backups that only the second vault keeps get at most half of a budget.
  const bytesForAll = 2 * vaults.flatMap(({ backups }) => backups).reduce((sum, { bytes }) => sum + bytes, 0);
  const faster =
    bytesForAll > bytesPerDay ? advise` To catch up sooner, set ${toBudgetSetting(bytesForAll)}.${DEPLOY}` : '';
  return advise`With daily reads, the ${formatBytes(bytesPerDay)} of ${setting('readBack.perDay')} suffice. ${adviseCheckingReader(node)}${faster}`;
}
