import * as z from 'zod';
import { REGION_NAME } from '../aws/partitions.ts';
import { ChainSettings } from '../chain/settings.ts';
import { LedgerholdError } from '../errors.ts';
import { MAX_SEQ, NetworkName, NodeName } from '../names.ts';
import { DeliveryAlarm } from './delivery-alarm.ts';
import { CheckReport, Member, MemberFault } from './members.ts';
import { ReadBack } from './read-back.ts';
import { MemberBucketSpec } from './template.ts';

/** Largest request body in bytes. The longest useful one is a list of chains. */
export const MAX_REQUEST_BODY_BYTES = 8192;

/** A member's request to register a bucket. It has no account (AWS identifies the caller) and no endpoint. */
export const DestinationRequest = z.strictObject({
  bucket: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/, 'a name of 3 to 63 lower-case letters, digits and hyphens')
    .refine((name) => !/^(xn--|sthree-|amzn-s3-demo-)|--[a-z0-9]+-s3$|-s3alias$/.test(name), 'a name reserved by S3'),
  region: z.string().regex(REGION_NAME, 'such as eu-central-1'),
  /** Without a key, the bucket encrypts with SSE-S3. */
  kmsKey: z
    .string()
    .max(200)
    .regex(/^arn:aws[a-z-]*:kms:[a-z0-9-]+:\d{12}:key\/[A-Za-z0-9-]+$/, 'the full ARN of a key, not an alias')
    .optional(),
  /** Register the same bucket again: everything is delivered again, and existing files stay as they are. */
  again: z.boolean().optional(),
  /** Start deliveries as soon as the bucket has passed its check. */
  start: z.boolean().optional(),
});
export type DestinationRequest = z.infer<typeof DestinationRequest>;

/**
 * `environmentBackupTarget: false` pauses deliveries, `true` continues them. With `chainFiles: false` the member gets
 * only records, agreements and manifests from now on; with `true` also the files, including those that it missed.
 * Fields that are left out do not change.
 */
export const MemberChange = z
  .strictObject({
    environmentBackupTarget: z.boolean().optional(),
    chains: z.array(NodeName).max(100).nullable().optional(),
    chainFiles: z.boolean().optional(),
  })
  .refine((change) => Object.keys(change).length > 0, 'name at least one field');

export const MemberView = z.strictObject({
  ...Member.pick({ member: true, n: true, at: true, by: true, state: true, environmentBackupTarget: true }).shape,
  ...Member.pick({ targetSince: true, chains: true, retry: true, destination: true }).shape,
  /** Whether the member receives chain files, or only their records, agreements and manifests. */
  chainFiles: z.boolean(),
  check: CheckReport.nullable(),
  /** Whether a check is waiting to run. */
  checkWanted: z.boolean(),
  fault: MemberFault.nullable(),
  /** Present after the member has left: whether it may register again without the operator. */
  mayReturn: z.boolean().optional(),
});
export type MemberView = z.infer<typeof MemberView>;

/** Summarizes a read-back (re-reading delivered files). `GET …/proofs?after=<seq - 1>` returns the signed proof. */
export const ReadBackView = z.strictObject({
  ...ReadBack.pick({ seq: true, at: true, day: true, whole: true, objects: true, bytes: true }).shape,
  ...ReadBack.pick({ unread: true, fault: true, proven: true }).shape,
});
export type ReadBackView = z.infer<typeof ReadBackView>;

const count = z.int().min(0);

/** How far a member is behind one chain's history. */
export const ChainLag = z.strictObject({
  node: z.string(),
  /** Number of the last block delivered to the member (`head`: the last one backed up); null if there is none. */
  block: count.nullable(),
  head: count.nullable(),
  blocks: count,
  /** Number of the chain's manifests that the member has not received. */
  manifests: z.int(),
  /** When the oldest missing manifest was sealed; null if none is missing. */
  behindSince: z.string().nullable(),
});
export type ChainLag = z.infer<typeof ChainLag>;
export const StatusView = z.strictObject({
  ...MemberView.shape,
  totals: z.strictObject({ objects: count, files: count, bytes: count, unproven: count }),
  lastReceiptAt: z.string().nullable(),
  chains: z.array(z.string()).nullable(),
  /** How far the member is behind on each subscribed chain. */
  behind: z.array(ChainLag),
  progress: z.number().nullable(),
  estimateSeconds: z.number().nullable(),
  /** The newest read-back result. Null if there is none, or the member does not allow reading. */
  readBack: ReadBackView.nullable(),
});

export type StatusView = z.infer<typeof StatusView>;

/** What a member needs for its bucket's template, and to find its copy. */
export const SetupView = z.strictObject({
  network: NetworkName,
  /** The member's account, in which its bucket must be. */
  account: z.string(),
  partition: z.string(),
  operatorAccount: z.string(),
  /** The operator's Region, if the delivery role's name includes it. */
  operatorRegion: z.string().nullable(),
  /** The path of the delivery role, if it has one. */
  operatorRolePath: z.string().optional(),
  /** The text of a template that creates the bucket. Absent if the operator runs an earlier release. */
  template: z.string().optional(),
  /** What the policy of an existing KMS key needs. */
  keyStatement: z.looseObject({}).optional(),
});
export type SetupView = z.infer<typeof SetupView>;

