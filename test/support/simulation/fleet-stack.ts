import { setMaxListeners } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createDrillJanitor } from '#aws/drills/janitor.ts';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createRdsSource, createRdsTracker } from '#aws/snapshots/captures.ts';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { fetchHighestSnapshotQuotaPercent, fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { requireSourceUsableInTurn, requireUsableSource } from '#aws/snapshots/source.ts';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { listSharedServers } from '#config/aws/shared-servers.ts';
import { getDeclaredQuotas, getSnapshotRetention } from '#config/aws/snapshots.ts';
import { toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import { type Config } from '#config/schema.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { listRdsSources } from '#core/aws/capture-sources.ts';
import { type Clock, type Gauges, type Journal } from '#core/ports.ts';
import { toRdsRef } from '#core/snapshots/snapshots.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { createBackupSteps } from '#features/backup/runtime/backup.ts';
import { type LocalStep } from '#features/backup/runtime/local-step.ts';
import { defineLocalStep } from '#features/backup/runtime/runtime.ts';
import { drillBegin } from '#lambdas/drill-begin/contract.ts';
import { run as runDrillBegin } from '#lambdas/drill-begin/run.ts';
import { drillCheck } from '#lambdas/drill-check/contract.ts';
import { run as runDrillCheck } from '#lambdas/drill-check/run.ts';
import { drillClean } from '#lambdas/drill-clean/contract.ts';
import { run as runDrillClean } from '#lambdas/drill-clean/run.ts';
import { drillOpen } from '#lambdas/drill-open/contract.ts';
import { run as runDrillOpen } from '#lambdas/drill-open/run.ts';
import { drillRestore } from '#lambdas/drill-restore/contract.ts';
import { run as runDrillRestore } from '#lambdas/drill-restore/run.ts';
import { listNodes } from '#lambdas/list-nodes/contract.ts';
import { run as runListNodes } from '#lambdas/list-nodes/run.ts';
import { preflight } from '#lambdas/preflight/contract.ts';
import { run as runPreflight } from '#lambdas/preflight/run.ts';
import { run as runReadBack } from '#lambdas/read-back/run.ts';
import { retainNode } from '#lambdas/retain-node/contract.ts';
import { run as runRetainNode } from '#lambdas/retain-node/run.ts';
import { ScheduledNode } from '#lambdas/start-missing-backups/contract.ts';
import { run as runStartMissingBackups } from '#lambdas/start-missing-backups/run.ts';
import { run as runWatchdog } from '#lambdas/watchdog/run.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { FleetRds } from './fleet-rds.ts';
import { followWorkflow } from './fleet-workflow.ts';
import { openStoreAsVault, Store } from './store.ts';

interface StackPorts {
  readonly clock: Clock;
  readonly rds: FleetRds;
  readonly journal: Journal;
  /** Called with the output of each step of a workflow. */
  readonly onStep: (step: string, output: unknown) => void;
}

/** Paths start at `dist`, which the bundle takes for its folder. */
const readJson = (path: string) => JSON.parse(readFileSync(join(import.meta.dirname, path), 'utf8'));

/** The workflows and functions that a config deploys, with the real steps and RDS adapters. */
export async function deployFleet(config: Config, { clock, rds, journal, onStep }: StackPorts) {
  const { network, timeZone } = config;
  const vault = openStoreAsVault(new Store('s3://fleet'), {
    now: clock.now,
    change: async (work) => work(),
    onPut: () => {},
  });
  const signer = await createKeyFileSigner('signing.pem');
  const { publicKeyPem } = signer;
  const ports = {
    network,
    vault,
    clock,
    signer,
    publicKeyPem,
    journal,
    isHolderGone: () => false,
    lookupProtocol: getProtocol,
  };
  const deployedAt = clock.now();
  const sources = getCaptureSources(config);
  const nodes = getBackupNodes(config);
  const scheduled = nodes.map(({ run, everySeconds }) =>
    ScheduledNode.parse({
      run: { ...run, schedule: toRecordedSchedule({ enabled: true, everySeconds, timeZone }) },
      captures: sources[run.node],
    }),
  );

  const { signal } = new AbortController();
  setMaxListeners(0, signal);
  let executions = 0;
  const createWorkflow = (name: string, steps: Record<string, LocalStep>) => {
    const definition = readJson(`workflows/${name}.asl.json`);
    const call = async (step: string, input: unknown) => {
      const { contract, run } = steps[step] as LocalStep;
      try {
        const output = contract.output.parse(await run(contract.input.parse(input) as never, signal));
        onStep(step, output);
        return output;
      } catch (error) {
        // An alarm counts each error of this function, even if the workflow goes on.
        if (step === 'retainNode') journal.failure(name, {}, error);
        throw error;
      }
    };
    return (input: object) =>
      followWorkflow(definition, input, { id: `${name}-${executions++}`, call }).catch((error: unknown) =>
        journal.failure(name, {}, error),
      );
  };

  const deps = { ...ports, rds: rds.workflowClient };
  const captures = createCaptureDispatcher({
    trackers: { rds: createRdsTracker(deps) },
    findSource: (node, component) => {
      const source = sources[node]?.[component];
      return source && 'rds' in source ? createRdsSource(toRdsRef(source.rds), deps) : undefined;
    },
  });
  const backupPorts = {
    ...ports,
    captures: { ...captures, stop: async () => {} },
    sharedServers: listSharedServers(config, Object.keys(sources)),
  };
  const backUp = createWorkflow('backup', {
    ...createBackupSteps(backupPorts),
    preflight: defineLocalStep(preflight, (input) =>
      runPreflight(input, {
        getSources: (node) => listRdsSources(sources[node] ?? {}),
        inspectSource: (kind, id) => requireUsableSource(kind, id, deps),
        fetchQuotas: () => fetchSnapshotQuotas(deps.rds),
      }),
    ),
  });

  const policy = { keep: getSnapshotRetention(config) ?? {}, timeZone };
  const retentionPorts = {
    ...ports,
    policy: { ...policy, scheduled: nodes.map(({ run }) => run.node) },
    janitor: vault,
    snapshots: createSnapshotJanitor(rds.client, network, vault),
  };
  const retain = createWorkflow('retention', {
    listNodes: defineLocalStep(listNodes, (input) => runListNodes(input, ports)),
    retainNode: defineLocalStep(retainNode, (input) => runRetainNode(input, retentionPorts)),
  });

  const facts = readJson('../test/fixtures/canton/set-a.json');
  const testPorts = {
    ...ports,
    copies: createSnapshotRestorer(deps.rds),
    janitor: createDrillJanitor(deps.rds, network, clock),
    reader: { read: async () => ({ participant: facts.participant, wallet: {} }), warm: async () => true },
    place: { subnetGroup: 'isolated', securityGroup: 'sg-isolated' },
    executions: { listRunning: async () => [], describe: async () => undefined },
    everyDays: config.aws?.drills?.every ?? 0,
    decrypts: false,
  };
  const testRestore = createWorkflow('drill', {
    drillBegin: defineLocalStep(drillBegin, (input) => runDrillBegin(input, testPorts)),
    drillClean: defineLocalStep(drillClean, (input) => runDrillClean(input, testPorts)),
    drillOpen: defineLocalStep(drillOpen, (input) => runDrillOpen(input, testPorts)),
    drillRestore: defineLocalStep(drillRestore, (input) => runDrillRestore(input, testPorts)),
    drillCheck: defineLocalStep(drillCheck, (input) => runDrillCheck(input, testPorts)),
  });

  const watched = {
    network,
    snapshots: true,
    snapshotQuotas: getDeclaredQuotas(config),
    ofNetwork: true,
    keys: [],
    nodes: [...toEnabledWatchedNodes(nodes, sources, timeZone)],
  };
  const watch = (gauges: Gauges) =>
    runWatchdog(watched, {
      ...ports,
      gauges,
      keys: [],
      vaultKeys: [],
      readDeploymentTime: async () => deployedAt,
      findKeyProblem: async () => undefined,
      inspectKey: async () => ({}),
      listRetainedSets: async () => ({ all: [], byKey: new Map() }),
      secretState: async () => ({}),
      fetchSnapshotInventory: (name, servers) => readSnapshotInventory(rds.client, name, servers),
      fetchSnapshotQuotas: () => fetchSnapshotQuotas(rds.client),
    });

  const startMissing = () =>
    runStartMissingBackups(
      { nodes: scheduled, isRetained: false },
      {
        ...ports,
        machine: {
          start: async (name, input) => {
            void backUp(Object(input));
            return name;
          },
        },
        readKeys: async () => [await publicKeyPem()],
        fetchDeployedAt: async () => deployedAt,
        inspectSource: (kind, id) => requireSourceUsableInTurn(kind, id, { rds: rds.client }),
        fetchQuotaPercent: () => fetchHighestSnapshotQuotaPercent(rds.client),
        answers: async () => true,
      },
    );

  const readBack = () => runReadBack({}, { ...ports, second: undefined, bytesPerDay: 100e9, retention: policy });

  return { vault, scheduled, backUp, retain, testRestore, watch, startMissing, readBack };
}
