import { KMSClient } from '@aws-sdk/client-kms';
import { kmsSigner } from '../../src/aws/kms-signer.ts';
import { openS3Destination } from '../../src/aws/open.ts';
import { TURN_SECONDS } from '../../src/core/cost/member-calls.ts';
import { isOnAws } from '../../src/core/members/destination.ts';
import { destinationOnAws, refusing } from '../../src/core/members/destinations-on-aws.ts';
import { NetworkName } from '../../src/core/names.ts';
import { listBeside } from '../list-beside.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { DeliveryList, deliverMember } from './contract.ts';
import { run } from './run.ts';

/** A call has 14 minutes: 9 for new objects, 4 for the last copy, and 1 to abort it and write the receipt. */
const COPY_WITHIN = 4 * 60_000;

export const handler = serve(deliverMember, run, (env, journal) => {
  const { vault, clock } = vaultPorts(env);
  const { VAULT_BUCKET: bucket, VAULT_PREFIX: prefix, VAULT_ACCOUNT: account, VAULT_KEY: kmsKey } = env;
  const region = process.env['AWS_REGION'];
  const { members, off } = listBeside(import.meta.dirname, DeliveryList);
  const source = { bucket, prefix, account, kmsKey, region };
  return {
    vault,
    clock,
    journal,
    turn: TURN_SECONDS * 1000,
    network: NetworkName.parse(env.NETWORK),
    by: 'delivery',
    signer: kmsSigner(new KMSClient(), env.SIGNING_KEY),
    serves: ({ member, destination }) => isOnAws(destination) && !off.includes(member),
    destinationOf: (member) => {
      const destination = destinationOnAws(member, members);
      if (!('bucket' in destination)) return refusing(`the destination of ${member.member}`, destination);
      const { network, member: id, wasSound } = member;
      return openS3Destination(
        { destination, network, member: id, wasSound, roleArn: env.DELIVERY_ROLE, source, copyWithin: COPY_WITHIN },
        clock,
      );
    },
  };
});
