import { createWorkflowRdsClient } from '#aws/snapshots/client.ts';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { requireUsableSource } from '#aws/snapshots/source.ts';
import { serve } from '../serve.ts';
import { preflight, SnapshotsByNode } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(preflight, run, ({ SNAPSHOTS }, journal) => {
  const sources = new Map(Object.entries(SnapshotsByNode.parse(JSON.parse(SNAPSHOTS))));
  const rds = createWorkflowRdsClient();
  return {
    getSources: (node) => sources.get(node) ?? [],
    inspectSource: (kind, id) => requireUsableSource(kind, id, { rds }),
    fetchQuotas: () => fetchSnapshotQuotas(rds),
    journal,
  };
});
