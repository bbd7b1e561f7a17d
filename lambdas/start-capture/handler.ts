import { ECSClient } from '@aws-sdk/client-ecs';
import { KMSClient } from '@aws-sdk/client-kms';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { openProbe } from '#aws/deployment/probe.ts';
import { createDeployedEncryption } from '#aws/kms/kms-age.ts';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createWorkflowRdsClient } from '#aws/snapshots/client.ts';
import { fetchRdsSourceFacts } from '#aws/snapshots/describe.ts';
import { CaptureSources, DumpPlacements } from '#core/aws/capture-sources.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { toRdsRef } from '#core/snapshots/snapshots.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { createCaptureTrackers } from '../shared/capture-trackers.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { startCapture } from './contract.ts';
import { inspectDatabase } from './inspect.ts';
import { run, type StartCapturePorts } from './run.ts';
import { createCaptureSourceByKind } from './sources.ts';
import { createNodeTokenCaches } from './tokens.ts';

/** Enough for a cold start and the 10 s after which the probe reports an unreachable database. */
const PROBE_TIMEOUT_SECONDS = 20;

export const handler = serve(startCapture, run, (env, journal, settings): StartCapturePorts => {
  const ports = createVaultPorts(env);
  const sources = CaptureSources.parse(JSON.parse(env.CAPTURES));
  const placements = DumpPlacements.parse(JSON.parse(env.DUMP_PLACES));
  const kms = createAwsClient(KMSClient);
  const ecs = createAwsClient(ECSClient);
  const secrets = createAwsClient(SecretsManagerClient);
  const { tags, recipients, probed, sharedServers, tokenSecrets } = settings;
  const findProbe = ({ network, node }: CaptureOrder) =>
    probed.some((each) => each.node === node)
      ? openProbe({ network, node, timeoutSeconds: PROBE_TIMEOUT_SECONDS })
      : undefined;
  const deps = {
    ...ports,
    findProbe,
    journal,
    rds: createWorkflowRdsClient(),
    ownerTags: tags,
    ecs,
    encryption: createDeployedEncryption(kms, env.ENVELOPE_KEY, recipients),
    secrets,
    getTokenCache: createNodeTokenCaches(secrets, tokenSecrets),
  };
  return {
    ...ports,
    sharedServers,
    lookupProtocol: getProtocol,
    inspect: async (order) => {
      const { node, component, protocol } = order;
      const source = sources[node]?.[component];
      if (source === undefined || !('rds' in source)) return undefined;
      const { kind, id } = toRdsRef(source.rds);
      const reader = findProbe(order)?.openDatabase(component, id);
      if (reader === undefined) return undefined;
      const own = probed.find((each) => each.node === node);
      const about = { identity: own?.identity ?? undefined, isAutomatic: own?.isAutomatic };
      const readResourceId = async () => (await fetchRdsSourceFacts(deps.rds, kind, id))?.resourceId;
      return inspectDatabase(order, { ...ports, ...about, reader, readResourceId, protocol: getProtocol(protocol) });
    },
    captures: createCaptureDispatcher({
      trackers: createCaptureTrackers(deps),
      findSource: (node, component) =>
        createCaptureSourceByKind(sources[node]?.[component], { ...deps, place: placements[node] }),
    }),
  };
});
