import type { BaseContext } from '../../shared/context.ts';
import { tryReadVersionAndNodeId } from '../database-vars.ts';
import { withLockedDatabase } from '../restore/locked-database.ts';
import { loadLocalNodeAndSettings, type NodeRequest } from './local-node.ts';

export interface UploadedSnapshot {
  readonly node: string;
  /** The database file. */
  readonly file: string;
  readonly version: number;
}

/** Sends the complete database of the stopped node to its replica. Rejects with `NodeRuns` if lightningd is running. */
export async function uploadStoppedNodeDatabase(ctx: BaseContext, { args }: NodeRequest): Promise<UploadedSnapshot> {
  const { folder, settings, database: file, connect } = await loadLocalNodeAndSettings(ctx, args);
  const version = await withLockedDatabase(folder, file, async () => {
    const replica = await connect(settings.lease);
    try {
      // Report first, so that the replica knows of this version even if the upload fails.
      await replica.report(tryReadVersionAndNodeId(file) ?? {});
      return await replica.upload(file);
    } finally {
      await replica.close();
    }
  });
  return { node: settings.node, file, version };
}
