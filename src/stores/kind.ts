import * as z from 'zod';
import type { ConvertFileTime } from '#core/ports.ts';
import type { DefaultLocking, Renewal, RenewalRequest } from '#core/storage/object-lock.ts';
import type { TestedUpload } from '#core/storage/test-part.ts';
import { parseExactTime } from '#core/time/parse-time.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import type { Secret } from '#protocols/schema/values.ts';

/** A kind of vault: its settings and its address. Loads no SDK, so that the config and the stacks can use it. */
export interface VaultKind<Settings> {
  readonly schema: z.ZodType<Settings>;
  /** The scheme of its addresses, without the colon. */
  readonly scheme: string;
  /** The form of an address, for help and errors. */
  readonly example: string;
  /** The parameters that `parseAddress` reads. */
  readonly parameters: readonly string[];
  /** The settings in an address, or undefined if a part is missing. Ignores parameters that it does not know. */
  parseAddress(url: URL): Settings | undefined;
  /** The reverse of `parseAddress`. An address never has credentials. */
  formatAddress(settings: Settings, toAbsolutePath: (path: string) => string): string;
  /** The command of the cloud's own tool that fetches the object at `url`. */
  getDownloadCommand?(url: string, file: string): string[];
}

/** Resolves the paths and secrets in a vault's settings. */
export interface StoreSources {
  readonly path: (path: string) => string;
  readonly readSecret: (secret: Secret) => Promise<string>;
  readonly convertFileTime?: ConvertFileTime | undefined;
  /** Set for a vault that this machine keeps, and not for a member's copy or a deployment's bucket. */
  readonly locksByDefault?: boolean;
  readonly warn?: (message: string) => void;
}

/** What `openStore` in a kind's `open.ts` returns. Opening makes no request, and reads no secret. */
export interface Store {
  readonly vault: Vault;
  readonly janitor: VaultJanitor;
  /**
   * Tests whether a vault can be here. False if no test write was made, as on AWS. With `retest`, a bucket that passed
   * before is tested again. Rejects with `FolderTaken`, `VaultUnfit` or `VaultUnavailable`.
   */
  probe(retest: boolean): Promise<boolean>;
  /**
   * Uploads one part as large as those of a file of `fileBytes`, and aborts the upload. Needs only the permissions of a
   * backup. Rejects with `VaultUnavailable` or `VaultUnfit`.
   */
  testUpload(fileBytes: number): Promise<TestedUpload>;
  /** The header Date of an answer from the bucket's server. Undefined if there is none. Absent for a folder. */
  readDateHeader?(): Promise<string | undefined>;
  /** Whether deleted backups stay as versions that never expire. False if that cannot be seen. */
  hasEndlessVersions?(): Promise<boolean>;
  /** Present if locks may be renewed. Resolves to undefined if the bucket's setting rules out the default locks. */
  readonly renewLocks?: (request: RenewalRequest) => Promise<Renewal | undefined>;
  /** Present if the bucket's setting decides about locks. It knows of a refusal only after a write of this store. */
  readonly inspectDefaultLocks?: () => Promise<DefaultLocking>;
}

export type StoreOpener<Settings> = (settings: Settings, sources: StoreSources) => Store;

export const AsOf = z
  .string()
  .transform((text, context) => {
    const time = parseExactTime(text);
    if ('utc' in time) return time.utc;
    context.addIssue(`write a time with its zone, such as 2026-11-21T08:00:00Z: ${time.wrong}`);
    return z.NEVER;
  })
  .optional()
  .describe('After an attack: read the bucket as it was before this time, and write nothing');

/** The settings that Google's and Azure's buckets share. An endpoint has no user or query, which could hold a secret. */
export const BUCKET_FIELDS = {
  prefix: z.string().optional(),
  endpoint: z
    .string()
    .regex(/^https?:\/\/[^\s?#@]+$/, { error: 'write http:// or https:// and the server, without user or query' })
    .optional()
    .describe('Address of a private endpoint, another cloud of this maker, or an emulator'),
  asOf: AsOf,
};