/** The options of the template. `bucket` and `kms` default to the registered ones. */
const SetupQuery = z
  .strictObject({
    for: z.enum(['cloudformation', 'terraform']).default('cloudformation'),
    bucket: DestinationRequest.shape.bucket.optional(),
    kms: MemberBucketSpec.shape.key,
    objectLockDays: z.coerce.number().int().min(1).max(36_500).optional(),
    grantReads: z.enum(['true', 'false']).optional(),
    alarm: DeliveryAlarm.shape.notify.optional(),
    alarmHours: z.coerce.number().pipe(DeliveryAlarm.shape.hours.unwrap()).optional(),
  })
  .refine(({ alarm, alarmHours }) => alarm !== undefined || alarmHours === undefined, 'alarmHours needs alarm');

/** `text` is the genesis file without its private keys. `key` is that of its signed copy, also in the member's bucket. */
const GenesisView = z.strictObject({ node: z.string(), key: z.string(), storedAt: z.string(), text: z.string() });

/** `?after=` for the next page; null if this is the last one. */
const next = z.int().nullable();

/** `document` is the signed text: its UTF-8 bytes were signed. `signature` is DER in base64. */
const Signed = z.strictObject({ seq: z.int(), document: z.string(), sha256: z.string(), signature: z.string() });
export type Signed = z.infer<typeof Signed>;

const ReceiptsPage = z.strictObject({ receipts: z.array(Signed), next });
const ProofsPage = z.strictObject({ proofs: z.array(Signed), next });

/**
 * A list of manifests, oldest first. The keys are the same in the vault and, after the prefix, in the member's bucket.
 */
export const HistoryPage = z.strictObject({
  node: z.string(),
  manifests: z.array(
    z.strictObject({
      seq: z.int(),
      key: z.string(),
      sha256: z.string(),
      sealedAt: z.string(),
      files: z.array(
        z.strictObject({
          key: z.string(),
          size: count,
          sha256: z.string(),
          compression: z.string(),
          firstBlock: count,
          lastBlock: count,
        }),
      ),
      /** Records of earlier manifests whose blocks a reorganisation removed. */
      orphaned: z.array(z.string()),
    }),
  ),
  next,
});
export type HistoryPage = z.infer<typeof HistoryPage>;

/** One object that a manifest lists. Anybody with `url` can download it until `expiresAt`. */
const DownloadView = z.strictObject({
  key: z.string(),
  size: count,
  sha256: z.string(),
  url: z.string(),
  expiresAt: z.string(),
});

/** Lifetime of a download URL. Only the download's start must fall within it. Short, as anybody can use the URL. */
export const DOWNLOAD_SECONDS = 900;

/** The progress of a chain's run. Times are ISO 8601, UTC. */
const ChainProgress = z.strictObject({
  run: z.string(),
  since: z.string(),
  step: z.string(),
  /** The newest finished file; null if there is none yet. */
  file: z.string().nullable(),
});
export type ChainProgress = z.infer<typeof ChainProgress>;

const BackupView = z.strictObject({
  node: z.string(),
  ...ChainSettings.shape,
  /** The version of the settings; 0 if they come from the config. */
  version: count,
  at: z.string().nullable(),
  by: z.string().nullable(),
  inProgress: ChainProgress.nullable(),
});

export const FaultBody = z.strictObject({ error: MemberFault });

const PageQuery = z.strictObject({ after: z.coerce.number().int().min(0).max(MAX_SEQ).default(0) });

/** `seq`: number of the manifest that lists the key. The key is a query parameter, because keys have slashes. */
const DownloadQuery = z.strictObject({
  seq: z.coerce.number().int().min(1).max(MAX_SEQ),
  key: z.string().min(1).max(1024),
});

export interface Route {
  readonly method: 'GET' | 'PUT' | 'PATCH' | 'POST' | 'DELETE';
  /** Path template in OpenAPI syntax. */
  readonly path: string;
  /** Which AWS account may call the route: the account of member `{id}`, or the operator's. */
  readonly who: 'member' | 'operator';
  readonly summary: string;
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
  readonly status: 200 | 202;
  readonly answer: z.ZodType;
}

const MEMBER = '/members/{id}';
const BACKUP = '/nodes/{id}/backup';
const HISTORY = '/nodes/{id}/history';

