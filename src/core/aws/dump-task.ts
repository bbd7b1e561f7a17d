import * as z from 'zod';
import { defineError } from '../errors.ts';
import { Instant } from '../names.ts';
import { Captured, captureFields, defineCaptureFailure } from '../sets/receipts.ts';
import { ProbedDatabase } from './probe.ts';

/** The environment variable that passes the `DumpOrder` to the task, as JSON. */
export const ORDER_VARIABLE = 'LEDGERHOLD_ORDER';

/** Name of the container that gets the order, in its task definition. */
export const DUMP_CONTAINER = 'dump';

/** Time between heartbeats. A capture of 4 h makes 240 small documents. */
export const HEARTBEAT_SECONDS = 60;

/** After this time without a heartbeat, a task counts as dead. Fargate needs less time to start one. */
export const HEARTBEAT_TIMEOUT_SECONDS = 900;

const SecretByArn = z.strictObject({ secretsManager: z.string().startsWith('arn:') });

/** Trusts the authorities of RDS and the public ones, or only the PEM certificates in a secret. */
export const VerifyTls = z.union([z.literal(true), SecretByArn]);

/** How a task logs in to a server. */
const DumpLogin = z.strictObject({
  /** An address without a password. */
  url: z.string().min(1).optional(),
  /** Or the ARN of a secret with the address. */
  urlSecretArn: z.string().startsWith('arn:').optional(),
  password: z.union([SecretByArn, z.strictObject({ rdsIam: z.literal(true) })]).optional(),
});
export type DumpLogin = z.infer<typeof DumpLogin>;

/** A database that a task dumps. Has only the ARN of its secret, because this becomes an environment variable. */
export const DumpSource = z
  .strictObject({
    url: DumpLogin.shape.url,
    urlSecretArn: DumpLogin.shape.urlSecretArn,
    /** Or a database of the node in RDS that the dump is an archive of. */
    rds: ProbedDatabase.extend({ node: z.string() }).optional(),
    password: DumpLogin.shape.password,
    /** The component's `dumpFrom`. Without an address, it has settings that a task cannot use. */
    standby: DumpLogin.extend({ required: z.literal(true).optional() }).optional(),
    verifyTls: VerifyTls.optional(),
    /** The participant id registered for the node. A database that belongs to another participant is refused. */
    participant: z.string().min(1).optional(),
    bytesPerSecond: z.int().min(1).optional(),
    /** The node's `dumpJobs`. */
    jobs: z.int().min(1).optional(),
    /** The other dumps of its wave that may use its server, and its role. */
    concurrent: z.strictObject({ server: z.int().min(0), role: z.int().min(0) }).optional(),
  })
  .refine(({ url, urlSecretArn, rds }) => [url, urlSecretArn, rds].filter((each) => each !== undefined).length === 1, {
    error: 'give exactly one of url, urlSecretArn, rds',
  });
export type DumpSource = z.infer<typeof DumpSource>;

export const TASK_STANDBY_REMEDY =
  'Give `dumpFrom` only a `url` and a `password`, each secret as `{ secretsManager: ARN }`. Remove its other keys, or `fargate`.';

/** The input of a dump task. Contains only names, no secrets. */
export const DumpOrder = z.strictObject({
  ...captureFields,
  protocol: z.string(),
  role: z.string(),
  source: DumpSource,
  heartbeatSeconds: z.int().min(1).max(300),
});
export type DumpOrder = z.infer<typeof DumpOrder>;

/** One component of one attempt. */
export type DumpRef = Pick<DumpOrder, 'network' | 'node' | 'slot' | 'fence' | 'component'>;

/** Written while the task runs, each number once. Writing number 1 claims the capture for this task. */
export const DumpHeartbeat = z.strictObject({
  format: z.literal('ledgerhold/dump-heartbeat/1'),
  ...captureFields,
  n: z.int().min(1),
  at: Instant,
  /** Size of the dump so far, before encodings. */
  bytes: z.int().min(0),
});
export type DumpHeartbeat = z.infer<typeof DumpHeartbeat>;

/** Written once when the task has ended: the capture, or the error. */
export const DumpResult = z.strictObject({
  format: z.literal('ledgerhold/dump-result/1'),
  ...captureFields,
  outcome: z.discriminatedUnion('status', [
    z.strictObject({ status: z.literal('captured'), captured: Captured }),
    z.strictObject({ status: z.literal('failed'), name: z.string(), message: z.string(), remedy: z.string() }),
  ]),
});
export type DumpResult = z.infer<typeof DumpResult>;

/** The task's environment has no valid order. */
export const DumpOrderUnusable = defineError('DumpOrderUnusable', 'usage');
export type DumpOrderUnusable = InstanceType<typeof DumpOrderUnusable>;

/** Another task is working on this capture, or has done so. */
export const DumpTaskRivalled = defineError('DumpTaskRivalled', 'refused');

/** The dump failed in its task. The message begins with the name of the original error. */
export const DumpFailed = defineCaptureFailure('DumpFailed', 'external');

/** ECS cannot start a task now. A later call may succeed. */
export const NoTaskCapacity = defineCaptureFailure('NoTaskCapacity', 'external');

/** ECS refuses this task. Trying again does not help. */
export const DumpTaskRefused = defineCaptureFailure('DumpTaskRefused', 'usage');

/** The task ended without a result: it was killed, had too little memory, or its image could not start. */
export const DumpTaskStopped = defineCaptureFailure('DumpTaskStopped', 'external');

/** ECS says that the task is running, but its heartbeats have stopped. */
export const DumpTaskSilent = defineCaptureFailure('DumpTaskSilent', 'external');

/** ECS does not know the task, or gives it a status that this version does not know. */
export const DumpTaskUnknown = defineCaptureFailure('DumpTaskUnknown', 'unknown');

/** ECS did not answer. */
export const EcsUnavailable = defineCaptureFailure('EcsUnavailable', 'external');
