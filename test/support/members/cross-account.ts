import {
  CreateBucketCommand,
  PutBucketPolicyCommand,
  PutBucketVersioningCommand,
  type S3Client,
} from '@aws-sdk/client-s3';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { createMemberS3Client, createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import type { Destination } from '#core/members/delivery.ts';
import { getMemberPrefix } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { startVersitygw } from '../emulators/versitygw.ts';
import { buildVersitygwPolicy } from './versitygw-policy.ts';

export const US = '999999999999';
export const MEMBERS = { 'bank-a': '111111111111', 'bank-b': '222222222222', 'bank-c': '333333333333' } as const;
export type MemberName = keyof typeof MEMBERS;

/** One party's account, bucket and S3 client. */
export interface Party {
  readonly account: string;
  readonly bucket: string;
  readonly client: S3Client;
}

interface Kind {
  readonly copies: boolean;
  /** Default: true, because this server is not AWS. */
  readonly otherServer?: boolean;
}

/** Starts an S3 server that enforces cross-account policies, with a versioned bucket for us and for three members. */
export async function startFourParties(binary: string) {
  const server = await startVersitygw(binary, { versions: true });
  const clients: S3Client[] = [];
  const trackClient = <C extends S3Client>(client: C): C => {
    clients.push(client);
    return client;
  };
  const createParty = async (account: string, bucket: string): Promise<Party> => {
    const credentials = await server.createAccount(account);
    const client = trackClient(createS3Client({ ...server, credentials }));
    await client.send(new CreateBucketCommand({ Bucket: bucket }));
    const VersioningConfiguration = { Status: 'Enabled' } as const;
    await client.send(new PutBucketVersioningCommand({ Bucket: bucket, VersioningConfiguration }));
    return { account, bucket, client };
  };
  const us = await createParty(US, 'vault');
  const members = {} as Record<MemberName, Party>;
  for (const member of Object.keys(MEMBERS) as MemberName[]) {
    const made = await createParty(MEMBERS[member], member);
    const access = { network: 'acme', member, operatorAccount: US, bucket: made.bucket };
    const Policy = buildVersitygwPolicy(access, made.account);
    await made.client.send(new PutBucketPolicyCommand({ Bucket: made.bucket, Policy }));
    members[member] = made;
  }
  const ours = trackClient(createMemberS3Client({ ...server, credentials: await getCredentials(us.client) }));
  const source = { client: us.client, bucket: us.bucket, prefix: 'acme', account: US };
  const openPartyVault = ({ client, bucket, account }: Party, prefix: string): Vault =>
    createS3Vault({ client, bucket, account, prefix });
  return {
    us,
    members,
    ours,
    vault: createS3Vault(source),
    /** A member's files, read with the member's own credentials. */
    share: (member: MemberName) => openPartyVault(members[member], getMemberPrefix('acme', member)),
    destination: (member: MemberName, { copies, otherServer = true }: Kind, of: Partial<Party> = {}): Destination =>
      createS3Destination(
        {
          client: ours,
          account: MEMBERS[member],
          bucket: members[member].bucket,
          region: server.region,
          ...of,
          prefix: getMemberPrefix('acme', member),
          otherServer,
          ...(copies && { source }),
        },
        { now: () => new Date() },
      ),
    stop: async () => {
      for (const client of clients) client.destroy();
      await server.stop();
    },
  };
}

const getCredentials = (client: S3Client) => client.config.credentials();

export type FourParties = Awaited<ReturnType<typeof startFourParties>>;
