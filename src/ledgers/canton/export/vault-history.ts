import { formatSetId } from '#core/names.ts';
import { listComponentRestores } from '#core/restore/restore-log.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { groupAppsByParticipant } from '#protocols/canton/ingestion.ts';
import { listReservedIds, parseParticipantId } from '#protocols/canton/splice/disaster/participant-ids.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { createLedgerRecordReader } from '#vault/records/ledger-records.ts';
import { findNewestRestoreDamage } from '#vault/records/restores.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { readPositions } from '#vault/sets/rollbacks.ts';
import type { Inquiry } from './inquiry.ts';
import { listRecordedExports } from './records.ts';

/** Allows for a difference between the clocks of the synchronizer and of the machine that takes the backups. */
const CLOCK_MARGIN_MS = DAY_MS;

/**
 * Looks for later states in backups and in earlier exports, and for restores and replacements. Signatures are not
 * verified, because a forged record can only refuse an export. `ownNode` is undefined if the state may be of any node.
 */
export async function inquireInVault(vault: Vault, ownNode: string | undefined, inquiry: Inquiry): Promise<void> {
  const { participant, offset } = inquiry.contents;
  // A renamed node has backups under its former name too.
  for (const node of await listVaultSubfolderNames(vault))
    await inquiry.check(`the backups of ${node}`, () =>
      inquireInNode(vault, node, node === (ownNode ?? node), inquiry),
    );

  for (const earlier of await listRecordedExports(vault, participant)) {
    if (earlier.offset > offset)
      inquiry.later.push(
        `the export of ${earlier.at} had the offset ${earlier.offset}, and this state ends at ${offset}`,
      );
  }

  const splice = createLedgerRecordReader('splice', vault);
  for (const { id, from } of await listReservedIds(splice, parseParticipantId(participant).namespace))
    if (from === participant) inquiry.doubts.push(describeReplacement(id));
}

const describeReplacement = (id: string): string =>
  `${parseParticipantId(id).name} replaces this participant, and may have spent contracts that it has imported`;

async function inquireInNode(vault: Vault, node: string, isOwn: boolean, inquiry: Inquiry): Promise<void> {
  const log = await readRestoreLog(vault, node);
  const damaged: Finding[] = [];
  const components = new Set<string>();
  let isNewest = true;

  for await (const { value: backup } of readManifestsNewestFirst(vault, node, damaged)) {
    const sealedAt = Date.parse(backup.sealedAt);
    const participants = groupAppsByParticipant(backup.components).map(({ participant }) => participant.component);
    if (participants.length === 0) return;
    if (!isNewest && sealedAt < inquiry.stateTime - CLOCK_MARGIN_MS) break;
    isNewest = false;

    // A participant that has caught up after a restore numbers its transactions differently.
    const isRenumbered = (component: string): boolean =>
      listComponentRestores(component, log).some(
        ({ at, undone }) => undone === undefined && sealedAt < at && at <= inquiry.stateTime,
      );
    const found = await inquireInBackup(vault, backup, { isOwn, isRenumbered }, inquiry);
    for (const component of found.components) components.add(component);
    if (found.isLater) break;
    if (!isOwn && components.size === 0) return;
  }

  const unread = [...damaged, ...(await findNewestRestoreDamage(vault, node))];
  inquiry.doubts.push(...unread.map(({ text }) => `a record of ${node} could not be checked: ${text}`));

  for (const component of components) {
    for (const { at, undone } of listComponentRestores(component, log))
      if (undone === undefined) inquiry.noteRestore(new Date(at).toISOString());
  }
  // The entry of a restored volume may name no database.
  for (const { act, at, databases = [] } of log)
    if (components.size > 0 && act === 'restored' && databases.length === 0) inquiry.noteRestore(at);
}

interface BackupScope {
  readonly isOwn: boolean;
  readonly isRenumbered: (component: string) => boolean;
}

/** `components`: those that have the participant's database, or may have it. */
async function inquireInBackup(
  vault: Vault,
  backup: Manifest,
  { isOwn, isRenumbered }: BackupScope,
  inquiry: Inquiry,
): Promise<{ readonly components: string[]; readonly isLater: boolean }> {
  const id = formatSetId(backup.node, backup.seq);
  const positions = await readPositions(vault, backup.components);
  const findReading = (name: string) => positions.find(({ component }) => component === name)?.reading;
  const noteOnce = (doubt: string, key: string) => {
    if (!inquiry.doubts.some((each) => each.includes(key))) inquiry.doubts.push(doubt);
  };

  const components: string[] = [];
  const groups = groupAppsByParticipant(backup.components);
  for (const { participant, apps } of groups) {
    const { component } = participant;
    const reading = findReading(component);
    if (reading === undefined && isOwn) {
      const lack = `no readable position of ${backup.node}/${component}`;
      noteOnce(`the backup ${id} has ${lack}`, lack);
      components.push(component);
    }
    if (reading === undefined) continue;

    if (!inquiry.concerns(reading)) {
      const [own, other] = [inquiry.contents.participant, reading.identity ?? ''].map(parseParticipantId);
      const isReplacement = own?.namespace === other?.namespace && groups.length === 1;
      const doubt = describeReplacement(reading.identity ?? '');
      if (isReplacement && Date.parse(backup.sealedAt) > inquiry.stateTime) noteOnce(doubt, doubt);
      continue;
    }

    components.push(component);
    if (isRenumbered(component)) continue;
    for (const each of [participant, ...apps]) {
      const position = findReading(each.component);
      if (position !== undefined && inquiry.compare(`${each.component} in the backup ${id}`, position))
        return { components, isLater: true };
    }
  }
  return { components, isLater: false };
}