/** All routes of the API. The router, the gateway, its policy and `spec/openapi.json` are made from this. */
export const ROUTES = {
  getMember: {
    method: 'GET',
    path: MEMBER,
    who: 'member',
    status: 200,
    answer: StatusView,
    summary: 'The status of a member: state, destination, last check, what it has and what it lacks',
  },
  getSetup: {
    method: 'GET',
    path: `${MEMBER}/setup`,
    who: 'member',
    status: 200,
    answer: SetupView,
    query: SetupQuery,
    summary: 'A template for the member’s bucket, and the accounts that its policy names. Works before registering',
  },
  putDestination: {
    method: 'PUT',
    path: `${MEMBER}/destination`,
    who: 'member',
    status: 200,
    answer: MemberView,
    summary: 'Registers the member’s bucket. It is checked before the first file is delivered',
    body: DestinationRequest,
  },
  deleteDestination: {
    method: 'DELETE',
    path: `${MEMBER}/destination`,
    who: 'member',
    status: 200,
    answer: MemberView,
    summary: 'Leaves the network: nothing more is delivered, and delivered files stay. The member can register again',
  },
  patchMember: {
    method: 'PATCH',
    path: MEMBER,
    who: 'member',
    status: 200,
    answer: MemberView,
    body: MemberChange,
    summary:
      'Pauses or continues deliveries (`environmentBackupTarget`), chooses chains (null: all), and chooses whether to get ' +
      'chain files or only their records, agreements and manifests (`chainFiles`)',
  },
  postCheck: {
    method: 'POST',
    path: `${MEMBER}/check`,
    who: 'member',
    status: 202,
    answer: MemberView,
    summary:
      'Asks for a check of the destination with the next delivery. After the check, `checkWanted` is false again',
  },
  getReceipts: {
    method: 'GET',
    path: `${MEMBER}/receipts`,
    who: 'member',
    status: 200,
    answer: ReceiptsPage,
    query: PageQuery,
    summary: 'The signed receipts of deliveries, oldest first',
  },
  getProofs: {
    method: 'GET',
    path: `${MEMBER}/proofs`,
    who: 'member',
    status: 200,
    answer: ProofsPage,
    query: PageQuery,
    summary: 'The signed proofs from reading back the member’s files, oldest first',
  },
  getHistory: {
    method: 'GET',
    path: `${MEMBER}/history`,
    who: 'member',
    status: 200,
    answer: HistoryPage,
    summary: 'The files of a chain, as its signed manifests list them, oldest first',
    query: PageQuery.extend({ node: NodeName.optional() }),
  },
  getGenesis: {
    method: 'GET',
    path: `${MEMBER}/genesis`,
    who: 'member',
    status: 200,
    answer: GenesisView,
    summary: 'The newest genesis file that is stored with a chain’s backups',
    query: z.strictObject({ node: NodeName.optional() }),
  },
  getBackup: {
    method: 'GET',
    path: BACKUP,
    who: 'operator',
    status: 200,
    answer: BackupView,
    summary: 'Whether and how often a chain is backed up, and the progress of its run',
  },
  putBackup: {
    method: 'PUT',
    path: BACKUP,
    who: 'operator',
    status: 200,
    answer: BackupView,
    body: ChainSettings,
    summary: 'Sets both values. They apply from the next scheduled time on',
  },
  patchBackup: {
    method: 'PATCH',
    path: BACKUP,
    who: 'operator',
    status: 200,
    answer: BackupView,
    summary: 'Sets the given values. They apply from the next scheduled time on',
    body: ChainSettings.partial().refine((change) => Object.keys(change).length > 0, 'name at least one field'),
  },
  getNodeHistory: {
    method: 'GET',
    path: HISTORY,
    who: 'operator',
    status: 200,
    answer: HistoryPage,
    query: PageQuery,
    summary: 'The files of a chain, in the same form as for members',
  },
  getDownload: {
    method: 'GET',
    path: `${HISTORY}/download`,
    who: 'operator',
    status: 200,
    answer: DownloadView,
    summary: 'A URL to download one object that a manifest lists. It is valid for some minutes',
    query: DownloadQuery,
  },
} as const satisfies Readonly<Record<string, Route>>;
export type RouteId = keyof typeof ROUTES;

/** The routes that a member may call. */
export type MemberRouteId = { [Id in RouteId]: (typeof ROUTES)[Id]['who'] extends 'member' ? Id : never }[RouteId];

/** The API's own error names and their HTTP status. The member registry and the vault define further errors. */
export const API_ERROR_STATUSES = {
  CallerUnknown: 403,
  NotYourMember: 403,
  OperatorOnly: 403,
  RequestInvalid: 400,
  KeyElsewhere: 400,
  NameElsewhere: 400,
  VaultItself: 400,
  BodyTooLarge: 413,
  NoSuchRoute: 404,
  NoSuchNode: 404,
  NoSuchChain: 404,
  NoSuchFile: 404,
  NotRegistered: 404,
  SuspendedByOperator: 409,
} as const;

export class ApiRefused extends LedgerholdError {
  override readonly name: keyof typeof API_ERROR_STATUSES;
  readonly kind = 'refused';
  constructor(name: keyof typeof API_ERROR_STATUSES, message: string, remedy: string) {
    super(message, remedy);
    this.name = name;
  }
}
