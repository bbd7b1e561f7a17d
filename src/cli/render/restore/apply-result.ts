import type { ApplyResult } from '#features/restore/contracts/results.ts';
import { describeVolumePositionMatch } from '#features/restore/kinds/volume/target.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatChainRestoreDryRun, renderRestoredChain } from './apply-chain.ts';
import {
  formatDatabaseRestoreDryRun,
  formatSetValidNothingChangedLine,
  formatUndoDryRun,
  renderRestoredDatabases,
  renderUndoneDatabases,
} from './apply-databases.ts';
import { formatNodeRestoreDryRun, renderRestoredNode } from './apply-node.ts';
import { formatRdsRestoreDryRun, renderRestoredRds, renderUndoneRds } from './apply-rds.ts';

export function renderApplyResult(result: ApplyResult, render: RenderAdvice): string[] {
  switch (result.kind) {
    case 'databases-previewed':
      return formatDatabaseRestoreDryRun(result);
    case 'databases-restored':
      return renderRestoredDatabases(result, render);
    case 'databases-undone':
      return renderUndoneDatabases(result.plan, result.databases, result.forks);
    case 'rds-previewed':
      return formatRdsRestoreDryRun(result);
    case 'rds-restored':
      return renderRestoredRds(result, render);
    case 'rds-undone':
      return renderUndoneRds(result);
    case 'undo-previewed':
      return formatUndoDryRun(result);
    case 'volumes-previewed':
      return [
        formatSetValidNothingChangedLine(result.plan),
        ...result.volumes.map((each) => `  ${describeVolumePositionMatch(each)}`),
      ];
    case 'volumes-restored': {
      const databases = result.databases.map((each) => ({ ...each, lost: [], leftOut: [] }));
      return renderRestoredDatabases({ ...result, databases }, render);
    }
    case 'node-previewed':
      return formatNodeRestoreDryRun(result);
    case 'node-restored':
      return renderRestoredNode(result, render);
    case 'chain-previewed':
      return formatChainRestoreDryRun(result);
    case 'chain-restored':
      return renderRestoredChain(result, render);
  }
}
