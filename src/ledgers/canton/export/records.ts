import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { parseParticipantId } from '#protocols/canton/splice/disaster/participant-ids.ts';
import { getLedgerRecordKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { createLedgerRecordReader } from '#vault/records/ledger-records.ts';
import { type ExportResult, Statement } from './json.ts';

/** Import files were written. It is not signed, because a recovery may lack the signing key. It names no party. */
const ExportRecord = z.object({
  format: z.literal('ledgerhold/canton-export-record/1'),
  participant: z.string(),
  offset: z.number(),
  at: z.string(),
  statement: Statement.optional(),
});
type ExportRecord = z.infer<typeof ExportRecord>;

const getFolder = (participant: string): string => `exports/${parseParticipantId(participant).namespace}/`;

/** Only warns if the vault cannot be written, because it may be lost too. The export's index has the same facts. */
export async function recordExport(
  ctx: VaultContext,
  { participant, offset, at, statement }: ExportResult,
): Promise<void> {
  const record: ExportRecord = {
    format: 'ledgerhold/canton-export-record/1',
    participant,
    offset,
    at,
    ...(statement && { statement }),
  };
  const key = getLedgerRecordKey('canton', `${getFolder(participant)}${at.replaceAll(':', '')}-${offset}.json`);

  await readOrElse(
    async () => {
      const vault = await ctx.openVault();
      const network = ctx.access.vault === undefined ? ctx.findConfig()?.config.network : undefined;
      if (network !== undefined) await initOrAssertVaultNetwork(vault, network);
      await putDocumentIfAbsent(vault, key, record);
    },
    ({ message }) => ctx.report({ type: 'warning', message: `the export is not recorded in the vault: ${message}` }),
  );
}

export async function listRecordedExports(vault: Vault, participant: string): Promise<ExportRecord[]> {
  const records = createLedgerRecordReader('canton', vault);
  const found: ExportRecord[] = [];
  for (const name of await records.listNames(getFolder(participant))) {
    const record = await records.read(name, ExportRecord);
    if (record?.participant === participant) found.push(record);
  }
  return found;
}
