import type { ApplyResult } from '../../../features/restore/apply/targets/results.ts';
import { describeVolumeDatabase } from '../../../features/restore/apply/volumes.ts';
import { renderDatabasesPreview, renderPreviewTitle, renderRestoredDatabases, undoneText } from './apply.ts';
import { renderChainPreview, renderRestoredChain } from './apply-chain.ts';
import { renderNodePreview, renderRestoredNode } from './apply-node.ts';
import { renderRdsPreview, renderRestoredRds, renderUndoneRds } from './apply-rds.ts';

export function renderApplyResult(result: ApplyResult): string[] {
  switch (result.kind) {
    case 'databases-previewed':
      return renderDatabasesPreview(result);
    case 'databases-restored':
      return renderRestoredDatabases(result);
    case 'databases-undone':
      return undoneText(result.plan, result.databases, result.forks);
    case 'rds-previewed':
      return renderRdsPreview(result);
    case 'rds-restored':
      return renderRestoredRds(result);
    case 'rds-undone':
      return renderUndoneRds(result);
    case 'volumes-previewed':
      return [renderPreviewTitle(result.plan), ...result.volumes.map((each) => `  ${describeVolumeDatabase(each)}`)];
    case 'volumes-restored': {
      const databases = result.databases.map((each) => ({ ...each, lost: [], leftOut: [] }));
      return renderRestoredDatabases({ ...result, databases });
    }
    case 'node-previewed':
      return renderNodePreview(result);
    case 'node-restored':
      return renderRestoredNode(result);
    case 'chain-previewed':
      return renderChainPreview(result);
    case 'chain-restored':
      return renderRestoredChain(result);
  }
}
