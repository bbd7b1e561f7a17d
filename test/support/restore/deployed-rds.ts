import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ECSClient } from '@aws-sdk/client-ecs';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { parseConfig } from '#config/parse.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { getBackupMachineName } from '#core/aws/deployed-names.ts';
import { buildExecutionArn } from '#core/aws/executions.ts';
import type { ProbeResult } from '#core/sets/probed.ts';
import { createCaptureTrackers } from '#lambdas/shared/capture-trackers.ts';
import { createCaptureSourceByKind } from '#lambdas/start-capture/sources.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { databaseCalls } from '../../fakes/snapshots/databases.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { type Handlers, holdStatus } from '../../fakes/snapshots/state.ts';
import { runCli } from '../cli/cli.ts';
import { useRealTime } from '../clock.ts';
import { serve } from '../loopback.ts';
import { overrideFunction } from '../override.ts';
import { buildToyRun, createToySteps, generateKeys } from '../sets/toy-sets.ts';

// The AWS SDK repeats a refused call if the date of the response is far from the system's clock.
useRealTime();

const HEAD = `network: acme
aws: { account: '111111111111', region: eu-central-1 }
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
`;

/** New instances and clusters are available at the first poll. */
const INSTANTLY_AVAILABLE: Handlers = Object.fromEntries(
  ['DescribeDBInstances', 'DescribeDBClusters'].map((action): [string, Handlers[string]] => [
    action,
    (params, fixture) => {
      for (const each of [...fixture.instances.values(), ...fixture.clusters.values()])
        each.course = holdStatus('available');
      return databaseCalls[action]?.(params, fixture) ?? {};
    },
  ]),
);

/**
 * A network on a fake RDS. Backups use the config as last deployed, and the command line uses the current one. `nodes`
 * is the config's list of nodes.
 */
export async function deployToFakeRds(nodes: string) {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-deployed-'));
  let ahead = 0;
  const now = (): Date => new Date(Date.now() + ahead);
  const rds = createFakeRds({ now, calls: INSTANTLY_AVAILABLE });
  rds.state.course = () => holdStatus('available', 100);
  const server = await rds.serve();
  const otherServices = await serve((_, response) => response.writeHead(403).end());
  const keys = generateKeys();
  const vault = createFolderVault(join(folder, 'vault'));
  await writeFile(join(folder, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  const environment = { ...process.env };
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: otherServices.origin,
    AWS_ENDPOINT_URL_RDS: server.origin,
    AWS_REGION: 'eu-central-1',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
  });
  let written = HEAD + nodes;
  let deployed = parseConfig('ledgerhold.yaml', written);
  await writeFile(join(folder, 'ledgerhold.yaml'), written);
  const deps = {
    rds: rds.client(),
    vault,
    clock: { now },
    ecs: new ECSClient(),
    secrets: new SecretsManagerClient(),
    encryption: { encoding: undefined, filter: () => (source: AsyncIterable<Uint8Array>) => source },
    place: undefined,
  };
  // A restore polls RDS every 4 seconds at first, and then every 15.
  const realTimeout = setTimeout;
  const skipPollDelay = (work: () => void, milliseconds = 0, ...args: []) =>
    realTimeout(work, [4000, 15_000].includes(milliseconds) ? 0 : milliseconds, ...args);
  const restoreTimeout = overrideFunction(globalThis, 'setTimeout', skipPollDelay);
  let runs = 0;
  return {
    folder,
    rds,
    vault,
    keys,
    now,
    /** Moves the clocks of the runs, of RDS and of the command line. */
    shiftClock: (milliseconds: number): void => {
      ahead += milliseconds;
    },
    editConfig: async (from: string, to: string): Promise<void> => {
      written = written.replaceAll(from, to);
      await writeFile(join(folder, 'ledgerhold.yaml'), written);
    },
    deploy: (): void => {
      deployed = parseConfig('ledgerhold.yaml', written);
    },
    /** One run of the deployed workflow. Resolves to the result of its seal. */
    backUp: async (node: string, probed?: ProbeResult) => {
      const request = getBackupNodes(deployed).find(({ run }) => run.node === node)?.run;
      if (request === undefined) throw new Error(`${node} is not deployed`);
      const { network, protocol, components } = request;
      runs += 1;
      const run = buildToyRun(`run-${runs}`, { network, node: request.node, protocol, components });
      const steps = createToySteps({ vault, keys, protocol: getProtocol(protocol), now }, run);
      steps.ports.captures = createCaptureDispatcher({
        trackers: createCaptureTrackers(deps),
        findSource: (name, component) =>
          createCaptureSourceByKind(getCaptureSources(deployed)[name]?.[component], deps),
      });
      Object.assign(steps.ports, { inspect: async () => probed });
      await steps.claim(buildExecutionArn(rds.state, getBackupMachineName(network), run.slot));
      await steps.capture();
      return steps.seal();
    },
    cli: (...args: readonly string[]) => runCli(args, { cwd: folder, now }),
    /** The parameters of all calls of one kind. */
    listCalls: (action: string) => rds.log.filter((call) => call.action === action).map(({ params }) => params),
    [Symbol.asyncDispose]: async (): Promise<void> => {
      restoreTimeout();
      process.env = environment;
      await server[Symbol.asyncDispose]();
      await otherServices[Symbol.asyncDispose]();
      await rm(folder, { recursive: true });
    },
  };
}

export type DeployedNetwork = Awaited<ReturnType<typeof deployToFakeRds>>;
