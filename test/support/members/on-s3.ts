import { setTimeout as sleep } from 'node:timers/promises';
import {
  CreateBucketCommand,
  DeleteBucketCommand,
  DeleteObjectsCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutBucketPolicyCommand,
  PutBucketVersioningCommand,
  type S3Client,
} from '@aws-sdk/client-s3';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { createMemberS3Client, createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import type { Destination } from '#core/members/delivery.ts';
import type { MemberDestination } from '#core/members/destination.ts';
import { getMemberPrefix, NetworkName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { startVersitygw, type Versitygw } from '../emulators/versitygw.ts';
import { type FaultyProxy, startFaultyProxy } from '../faulty-proxy.ts';
import { withSameRealmErrors } from '../same-realm-errors.ts';
import { createSeededRandom } from '../seeded-random.ts';
import { buildVersitygwPolicy } from './versitygw-policy.ts';

export const NETWORK = NetworkName.parse('acme');
const US = '999999999999';
const THIEF = '666666666666';

/** How objects reach a member's bucket: by server-side copy, single upload or multipart upload. */
export type TransferMode = 'copies' | 'bodies' | 'parts';

/** The versions of one key. Several different ETags mean that it was overwritten. */
export interface Versions {
  readonly etags: readonly string[];
  readonly deleted: boolean;
}

/** Retries wait a fiftieth of their usual time. */
const pace = { wait: (ms: number) => sleep(ms / 50), random: createSeededRandom(1).next };

/** A real S3 server with accounts for us, the members and a thief, and a proxy that injects faults. */
export class MembersOnS3 implements AsyncDisposable {
  readonly line: FaultyProxy;
  readonly #server: Versitygw;
  readonly #clients: S3Client[];
  readonly #ours: S3Client;
  readonly #us: S3Client;
  readonly #members: ReadonlyMap<string, S3Client>;
  readonly #thief: S3Client;

  static async start(binary: string, ids: readonly string[]): Promise<MembersOnS3> {
    const server = await startVersitygw(binary, { versions: true });
    const line = await startFaultyProxy(server.endpoint);
    const keys = new Map<string, Awaited<ReturnType<Versitygw['createAccount']>>>();
    // One after the other, because the server keeps all accounts in one file.
    for (const account of [US, THIEF, ...ids.map(getAccountId)]) keys.set(account, await server.createAccount(account));
    return new MembersOnS3(server, line, (account) => keys.get(account) ?? server.credentials, ids);
  }

  private constructor(
    server: Versitygw,
    line: FaultyProxy,
    keysOf: (account: string) => Versitygw['credentials'],
    ids: readonly string[],
  ) {
    const { region, endpoint } = server;
    const createDirectClient = (account: string) => createS3Client({ region, endpoint, credentials: keysOf(account) });
    this.#server = server;
    this.line = line;
    this.#us = createDirectClient(US);
    this.#thief = createDirectClient(THIEF);
    this.#members = new Map(ids.map((id) => [id, createDirectClient(getAccountId(id))]));
    this.#ours = withSameRealmErrors(
      createMemberS3Client({ region, endpoint: line.endpoint, credentials: keysOf(US) }),
    );
    this.#clients = [this.#us, this.#thief, this.#ours, ...this.#members.values()];
  }

  /** A vault of ours in a bucket of its own. */
  async vault(bucket: string): Promise<Vault> {
    await this.#us.send(new CreateBucketCommand({ Bucket: bucket }));
    return createS3Vault({ client: this.#us, bucket, prefix: NETWORK, account: US });
  }

  /** Creates a member's bucket with the recommended policy. */
  async open(id: string, bucket: string, { versions = true } = {}): Promise<void> {
    const client = this.#owner(id);
    await client.send(new CreateBucketCommand({ Bucket: bucket }));
    const VersioningConfiguration = { Status: 'Enabled' } as const;
    if (versions) await client.send(new PutBucketVersioningCommand({ Bucket: bucket, VersioningConfiguration }));
    await this.letIn(id, bucket);
  }

  async letIn(id: string, bucket: string): Promise<void> {
    const access = { network: NETWORK, member: id, operatorAccount: US, bucket };
    const Policy = buildVersitygwPolicy(access, getAccountId(id));
    await this.#owner(id).send(new PutBucketPolicyCommand({ Bucket: bucket, Policy }));
  }

  /** The member revokes our access. */
  async shutOut(id: string, bucket: string): Promise<void> {
    await this.#owner(id).send(
      new PutBucketPolicyCommand({ Bucket: bucket, Policy: buildAllowAllPolicy(bucket, getAccountId(id)) }),
    );
  }

  /**
   * The member deletes its unversioned bucket, and another account recreates it with a policy that lets us do anything.
   */
  async hijack(id: string, bucket: string): Promise<void> {
    const client = this.#owner(id);
    const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket: bucket }));
    const Objects = Contents.map(({ Key }) => ({ Key }));
    if (Objects.length > 0) await client.send(new DeleteObjectsCommand({ Bucket: bucket, Delete: { Objects } }));
    await client.send(new DeleteBucketCommand({ Bucket: bucket }));
    await this.#thief.send(new CreateBucketCommand({ Bucket: bucket }));
    await this.#thief.send(
      new PutBucketPolicyCommand({ Bucket: bucket, Policy: buildAllowAllPolicy(bucket, THIEF, US) }),
    );
  }

  async heldByThief(bucket: string): Promise<number> {
    return (await this.#thief.send(new ListObjectsV2Command({ Bucket: bucket }))).KeyCount ?? 0;
  }

  openDestination(id: string): MemberDestination & { kind: 'bucket' } {
    return { kind: 'bucket', bucket: id, region: this.#server.region, account: getAccountId(id) };
  }

  /** A member's files, read with the member's own credentials. */
  share = (id: string, bucket: string): Vault =>
    createS3Vault({ client: this.#owner(id), bucket, account: getAccountId(id), prefix: getMemberPrefix(NETWORK, id) });

  /** The member's destination, through the proxy. Ignores OVERWRITABLE, which this server causes for every bucket. */
  destination(id: string, bucket: string, mode: TransferMode, vaultBucket: string): Destination {
    const source = { client: this.#ours, bucket: vaultBucket, prefix: NETWORK, account: US };
    const destination = createS3Destination(
      {
        client: this.#ours,
        bucket,
        account: getAccountId(id),
        region: this.#server.region,
        pace,
        prefix: getMemberPrefix(NETWORK, id),
        otherServer: true,
        ...(mode === 'copies' && { source }),
        ...(mode === 'parts' && { partsFrom: 1 }),
      },
      { now: () => new Date() },
    );
    const check = async () => (await destination.check()).filter(({ name }) => name !== 'OVERWRITABLE');
    return { ...destination, check };
  }

  /** By key. */
  async versions(id: string, bucket: string): Promise<Map<string, Versions>> {
    const etags = new Map<string, Map<string, string>>();
    const deleted = new Set<string>();
    const Prefix = getMemberPrefix(NETWORK, id);
    let at: { KeyMarker?: string | undefined; VersionIdMarker?: string | undefined } = {};
    for (let more = true; more;) {
      const page = await this.#owner(id).send(new ListObjectVersionsCommand({ Bucket: bucket, Prefix, ...at }));
      // The server repeats a page's last version on the next page.
      for (const { Key = '', ETag = '', VersionId = '' } of page.Versions ?? []) {
        etags.set(Key, new Map([...(etags.get(Key) ?? []), [VersionId, ETag]]));
      }
      for (const { Key = '' } of page.DeleteMarkers ?? []) deleted.add(Key);
      more = page.IsTruncated === true;
      at = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
    }
    const keys = [...new Set([...etags.keys(), ...deleted])];
    return new Map(
      keys.map((key) => [key, { etags: [...(etags.get(key)?.values() ?? [])], deleted: deleted.has(key) }]),
    );
  }

  #owner(id: string): S3Client {
    const client = this.#members.get(id);
    if (client === undefined) throw new Error(`${id} has no account`);
    return client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.destroy();
    await this.line[Symbol.asyncDispose]();
    await this.#server.stop();
  }
}

/** `m3` has the account 100000000003. */
const getAccountId = (id: string): string => `1${id.replace(/\D/g, '').padStart(11, '0')}`;

const buildAllowAllPolicy = (bucket: string, ...accounts: string[]): string =>
  JSON.stringify({
    Version: '2012-10-17',
    Statement: [
      {
        Effect: 'Allow',
        Principal: { AWS: accounts },
        Action: 's3:*',
        Resource: [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`],
      },
    ],
  });
