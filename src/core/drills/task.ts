import * as z from 'zod';
import { NetworkName, NodeName } from '../names.ts';
import { LockPolicy } from '../storage/object-lock.ts';
import { ServerSideEncryption } from '../storage/server-side-encryption.ts';
import { MAX_TASK_DISK_GIB } from './limits.ts';

/** What a Fargate task needs to test one node. Its definition has it as JSON in `DRILL_ORDER`. */
export const DrillOrder = z.strictObject({
  network: NetworkName,
  node: NodeName,
  isChain: z.boolean(),
  /** Set if a chain's test stores its state. */
  stateTask: z
    .strictObject({
      /** After this time it leaves the remaining blocks to the next run. */
      maxSeconds: z.int().min(0),
      /** A recovery can use the state only if it has the node's format. */
      storageArgs: z.array(z.string()),
    })
    .optional(),
  everyDays: z.int().min(1),
  oldestEveryDays: z.int().min(1).optional(),
  vault: z.strictObject({
    bucket: z.string(),
    prefix: z.string(),
    account: z.string(),
    region: z.string(),
    serverSideEncryption: ServerSideEncryption.optional(),
  }),
  account: z.union([
    z.strictObject({
      signing: z.strictObject({ kms: z.string(), earlier: z.array(z.string()) }),
      lock: LockPolicy,
    }),
    z.strictObject({
      copiesOf: z.strictObject({ account: z.string(), region: z.string() }),
      identitySecret: z.string().optional(),
      drillNetwork: z.strictObject({ subnetGroup: z.string(), securityGroup: z.string() }),
    }),
  ]),
});
export type DrillOrder = z.infer<typeof DrillOrder>;

/** The least and most MiB, and their step, that Fargate allows for each number of CPU units. */
const MEMORY = {
  1024: [2048, 8192, 1024],
  2048: [4096, 16_384, 1024],
  4096: [8192, 30_720, 1024],
  8192: [16_384, 61_440, 4096],
  16384: [32_768, 122_880, 8192],
} as const;

export const DrillTaskSize = z
  .strictObject({
    cpu: z.literal([1024, 2048, 4096, 8192, 16_384]).default(2048).describe('CPU units; 1024 are one CPU'),
    memory: z.int().default(8192).describe('MiB'),
    disk: z
      .int()
      .min(21)
      .max(MAX_TASK_DISK_GIB)
      .default(MAX_TASK_DISK_GIB)
      .describe('GiB for the image and the restored data'),
  })
  .superRefine(({ cpu, memory }, { addIssue }) => {
    const [least, most, step] = MEMORY[cpu];
    const message = `with ${cpu} CPU units, write a \`memory\` of ${least} to ${most} MiB, in steps of ${step}`;
    if (memory < least || memory > most || memory % step !== 0) addIssue({ code: 'custom', message });
  });
export type DrillTaskSize = z.infer<typeof DrillTaskSize>;
