import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startFaultyS3 } from '../fakes/aws/faulty-s3.ts';
import type { S3Memory } from '../fakes/aws/s3-memory.ts';
import { type FakeService, startFakeEcs } from '../fakes/ecs.ts';
import { holdStatus, type Instance, type Snapshot } from '../fakes/snapshots/state.ts';
import { loadTestContext } from '../support/context.ts';
import { LAST_RELEASE, unpackRelease } from '../support/released.ts';
import { startWorkflowStack, type WorkflowStack } from '../support/restore/recovery-workflow.ts';

/** The fakes of AWS between two invocations. */
interface AwsState {
  readonly at: string;
  readonly execution: string;
  readonly input: object;
  readonly instances: Record<string, Omit<Instance, 'course'>>;
  readonly snapshots: Record<string, Omit<Snapshot, 'course'>>;
  readonly services: Record<string, FakeService>;
}

/** A run's record, as the vault stores it. */
interface StoredRun {
  readonly holder: string;
  readonly startedAt: string;
  readonly steps: readonly { readonly id: string; readonly how: string; readonly at: string }[];
  readonly notes: Readonly<Record<string, string>>;
}

/** How the release itself ended the recovery. */
interface RecordedEnd {
  readonly report: { readonly outcome: string; readonly unchecked: readonly { readonly id: string }[] };
  readonly record: StoredRun;
}

/** Longer than the five minutes by which the log in RDS is behind, so that no invocation waits for it. */
const UPGRADE_SECONDS = 400;

/** All changes of the recorded recovery, in their order. */
const CHANGES = [
  'scale to 0',
  'RestoreDBInstanceToPointInTime',
  'ModifyDBInstance',
  'rename ledger',
  'rename to ledger',
  'scale to 2',
  'CreateDBSnapshot',
];

/** `next`: the first change that the release had not made. `repeated`: the steps that run again for the final plan. */
const POINTS: { point: string; next: string; repeated: string[] }[] = [
  { point: 'waiting-for-log', next: 'RestoreDBInstanceToPointInTime', repeated: ['verify', 'pause-backups'] },
  { point: 'restoring', next: 'ModifyDBInstance', repeated: [] },
  { point: 'renaming', next: 'rename to ledger', repeated: [] },
  { point: 'started', next: 'CreateDBSnapshot', repeated: [] },
];

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
  unpackRelease(LAST_RELEASE.name, folder, 'workflow');
});
afterAll(() => rmSync(folder, { recursive: true }));

const readJson = <T>(...path: string[]): T => JSON.parse(readFileSync(join(folder, ...path), 'utf8'));

function fillBucket({ objects }: S3Memory, vault: string, modified: Date): void {
  for (const entry of readdirSync(vault, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) objects.set(relative(vault, path), { body: readFileSync(path), metadata: {}, modified });
  }
}

function replaceResources(resources: Map<string, object>, recorded: Record<string, object>): void {
  resources.clear();
  for (const [id, resource] of Object.entries(recorded))
    resources.set(id, { ...resource, course: holdStatus('available', 100) });
}

/** Gives the stack the config of the recording. The stack has its own signing key, so the release's is an earlier one. */
async function configureStack(stack: WorkflowStack): Promise<void> {
  cpSync(join(folder, 'public-key.pem'), join(stack.folder, 'public-key.pem'));
  await stack.editConfig('key.pem }', 'key.pem, earlier: [./public-key.pem] }');
  await stack.editConfig('folder: ./vault', 's3: { bucket: acme-vault, region: eu-central-1 }');
  await stack.editConfig('canton,', 'canton, deployment: { ecs: { cluster: ledger, services: [participant] } },');

  // The stack's backup workflow must write to the bucket too.
  const ctx = await loadTestContext({ cwd: stack.folder, clock: stack });
  Object.assign(stack.vault, await ctx.openVault());
}

/** Puts the fakes into the state of a recorded point. `changes` collects the later changes in RDS and ECS. */
async function loadPoint(cleanup: AsyncDisposableStack, point: string) {
  const aws = readJson<AwsState>(point, 'aws.json');
  const at = new Date(aws.at);
  const changes: string[] = [];

  const stack = cleanup.use(await startWorkflowStack());
  const s3 = cleanup.adopt(await startFaultyS3(), (each) => each.stop());
  const onChange = (_: string, desired: number) => changes.push(`scale to ${desired}`);
  const ecs = cleanup.use(await startFakeEcs({ services: aws.services, onChange }));
  Object.assign(process.env, ecs.env, { AWS_ENDPOINT_URL_S3: s3.endpoint });

  fillBucket(s3.memory, join(folder, point, 'vault'), at);
  replaceResources(stack.rds.state.instances, aws.instances);
  replaceResources(stack.rds.state.snapshots, aws.snapshots);
  await configureStack(stack);
  stack.pass(Math.round((at.getTime() - stack.now().getTime()) / 1000));

  stack.rds.onCall(({ action, params }) => {
    const newName = params['NewDBInstanceIdentifier'];
    if (newName === 'ledger') changes.push('rename to ledger');
    else if (newName !== undefined) changes.push(`rename ${params['DBInstanceIdentifier'] as string}`);
    else if (!action.startsWith('Describe')) changes.push(action);
    return undefined;
  });

  return { stack, bucket: s3.memory, aws, changes };
}

function readLastRun({ objects }: S3Memory): StoredRun {
  const keys = [...objects.keys()].filter((key) => /^restores\/bank\/\d+\.json$/.test(key)).toSorted();
  const runs: StoredRun[] = keys.flatMap((key) => JSON.parse(String(objects.get(key)?.body)).run ?? []);
  const last = runs.at(-1);
  if (last === undefined) throw new Error('the vault has no record of a run');
  return last;
}

const listIds = (checks: readonly { readonly id: string }[] = []): string[] => checks.map(({ id }) => id).toSorted();

const listOutcomes = ({ steps }: StoredRun): string[] => steps.map(({ id, how }) => `${id} ${how}`);

test.each(POINTS)(
  'an execution that the last release left at "$point" continues to the same end, and repeats no change',
  async ({ point, next, repeated }) => {
    await using cleanup = new AsyncDisposableStack();
    const { stack, bucket, aws, changes } = await loadPoint(cleanup, point);
    const before = readLastRun(bucket);
    const released = readJson<RecordedEnd>('end.json');

    stack.pass(UPGRADE_SECONDS);
    const report = await stack.execute(aws.input, aws.execution.split(':').at(-1));

    expect(report).toMatchObject({ status: 'RECOVERED', outcome: released.report.outcome });
    expect(listIds(report?.unchecked)).toEqual(listIds(released.report.unchecked));
    expect(changes).toEqual(CHANGES.slice(CHANGES.indexOf(next)));

    const after = readLastRun(bucket);
    const completed = before.steps.filter(({ id }) => !repeated.includes(id));
    expect(after).toMatchObject({ holder: aws.execution, startedAt: before.startedAt, state: 'finished' });
    expect(after.steps).toEqual(expect.arrayContaining(completed));
    expect(listOutcomes(after)).toEqual(listOutcomes(released.record));

    // A note whose key has changed is not read, and stays in the record beside the new one.
    expect(Object.keys(after.notes)).toEqual(Object.keys(released.record.notes));
  },
);
