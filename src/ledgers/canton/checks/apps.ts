import type { AnyNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { type CheckFinding, checkUnlessUnread, toWarnFinding } from '#core/checks/results.ts';
import { COMPARED_IDENTITY } from '#core/restore/notes/databases.ts';
import { RESTORED_APP_OFFSET } from '#core/restore/notes/ledgers.ts';
import { openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { isReadLive } from '#features/checks/conditions.ts';
import type { LedgerCheck } from '#features/checks/ledger.ts';
import { openLiveDatabases } from '#features/shared/databases/database-readers.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { findOffset, getOffsetToReach, groupAppsByParticipant, isAppRole } from '#protocols/canton/ingestion.ts';
import { findLastRecovery } from '#vault/checks/recoveries.ts';

export const hasApp = (node: AnyNode): boolean =>
  isSetNode(node) && Object.entries(node.components).some(([name, { role = name }]) => isAppRole(role));

/** Warns of an app that has read nothing since its node was recovered. Such an app still calls itself ready. */
export const appsCheck: LedgerCheck = {
  forEach: (node) => isReadLive(node) && hasApp(node),
  run: async (ctx) => (await Promise.all(ctx.nodes.map((node) => checkApps(ctx, node)))).flat(),
};

async function checkApps(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  const { name } = prepared.node;
  const live = await ctx.readLivePositions();
  const getReading = ({ component }: { readonly component: string }) => live.get(`${name}/${component}`)?.reading;
  const readNotes = memoizeFirstCall(() => readFinishedNotes(ctx, name));

  const findings: CheckFinding[] = [];
  for (const { participant, apps } of groupAppsByParticipant(prepared.components)) {
    const source = getReading(participant);
    const ledgerEnd = findOffset(source);

    for (const app of apps) {
      const id = `${name}/${app.component}`;
      const offset = findOffset(getReading(app));
      if (offset === undefined || ledgerEnd === undefined || offset >= ledgerEnd) continue;

      const notes = await readNotes();
      if (notes?.get(RESTORED_APP_OFFSET, id) !== offset) continue;
      // The offsets of a new participant begin again.
      const restoredIdentity = notes.get(COMPARED_IDENTITY, `${name}/${participant.component}`);
      if (restoredIdentity !== undefined && restoredIdentity !== getReadingIfKnown(source)?.identity) continue;

      const database = openLiveDatabases(ctx, prepared).get(participant.component);
      const checkOffset = async () => {
        const isBehind = offset < getOffsetToReach(ledgerEnd, await database?.readIngestion());
        return isBehind ? [toNotReadingFinding(id, offset, ledgerEnd)] : [];
      };
      findings.push(...(await checkUnlessUnread(`the offset that ${id} must reach`, checkOffset)));
    }
  }
  return findings;
}

/** Undefined unless the node's last recovery has finished. An open one has its own finding. */
async function readFinishedNotes({ vault }: CheckContext, node: string): Promise<RunNotes | undefined> {
  const record = (await findLastRecovery(vault, node))?.run;
  return record?.state === 'finished' ? openNotes(record) : undefined;
}

const toNotReadingFinding = (id: string, offset: bigint, ledgerEnd: bigint): CheckFinding =>
  toWarnFinding(
    'APP_NOT_READING',
    `${id} has not read the ledger since the recovery: it is at offset ${offset}, and its participant at ${ledgerEnd}`,
    'Check that the app runs, and read its log. Until it reads, what it shows is outdated.',
  );
