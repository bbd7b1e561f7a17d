import * as z from 'zod';
import type { Manifest } from '#core/sets/manifest.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { withRecording } from '#features/shared/evidence/recording.ts';
import type { Json } from '#features/shared/json.ts';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { createFenceStatement, type FenceConfirmation } from '../../shared/fence-statement.ts';
import { isNamedPipe, type WriteToPipe, writeToNamedPipe, writeToPipe } from '../../shared/pipe.ts';
import { assertFolderAbsentOrEmpty, unpackSecretFolder, writeSecretFile } from '../../shared/secret-files.ts';
import { takeOverFromOldNode } from '../../shared/unpack-fence.ts';
import { readOrWarn } from '../../shared/unread.ts';
import { type ComponentSource, loadSetToRead, openComponentArtifact } from '../../survey/open-component.ts';

export interface ExtractRequest extends ComponentSource {
  readonly component: string;
  /** The new file. For a tar archive, the new folder, unless the name ends with `.tar`. */
  readonly to: string;
  /** If set, it gets the bytes, and `to` is only its name. */
  readonly pipe?: WriteToPipe | undefined;
  readonly fenced?: FenceConfirmation | undefined;
  /** No node will ever start from the result, so the old node needs no fence. */
  readonly lookOnly?: boolean;
}

export const ExtractJson = z.strictObject({
  set: z.string(),
  component: z.string(),
  /** The absolute path of the extracted file or folder, or the name of the pipe. */
  file: z.string(),
  bytes: z.number(),
  content: z.string(),
  unpacked: z.boolean(),
  /** The ledger's instructions for using the file, if it has any. */
  steps: z.array(z.string()).optional(),
});
export type ExtractResult = Json<typeof ExtractJson>;

const TAR_CONTENT_SUFFIX = '-tar';

/** Writes one captured component to a file or a pipe, such as a dump for `pg_restore` or the identities. Restores nothing. */
export const extractComponent = (base: VaultContext, request: ExtractRequest): Promise<ExtractResult> =>
  withRecording(base, 'restore --only', (ctx) => writeComponent(ctx, request));

async function writeComponent(ctx: VaultContext, request: ExtractRequest): Promise<ExtractResult> {
  const { component, fenced, pipe, lookOnly = false } = request;
  const { set, artifact, bytes: stored } = await openComponentArtifact(ctx, request, component);
  const corrected = await correctFile(ctx, set.manifest.value, component, stored);
  const bytes = corrected === undefined ? stored : toByteStream(corrected);
  const file = pipe === undefined ? ctx.resolvePath(request.to) : request.to;
  const isPipe = pipe !== undefined || (await isNamedPipe(file));
  const unpacked = !isPipe && artifact.content.endsWith(TAR_CONTENT_SUFFIX) && !file.endsWith('.tar');
  if (unpacked && !lookOnly) {
    await assertFolderAbsentOrEmpty(file);
    await takeOverFromOldNode(ctx, {
      set,
      component,
      to: file,
      statement: fenced && createFenceStatement(ctx, fenced),
    });
  }
  if (pipe !== undefined) await writeToPipe(pipe, bytes, ctx.signal);
  else if (isPipe) await writeToNamedPipe(file, bytes, ctx.signal);
  else if (unpacked) await unpackSecretFolder(file, bytes, ctx);
  else await writeSecretFile(file, bytes, ctx.signal);
  const { protocol, facts } = set.manifest.value;
  const steps = lookOnly ? undefined : getSetLedger(protocol).listFileSteps?.(component, facts);
  return {
    set: set.report.set,
    component,
    file,
    bytes: corrected?.length ?? artifact.plain.size,
    content: artifact.content,
    unpacked,
    ...(steps !== undefined && { steps }),
  };
}

/** Undefined, without reading `stored`, if the ledger never corrects this component. */
async function correctFile(
  ctx: VaultContext,
  backup: Manifest,
  component: string,
  stored: AsyncIterable<Uint8Array>,
): Promise<Uint8Array | undefined> {
  const correct = new Map(Object.entries(getSetLedger(backup.protocol).fileCorrections ?? {})).get(component);
  if (correct === undefined) return undefined;

  // Only a verified backup may change what a node is onboarded with.
  const newest = await readOrWarn(ctx, 'what later backups have noted', () =>
    loadSetToRead({ ...ctx, report: () => {} }, { node: backup.node }),
  );
  const backups = newest === undefined ? [backup] : [newest.set.manifest.value, backup];
  const { bytes, warning } = correct(await readAllBytes(stored), backups);
  if (warning !== undefined) ctx.report({ type: 'warning', message: warning });
  return bytes;
}
