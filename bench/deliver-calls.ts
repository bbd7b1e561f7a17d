import { setTimeout as sleep } from 'node:timers/promises';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { createMemberS3Client, createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { type Member, MemberId } from '#core/members/members.ts';
import { getMemberPrefix, NetworkName, toInstant } from '#core/names.ts';
import { startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { OWNER } from '#test/fakes/aws/s3-memory.ts';
import { deliverOrThrow } from '#test/support/members/deliver-or-throw.ts';
import { sharedToySigner, ToyHistory } from '#test/support/members/toy-deliveries.ts';
import { readMembers, updateMember } from '#vault/members/members.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const NETWORK = NetworkName.parse('acme');
const FILES = chooseSize(100, 1);
/** Doubles the files, then the members. The number of calls should double each time. */
const CASES = [1, 100].flatMap((filesAManifest) =>
  [
    { files: FILES, members: 1 },
    { files: 2 * FILES, members: 1 },
    { files: FILES, members: 2 },
  ].map((each) => ({ filesAManifest, ...each })),
);
const MAX_CALLS_PER_FILE = 3;

/** The same concurrency as in `lambdas/deliver-member/run.ts`. */
const CONCURRENCY = 32;
/** Number of files, 60 MB each, that a new member receives in the target scenario. */
const BACKFILL = 10_000;
/** Assumed S3 latencies in seconds: a server-side copy of 60 MB, and any other call. */
const COPY = 0.5;
const CALL = 0.05;
/** S3's documented request rates, per prefix and second. */
const RATES = { writes: 3_500, reads: 5_500 } as const;
const WRITES = /^(Put|Create|Upload|Complete|List)/;

/**
 * Counts the S3 calls of bucket-to-bucket deliveries, one delivery per member as on AWS, at a mock S3 server. Counts
 * calls to the member's bucket and to the vault, including receipts and the registry.
 */
export async function run(): Promise<BenchResult> {
  let maxCalls = 0;
  for (const each of CASES) {
    const { calls, objects } = await countDeliveryCalls(each);
    const callsPerFile = sumCalls(calls) / (each.files * each.members);
    const callsPerObject = (sumCalls(calls) / objects).toFixed(2);
    const text = [...calls].map(([operation, count]) => `${operation} ${count}`).join(', ');
    const shape = `${each.filesAManifest} files a manifest, ${each.files} files, ${each.members} members`;
    console.log(
      `${shape.padEnd(46)} ${callsPerFile.toFixed(2)} a file and member, ${callsPerObject} an object: ${text}`,
    );
    if (each.filesAManifest === 100) maxCalls = Math.max(maxCalls, callsPerFile);
  }
  for (const filesAManifest of [1, 100]) {
    const minutes = await estimateBackfillMinutes({
      filesAManifest,
      files: (filesAManifest === 1 ? 2 : 10) * FILES,
      members: 1,
    });
    const shape = `a new member's ${BACKFILL} files, ${filesAManifest} a manifest`;
    console.log(`${shape}: ${minutes.toFixed(1)} minutes, if a copy takes ${COPY} s and any other call ${CALL} s`);
  }
  return {
    name: 'deliver-calls',
    unit: 'calls a file and member',
    ours: maxCalls,
    ratio: maxCalls / MAX_CALLS_PER_FILE,
    peer: { name: 'the goal', value: MAX_CALLS_PER_FILE },
    limit: { name: 'one copy', value: 1 },
  };
}

const sumCalls = (calls: ReadonlyMap<string, number>): number =>
  [...calls.values()].reduce((all, count) => all + count, 0);

/** Extrapolates a backfill's duration from the assumed latencies or S3's rate limits, whichever is slower. */
async function estimateBackfillMinutes(shape: (typeof CASES)[number]): Promise<number> {
  const { calls, seconds } = await countDeliveryCalls(shape, true);
  const writes = [...calls].reduce((all, [operation, count]) => all + (WRITES.test(operation) ? count : 0), 0);
  const slowest = Math.max(seconds, writes / RATES.writes, (sumCalls(calls) - writes) / RATES.reads);
  return (slowest * BACKFILL) / (shape.files * 60);
}

interface CallCounts {
  /** By operation. */
  readonly calls: Map<string, number>;
  /** Objects written to members: files, their records, and the extra objects of each manifest. */
  readonly objects: number;
  readonly seconds: number;
}

async function countDeliveryCalls(
  { filesAManifest, files, members }: (typeof CASES)[number],
  waits = false,
): Promise<CallCounts> {
  const fake = await startFaultyS3();
  const clientOptions = {
    region: 'eu-central-1',
    endpoint: fake.endpoint,
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
  };
  const client = createMemberS3Client(clientOptions);
  const ours = createS3Client(clientOptions);
  try {
    const source = { client: ours, bucket: 'vault', prefix: 'acme/', account: OWNER };
    const vault = createS3Vault(source);
    const history = new ToyHistory(vault);
    for (let at = 0; at < files; at += filesAManifest) {
      const count = Math.min(filesAManifest, files - at);
      await history.seal(...Array.from({ length: count }, (_, n) => Buffer.from(`file ${at + n}`)));
    }
    const clock = { now: () => new Date() };
    const createDestination = ({ member }: Member) => {
      const prefix = getMemberPrefix(NETWORK, member);
      const to = {
        client,
        bucket: member,
        account: OWNER,
        region: clientOptions.region,
        prefix,
        source: { ...source, client },
      };
      return createS3Destination(to, clock);
    };
    const registry = {
      vault,
      clock,
      network: NETWORK,
      by: 'a benchmark',
      openDestination: createDestination,
      signer: sharedToySigner,
    };
    const destination = { kind: 'bucket', region: clientOptions.region, account: OWNER } as const;
    for (let n = 0; n < members; n++) {
      const member = MemberId.parse(`bank-${n}`);
      const report = { at: toInstant(clock.now()), faults: [] };
      await updateMember(registry, member, { what: 'register', destination: { ...destination, bucket: member } });
      await updateMember(registry, member, { what: 'check', report });
      await updateMember(registry, member, { what: 'set', environmentBackupTarget: true });
    }
    const all = (await readMembers(vault)).members.map(({ value }) => value);
    fake.log.length = 0;
    if (waits) fake.onRequest = ({ operation }) => sleep((operation === 'UploadPartCopy' ? COPY : CALL) * 1000);
    let objects = 0;
    const began = performance.now();
    for (const member of all) {
      const [end] = await deliverOrThrow({ ...registry, signal: AbortSignal.any([]) }, [member], {
        concurrency: CONCURRENCY,
      });
      if (end?.outcome !== 'whole') throw new Error(`not complete: ${JSON.stringify(end)}`);
      objects += end.objects;
    }
    const seconds = (performance.now() - began) / 1000;
    const calls = new Map(
      [...Map.groupBy(fake.log, ({ operation }) => operation)].map(([name, of]) => [name, of.length]),
    );
    return { calls, objects, seconds };
  } finally {
    for (const each of [client, ours]) each.destroy();
    await fake.stop();
  }
}
