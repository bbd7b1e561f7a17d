import { toInstant } from '#core/names.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatShortList } from '#core/text/format-list.ts';
import { fillSecretFolder } from '#features/restore/shared/secret-files.ts';
import { findConfiguredContext } from '#features/shared/context.ts';
import { formatCallerName } from '#features/shared/requests/caller.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { ParticipantContents } from '#protocols/canton/export/contents.ts';
import { type ReadParticipant, readParticipant } from '#protocols/canton/export/read-participant.ts';
import { getPartyHint, type SelectionOptions } from '#protocols/canton/export/selection.ts';
import { type History, listCautions, listRefusals, mayCatchUp } from '#protocols/canton/export/verdict.ts';
import { ExportWriter, INDEX_FILE, USERS_FILE } from './files.ts';
import { Inquiry } from './inquiry.ts';
import { EXPORT_FORMAT, type ExportResult } from './json.ts';
import { inquireInDatabases, inquireInSequencers } from './live-history.ts';
import { recordExport } from './records.ts';
import { type ExportContext, hasVault, openSource, type Source, type SourceRequest } from './source.ts';
import { inquireInVault } from './vault-history.ts';

export interface ExportRequest extends SourceRequest, SelectionOptions {
  /** The new folder. Without it, nothing is written. */
  readonly to?: string | undefined;
  /** The operator's statement that the participant never ran after this offset. */
  readonly neverRanAfter?: number | undefined;
}

/** Summarizes a participant's state. With `to`, also writes the import files, unless the result has refusals. */
export async function exportParticipant(ctx: ExportContext, request: ExportRequest): Promise<ExportResult> {
  const source = await openSource(ctx, request);
  if (request.to === undefined) return (await examine(ctx, source, request)).result;

  // The verdict needs the state, which is read only once. So the files are written first, and appear only if allowed.
  const folder = ctx.resolvePath(request.to);
  const fill = async (unfinished: string): Promise<ExportResult> => {
    using writer = new ExportWriter(unfinished);
    const { result, users } = await examine(ctx, source, request, writer);
    if (result.refusals.length > 0) return result;

    const { files } = writer;
    writer.finish({
      [USERS_FILE]: { format: 'ledgerhold/canton-users/1', at: result.at, ...users },
      [INDEX_FILE]: { format: EXPORT_FORMAT, ...result, files },
    });
    ctx.signal.throwIfAborted();
    if (hasVault(ctx)) await recordExport(ctx, result);
    return { ...result, folder, files };
  };
  return fillSecretFolder(folder, fill, ({ files }) => files !== undefined);
}

async function examine(
  ctx: ExportContext,
  source: Source,
  request: ExportRequest,
  writer?: ExportWriter,
): Promise<{ readonly result: ExportResult; readonly users: ReadParticipant['users'] }> {
  const { neverRanAfter } = request;
  ctx.report({ type: 'progress', message: `reading ${source.title}` });
  const { contents, users } = await readParticipant(
    (tables) => watchProgress(ctx, source.openSql(tables)),
    request,
    writer,
  );
  assertPartiesHosted(contents, request.parties ?? []);

  const history = await readHistory(ctx, source, contents);
  const now = ctx.clock.now();
  const result: ExportResult = {
    ...contents,
    from: source.title,
    at: toInstant(now),
    mayCatchUp: mayCatchUp(contents, history, now),
    refusals: listRefusals(contents, history, neverRanAfter),
    doubts: [...new Set(history.doubts)],
    cautions: listCautions(contents),
    ...(neverRanAfter !== undefined && { statement: { neverRanAfter, by: formatCallerName(ctx) } }),
  };
  return { result, users };
}

async function readHistory(ctx: ExportContext, source: Source, contents: ParticipantContents): Promise<History> {
  const inquiry = new Inquiry(contents);
  if (hasVault(ctx))
    await inquiry.check('the vault', async () => inquireInVault(await ctx.openVault(), source.node, inquiry));
  else inquiry.doubts.push('without a config or --vault, no backup was checked for a later state');

  const configured = hasVault(ctx) ? findConfiguredContext(ctx) : undefined;
  if (configured === undefined) {
    inquiry.doubts.push('without a config, the participant’s own database was not checked');
  } else {
    await inquireInSequencers(configured, inquiry);
    await inquireInDatabases(configured, source.node, inquiry);
  }

  const { writers, refusedBy, later, doubts } = inquiry;
  return { isOwnDatabase: source.isOwnDatabase, writers, refusedBy, later, doubts };
}

const PROGRESS_BYTES = 64 * 2 ** 20;

async function* watchProgress(ctx: ExportContext, sql: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let bytes = 0;
  for await (const chunk of sql) {
    ctx.signal.throwIfAborted();
    bytes += chunk.length;
    if (bytes % PROGRESS_BYTES < chunk.length)
      ctx.report({ type: 'detail', message: `read ${formatBytes(bytes)} of rows` });
    yield chunk;
  }
}

function assertPartiesHosted({ parties }: ParticipantContents, names: readonly string[]): void {
  const hosted = parties.map(({ party }) => party);
  const known = new Set(hosted.flatMap((party) => [party, getPartyHint(party)]));
  const unknown = names.filter((name) => !known.has(name));
  if (unknown.length === 0) return;

  const remedy = 'Run this without --party and --to, which lists the parties.';
  throw new UsageError(`the participant does not host ${formatShortList(unknown)}`, remedy);
}
