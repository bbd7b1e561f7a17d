import * as z from 'zod';
import { formatRdsAddress, RdsAddress, toRdsRef } from '../snapshots/snapshots.ts';
import { DumpSource } from './dump-task.ts';

/** A Lambda calls an `http://` address only for a source that is `private`. */
const HttpUrl = z.url({ protocol: /^https?$/ });

/** A validator's identities endpoint. Has only the ARN of its secret, because this becomes an environment variable. */
const Identities = z.strictObject({
  url: HttpUrl,
  auth: z.strictObject({
    tokenUrl: HttpUrl,
    clientId: z.string().min(1),
    /** For `private_key_jwt`, the secret is the private key. */
    clientSecretArn: z.string().startsWith('arn:'),
    method: z.enum(['client_secret_basic', 'private_key_jwt']).optional(),
    keyId: z.string().min(1).optional(),
    audience: z.string().min(1).optional(),
    scope: z.string().min(1).optional(),
  }),
  /** The participant id registered for the node. Identities that belong to another participant are refused. */
  participant: z.string().min(1).optional(),
  /** Base URL of Splice's Scan service, which is asked which synchronizer is in use. */
  scan: HttpUrl.optional(),
  /** The node is in a private network, so these addresses may be private ones, without TLS. */
  private: z.literal(true).optional(),
});
export type IdentitiesSource = z.infer<typeof Identities>;

/** Identities that are not captured. The set says where they are kept. */
const KeptIdentities = z.strictObject({
  keptElsewhere: z.string().min(1),
  /** The app's API, which is asked for its readiness and version. */
  url: HttpUrl.optional(),
  ...Identities.pick({ participant: true, scan: true, private: true }).shape,
});
export type KeptIdentities = z.infer<typeof KeptIdentities>;

/** `at` is the source's address, for receipts and for display. */
const Dumped = z.strictObject({ at: z.string(), database: DumpSource });
export type DumpCaptureSource = z.infer<typeof Dumped>;

/** A component that the ledger's own code captures in a Lambda (`protocols/<ledger>/on-aws.ts`). */
const Fetched = z.strictObject({
  /** The name of the ledger protocol. */
  protocol: z.string().min(1),
  /** URL of the node. */
  at: HttpUrl,
  /** Further protocol-specific settings for the capture code. */
  settings: z.record(z.string(), z.unknown()),
  /** ARNs of the secrets that the capture reads. */
  secrets: z.record(z.string(), z.string().startsWith('arn:')),
  /** The node is in a private network, so it may have a private address, and no TLS. */
  private: z.literal(true).optional(),
});
export type FetchedSource = z.infer<typeof Fetched>;

/** Where one component's state comes from. */
export const CaptureSource = z.union([
  z.strictObject({ identities: Identities }),
  z.strictObject({ keptIdentities: KeptIdentities }),
  z.strictObject({ fetched: Fetched }),
  z.strictObject({ rds: RdsAddress }),
  /** Dumped by a task in the node's network. */
  z.strictObject({ dump: Dumped }),
  /** A source that Lambdas cannot reach. `kind` and `at` are for receipts and display. */
  z.strictObject({ elsewhere: z.strictObject({ kind: z.string(), at: z.string() }) }),
]);
export type CaptureSource = z.infer<typeof CaptureSource>;

/** ARNs of the secrets that these captures read to log in to their nodes. */
export const listCaptureSecretArns = (components: Readonly<Record<string, CaptureSource>>): string[] =>
  Object.values(components).flatMap((source) => {
    if ('identities' in source) return [source.identities.auth.clientSecretArn];
    return 'fetched' in source ? Object.values(source.fetched.secrets) : [];
  });

/** The instances and clusters of a node's components, each once: a run takes one snapshot of each. */
export function listRdsSources(components: Readonly<Record<string, CaptureSource>>): RdsAddress[] {
  const all = Object.values(components).flatMap((source) => ('rds' in source ? [source.rds] : []));
  return [...new Map(all.map((rds) => [formatRdsAddress(toRdsRef(rds)), rds])).values()];
}

/** Formats a dumped database's address for receipts. If the address is a secret, the secret's ARN is used. */
export const formatDumpAddress = ({ at, database }: DumpCaptureSource): string =>
  database.urlSecretArn === undefined ? at : `${at}: ${database.urlSecretArn}`;

/** The addresses that receipts record for a node's databases and fetched components, by component. */
export const listCaptureAddresses = (components: Readonly<Record<string, CaptureSource>>): Map<string, string> =>
  new Map(
    Object.entries(components).flatMap(([component, source]): [string, string][] => {
      if ('rds' in source) return [[component, formatRdsAddress(toRdsRef(source.rds))]];
      if ('dump' in source) return [[component, formatDumpAddress(source.dump)]];
      return 'fetched' in source ? [[component, source.fetched.at]] : [];
    }),
  );

/** The variable `CAPTURES`, as JSON: sources by node and component. */
export const CaptureSources = z.record(z.string(), z.record(z.string(), CaptureSource));
export type CaptureSources = z.infer<typeof CaptureSources>;

/** The variable `DUMP_PLACES`, as JSON: where the tasks of each node run. */
export const DumpPlacements = z.record(
  z.string(),
  z.strictObject({
    /** The ARN of the ECS cluster that runs the dump tasks. `taskDefinition` is an ARN too. */
    cluster: z.string(),
    taskDefinition: z.string(),
    subnets: z.array(z.string()).min(1),
    securityGroups: z.array(z.string()).min(1),
  }),
);
export type DumpPlacements = z.infer<typeof DumpPlacements>;
