import { isSameJson } from '#core/canonical.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import { formatSetId } from '#core/names.ts';
import { readNotes } from '#core/sets/notes.ts';
import { formatRetention } from '#core/sets/retention-policy.ts';
import { LONGEST_WAIT_MS, pickLongRules } from '#core/sets/retention-state.ts';
import { formatCount } from '#core/text/format-count.ts';
import { readNewGaps } from '../history/new-gaps.ts';
import { listPolicyWaits, openRetentionLog, type RetentionLog } from '../policy/state.ts';
import type { VaultCheck } from './inspect.ts';

/** Retention records what it waits for, so that this check does not read every kept backup. */
export const retentionWaitCheck: VaultCheck = {
  id: 'retention-waits',
  title: 'postponed expiry',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const log = openRetentionLog(inspector.vault, node.name, { trust: await inspector.readTrust() });
    const roles: VaultRole[] = node.hasSecondVault === false ? ['first'] : ['first', 'second'];
    const findings: CheckFinding[] = [];
    for (const role of roles) {
      findings.push(...(await checkPolicy(log, node.name, role, inspector.now)));
      findings.push(...(await checkReadBack(log, node.name, role)));
    }
    return findings;
  },
};

const PLACES = { first: '', second: ' in the second vault' } as const;

async function checkPolicy(log: RetentionLog, node: string, role: VaultRole, now: Date): Promise<CheckFinding[]> {
  const remedy = advise`If this is a mistake, correct the config before then.${DEPLOY} To apply the new settings now, run \`ledgerhold prune --node ${node}\`.`;
  // A wait stays on record if retention has stopped running in that vault.
  const waits = (await listPolicyWaits(log, role)).filter(({ at }) => now.getTime() - Date.parse(at) < LONGEST_WAIT_MS);
  const today = (await log.read())[role].rules;

  return waits.map(({ rules, backups, until, at }) => {
    const count = formatCount(backups, 'backup');
    const isShortened = !isSameJson(pickLongRules(today, rules), today);
    const text = isShortened
      ? `${node}: retention${PLACES[role]} was shortened from \`${formatRetention(rules)}\`. That policy applies until ${until}; ${count} that only it keeps will then expire`
      : `${node}: the settings of retention${PLACES[role]} have changed, or their record is unreadable. The earlier ones apply until ${until}; ${count} that only they keep will then expire. \`ledgerhold prune --dry-run\` names the change`;
    return {
      ...toWarnFinding('RETENTION_CHANGE_PENDING', text, remedy),
      alarm: 'POLICY_SHORTENED',
      occurrence: `${role} ${at}`,
    };
  });
}

async function checkReadBack(log: RetentionLog, node: string, role: VaultRole): Promise<CheckFinding[]> {
  const { readBack } = (await log.read())[role];
  if (readBack?.isOverdue !== true) return [];
  const needed =
    readBack.needs
      .slice(0, 3)
      .map((seq) => formatSetId(node, seq))
      .join(', ') || 'a newer one';
  const text = `${node}: since ${readBack.since}, old backups${PLACES[role]} cannot expire, because ${needed} must be read back first`;
  const remedy = advise`Raise ${setting('readBack.perDay')}, and resolve any failure of the read-back that \`ledgerhold status\` shows.${DEPLOY}`;
  return [{ ...toWarnFinding('EXPIRY_AWAITS_READ_BACK', text, remedy), alarm: 'READ_BACK_OVERDUE', occurrence: role }];
}

/** Retention finds the gaps, so that this check does not read every kept backup. */
export const historyGapCheck: VaultCheck = {
  id: 'history-gap',
  title: 'new gap in the history',
  needs: 'vault',
  alarm: 'HISTORY_GAP',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { newest } = await inspector.readBackups(node);
    const manifest = newest?.set?.manifest;
    const hasRange = manifest?.components.some(
      ({ component }) => readNotes(manifest, component).historyEnd !== undefined,
    );
    if (hasRange !== true) return [];
    const remedy = `Run \`ledgerhold history --node ${node.name}\`, and look for these transactions in another copy of the backups.`;
    return (await readNewGaps(inspector.vault, node.name, inspector.now)).map((text) => ({
      ...toWarnFinding('HISTORY_GAP', `${node.name}: ${text}`, remedy),
      alarm: 'HISTORY_GAP',
      occurrence: text,
    }));
  },
};
