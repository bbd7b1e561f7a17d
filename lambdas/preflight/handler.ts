import { KMSClient } from '@aws-sdk/client-kms';
import { createAwsManagedKeyCheck } from '../../src/aws/kms/key-states.ts';
import { createWorkflowRdsClient } from '../../src/aws/snapshots/client.ts';
import { fetchSnapshotQuotas } from '../../src/aws/snapshots/quotas.ts';
import { requireUsableSource } from '../../src/aws/snapshots/source.ts';
import { serve } from '../serve.ts';
import { preflight, SnapshotsByNode } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(preflight, run, ({ SNAPSHOTS, COPIED_ELSEWHERE }) => {
  const sources = new Map(Object.entries(SnapshotsByNode.parse(JSON.parse(SNAPSHOTS))));
  const rds = createWorkflowRdsClient();
  const reach = { rds, ...(COPIED_ELSEWHERE === 'yes' && { isDefaultKey: createAwsManagedKeyCheck(new KMSClient()) }) };
  return {
    getSources: (node) => sources.get(node) ?? [],
    inspectSource: (kind, id) => requireUsableSource(kind, id, reach),
    fetchQuotas: () => fetchSnapshotQuotas(rds),
  };
});
