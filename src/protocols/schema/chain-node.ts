import * as z from 'zod';
import { BLOCKS_PER_FILE, FileCompression } from '#core/chain/chain.ts';
import { NodeId } from '#core/chain/identity.ts';
import { KeySecretArn } from '#core/chain/key-secrets.ts';
import { ComponentName } from '#core/names.ts';
import { ClientContainer } from '#core/restore/client-container.ts';
import { Deployment } from './deployment-schema.ts';
import { common, DumpFrom, Postgres } from './node-fields.ts';
import { getRpcAddressComparisonKey, rpcNode } from './rpc-node.ts';
import { Seconds } from './values.ts';

export const PAYLOAD_NODE_SUFFIX = '-tessera';

/** Leaves room for the suffix within the 24 characters of a node name. */
const MAX_CHAIN_NAME_LENGTH = 24 - PAYLOAD_NODE_SUFFIX.length;

/** How restores and drills import the chain. */
const ChainRestoreConfig = z.strictObject({
  genesis: z.string().optional().describe('The genesis file that the nodes run with now, with all transitions'),
  binary: z.string().optional().describe('The client’s program; default: geth or besu, on PATH'),
  container: ClientContainer.optional().describe(
    'Runs the client from its image, with Docker. `binary` and the paths in `args` are then the container’s',
  ),
  image: z
    .string()
    .regex(/^[a-z0-9][\w./:@-]*:[\w.-]+$/, { error: 'write an image with its tag, such as hyperledger/besu:26.2.0' })
    .optional()
    .describe('For restore tests in Fargate: an image that has the client on its PATH'),
  storeState: z
    .boolean()
    .optional()
    .describe('A passed restore test stores its data directory, and later tests and recoveries start from it'),
  importBudget: z
    .union([z.literal(0), Seconds])
    .optional()
    .describe('A test stores a new state once the blocks since the last take this long to import; default: 30 minutes'),
  stateFolder: z.string().min(1).optional().describe('A folder for that state instead of the vault, as a member needs'),
  args: z.array(z.string()).default([]).describe('Options for every command of the client, such as --cache=4096'),
  datadir: z.string().optional().describe('The data directory of your own node, which `restore run` fills'),
  validator: ComponentName.optional().describe('Which of the validators is your own node; default: the monitor'),
  keyFile: z
    .string()
    .min(1)
    .refine((path) => !/^(?:0x)?[0-9a-f]{64}$/i.test(path), { error: 'write the path of the file, never the key' })
    .optional()
    .describe('The key of your own node. It is stored encrypted, and `restore run` puts it back'),
  keySecrets: z
    .array(KeySecretArn)
    .max(50)
    .refine((all) => new Set(all).size === all.length, { error: 'a secret is named twice' })
    .optional()
    .describe(
      'The ARNs of secrets in AWS Secrets Manager with validators’ keys. Each backup stores those that have changed',
    ),
  keyKeptElsewhere: z
    .boolean()
    .optional()
    .describe('You keep the key of your validator safe yourself, so no check asks for `keyFile`'),
  files: z
    .array(z.string().min(1))
    .max(50)
    .optional()
    .describe('Other small files and folders of your own node, which are treated like its key'),
  nodeId: NodeId.optional().describe(
    'The id that your own node must have; default: the one that backups have recorded',
  ),
});

/** Databases that must be backed up with a chain, because the blocks contain only hashes of their data. */
const ChainComponents = z.strictObject({
  tessera: z
    .strictObject({ postgres: Postgres, dumpFrom: DumpFrom })
    .describe('The Tessera database with the private payloads'),
});

/** Also for a node that is not valid otherwise, so that nobody is told to rename a component to `tessera`. */
function hasUnsupportedComponent({ value, issues }: z.core.ParsePayload): boolean {
  const { client, components } = Object(value);
  if (components === undefined) return false;

  const namesPaladin = issues.some((issue) => issue.code === 'unrecognized_keys' && /paladin/i.test(issue.keys.join()));
  return namesPaladin || client === 'besu' || client === 'geth';
}

export const EthereumNode = z
  .strictObject({
    ...z.strictObject(common).omit({ every: true, maxSpread: true, maxSetAge: true, pruningWindow: true }).shape,
    enabled: z.boolean().default(true).describe('Whether the chain is backed up on schedule'),
    protocol: z.literal('ethereum'),
    client: z.enum(['geth', 'quorum', 'besu']),
    monitor: z.strictObject(rpcNode).describe('The node from which blocks are read'),
    validators: z
      .array(z.strictObject({ name: ComponentName, ...rpcNode }))
      .min(1)
      .refine((all) => new Set(all.map(({ name }) => name)).size === all.length, {
        error: 'two validators have the same name',
      })
      .refine((all) => new Set(all.map(getRpcAddressComparisonKey)).size === all.length, {
        error: 'two validators have the same address, so they are one node',
      })
      .describe('The nodes that must report the same block hash as the monitor before a block is exported'),
    agreement: z
      .union([z.literal('all'), z.int().min(1)])
      .optional()
      .describe('How many validators must agree; default: as many as still answer while the network has a quorum'),
    confirmations: z
      .int()
      .min(0)
      .max(10_000)
      .default(0)
      .describe('How many of the newest blocks to leave for the next run, because they may still change'),
    timesADay: z.int().min(1).max(4).default(4),
    blocksPerFile: z.int().min(1).max(BLOCKS_PER_FILE).default(BLOCKS_PER_FILE),
    compression: FileCompression.default('zstd').describe(
      'geth can import files with none and gzip directly, Besu only with none',
    ),
    components: ChainComponents.optional().describe('Backed up after each run of the chain, in separate backups'),
    restore: ChainRestoreConfig.optional().describe('How restores and restore tests import the chain'),
    deployment: Deployment.optional().describe('How `restore run` stops and starts your own node'),
  })
  .refine(({ restore, validators }) => validators.some(({ name }) => name === (restore?.validator ?? name)), {
    error: 'no validator has this name',
    path: ['restore', 'validator'],
  })
  .refine(() => false, {
    when: hasUnsupportedComponent,
    error:
      'only a node with client quorum can have a Tessera, and no other private state is backed up. Back up Paladin’s database and keys yourself: docs/protocols/ethereum.md#private-payloads',
    path: ['components'],
    params: { coversInnerIssues: true },
  })
  .refine(({ name, components }) => components === undefined || name.length <= MAX_CHAIN_NAME_LENGTH, {
    error: `with components the name can have at most ${MAX_CHAIN_NAME_LENGTH} characters, because their backups are called NAME-tessera`,
    path: ['name'],
  })
  .refine(({ agreement = 'all', validators }) => agreement === 'all' || agreement <= validators.length, {
    error: 'agreement is higher than the number of validators',
    path: ['agreement'],
  });
export type EthereumNode = z.infer<typeof EthereumNode>;

/** The validator that the monitor is too, if any. */
export const findMonitorTwin = ({ monitor, validators }: EthereumNode): string | undefined =>
  validators.find(({ rpc }) => JSON.stringify(rpc) === JSON.stringify(monitor.rpc))?.name;

/** The node that `restore run` recovers. */
export const getOwnNodeName = (chain: EthereumNode): string =>
  chain.restore?.validator ?? findMonitorTwin(chain) ?? 'the monitor';

/** The key of that node, and then its other files, as the config names them. */
export const listOwnFiles = ({ restore }: EthereumNode): string[] => [
  ...new Set([restore?.keyFile ?? [], restore?.files ?? []].flat()),
];

export const hasKeySecrets = ({ restore }: EthereumNode): boolean => (restore?.keySecrets ?? []).length > 0;
