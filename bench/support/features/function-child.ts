import { type BucketAddress, createS3ClientAndVaultOptions } from '#aws/open.ts';
import { createS3Janitor, createS3Vault } from '#aws/s3/vault.ts';
import type { WatchedNode } from '#core/checks/watched-node.ts';
import { NodeName } from '#core/names.ts';
import type { Journal } from '#core/ports.ts';
import type { ReportPolicy } from '#core/reports/report.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { RunRequest } from '#core/sets/run.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { run as listMembers } from '#lambdas/list-members/run.ts';
import { run as readBack } from '#lambdas/read-back/run.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { run as watchdog } from '#lambdas/watchdog/run.ts';
import { run as writeReport } from '#lambdas/write-report/run.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { getProtocol } from '#protocols/registry.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { createCachedRetainedSetsReader } from '#vault/rotation/retained-sets.ts';
import { RESET_PATH } from '../bucket-server.ts';

// Runs the work of one Lambda function on a real S3 client. It signs with a key file, and has no RDS or secrets.

/** What a deployment would tell the functions. */
export interface FunctionJob {
  readonly name: string;
  readonly address: BucketAddress;
  readonly policy: ReportPolicy;
  readonly watched: readonly WatchedNode[];
  readonly keep: RetentionPolicy;
}

const job: FunctionJob = JSON.parse(process.argv[2] ?? '');
const { policy, watched, keep } = job;
const { network, timeZone } = policy;
const node = NodeName.parse(watched[0]?.node);

const bucket = createS3ClientAndVaultOptions(job.address);
const vault = createS3Vault(bucket);
const signer = await createKeyFileSigner('key.pem');
const clock = { now: () => new Date() };
const journal: Journal = {
  note: () => {},
  failure: (message, _, error) => {
    console.error(message, error);
    process.exitCode = 1;
  },
};
const ports = { vault, signer, clock, journal, network, gauges: { set: () => {} }, lookupProtocol: getProtocol };
const refuse = () => Promise.reject(new Error('the benchmark has no such service'));

const limited = withRequestLimit(vault);
const listRetainedSets = createCachedRetainedSetsReader(limited, clock);

const runWatchdog = () =>
  watchdog(
    { network, snapshots: false, ofNetwork: true, keys: [], nodes: [...watched] },
    {
      ...ports,
      vault: limited,
      publicKeyPem: signer.publicKeyPem,
      keys: [],
      vaultKeys: [],
      listRetainedSets,
      findKeyProblem: refuse,
      inspectKey: refuse,
      secretState: refuse,
      fetchSnapshotInventory: refuse,
      fetchSnapshotQuotas: refuse,
    },
  );

const FUNCTIONS = {
  'claim-slot'() {
    const components = watched[0]?.components.map((role) => ({ component: role, role }));
    const request = { slot: 'bench', reason: 'manual', pollSeconds: 30, maxSpreadSeconds: 3600 };
    const run = RunRequest.parse({ network, node, protocol: 'canton', components, ...request });
    return claimSlot({ run, holder: 'bench' }, { ...ports, isHolderGone: () => false });
  },
  watchdog: runWatchdog,
  /** The requests are those of the second run, and the CPU time is that of both. */
  async 'warm watchdog'() {
    await runWatchdog();
    await fetch(`${job.address.endpoint}${RESET_PATH}`);
    return runWatchdog();
  },
  'retain-node'() {
    const snapshots = { list: async () => [], remove: refuse };
    return retainNode(
      { node },
      { ...ports, janitor: createS3Janitor(bucket), snapshots, policy: { scheduled: [node], keep, timeZone } },
    );
  },
  'read-back': () => readBack({}, { ...ports, second: undefined, bytesPerDay: 1e9 }),
  'write-report': () =>
    writeReport({ last: 'month' }, { ...ports, second: undefined, policy, listSnapshots: async () => new Set() }),
  'list-members': () =>
    listMembers({}, { ...ports, serves: () => true, listBusyMembers: async () => new Set(), wait: async () => {} }),
};
export type FunctionName = keyof typeof FUNCTIONS;

await FUNCTIONS[job.name as FunctionName]();
