import { chown, mkdir, stat } from 'node:fs/promises';
import { dirname, isAbsolute, resolve } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { listHostPaths } from '#protocols/lightning/socket.ts';
import { loadLightningdConfig } from '../replication/use-cases/local-node.ts';

/** lightningd creates these files, but exits if their folders are missing. */
const OUTPUT_OPTIONS = ['rpc-file', 'log-file', 'pid-file'];

/** Creates the folders of those files. Only warns of one that it cannot create: it may be that of a container. */
export async function createOutputFolders(ctx: BaseContext, args: readonly string[]): Promise<void> {
  const { folder, options } = await loadLightningdConfig(ctx, args);

  for (const { name, value } of options) {
    if (!OUTPUT_OPTIONS.includes(name)) continue;

    const files = isAbsolute(value) ? listHostPaths(folder, value) : [resolve(folder, value)];
    for (const file of new Set(files)) {
      try {
        await createFolder(dirname(file), folder);
      } catch (error) {
        const message = `lightningd needs the folder of its ${name}, so create that before the start: ${getErrorMessage(error)}`;
        ctx.report({ type: 'warning', message });
      }
    }
  }
}

/** Under `sudo`, a new folder gets the owner of the node's folder, who must write into it. */
async function createFolder(path: string, nodeFolder: string): Promise<void> {
  const firstCreated = await mkdir(path, { recursive: true, mode: 0o755 });
  if (firstCreated === undefined || process.getuid?.() !== 0) return;

  const { uid, gid } = await stat(nodeFolder);
  await chown(path, uid, gid);
}
