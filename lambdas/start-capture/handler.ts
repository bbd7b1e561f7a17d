import { ECSClient } from '@aws-sdk/client-ecs';
import { KMSClient } from '@aws-sdk/client-kms';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createDeployedEncryption } from '../../src/aws/kms-age.ts';
import { createAwsManagedKeyCheck } from '../../src/aws/kms-default-key.ts';
import { createCaptureDispatcher } from '../../src/aws/sets/deployed-captures.ts';
import { createRdsClient } from '../../src/aws/snapshots/client.ts';
import { CaptureSources, DumpPlacements } from '../../src/core/snapshots/capture-sources.ts';
import { getProtocolOrdering } from '../../src/protocols/orderings.ts';
import { createCaptureTrackers } from '../capture-trackers.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { readBundledSettings } from './bundled-settings.ts';
import { startCapture } from './contract.ts';
import { run } from './run.ts';
import { createCaptureSourceByKind } from './sources.ts';

export const handler = serve(startCapture, run, (env) => {
  const ports = createVaultPorts(env);
  const sources = CaptureSources.parse(JSON.parse(env.CAPTURES));
  const placements = DumpPlacements.parse(JSON.parse(env.DUMP_PLACES));
  const kms = new KMSClient();
  const ecs = new ECSClient();
  const { tags, recipients } = readBundledSettings(import.meta.dirname);
  const deps = {
    ...ports,
    rds: createRdsClient(),
    ownerTags: tags,
    ecs,
    encryption: createDeployedEncryption(kms, env.ENVELOPE_KEY, recipients),
    secrets: new SecretsManagerClient(),
    // Only snapshots that are copied to another account need a key other than RDS's own.
    ...(env.COPIED_ELSEWHERE === 'yes' && { isDefaultKey: createAwsManagedKeyCheck(kms) }),
  };
  return {
    ...ports,
    lookupProtocol: getProtocolOrdering,
    captures: createCaptureDispatcher({
      trackers: createCaptureTrackers(deps),
      findSource: (node, component) =>
        createCaptureSourceByKind(sources[node]?.[component], { ...deps, place: placements[node] }),
    }),
  };
});
