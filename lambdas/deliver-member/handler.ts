import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { openS3Destination } from '#aws/open.ts';
import { TURN_SECONDS } from '#core/cost/member-calls.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import { createRefusingDestination, validateAwsDestination } from '#core/members/destinations-on-aws.ts';
import { NetworkName } from '#core/names.ts';
import { serve } from '../serve.ts';
import { createEmfGauges } from '../shared/emf-gauges.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { deliverMember } from './contract.ts';
import { run } from './run.ts';

/** Of a Lambda call's 14 minutes, 9 start new copies, 4 finish the last, and 1 aborts it and writes the receipt. */
const COPY_TIMEOUT_MS = 4 * 60_000;

export const handler = serve(deliverMember, run, (env, journal, { members, off }) => {
  const { vault, clock } = createVaultPorts(env);
  const { VAULT_BUCKET: bucket, VAULT_PREFIX: prefix, VAULT_ACCOUNT: account, VAULT_KEY: kmsKey } = env;
  const region = process.env['AWS_REGION'];
  const source = { bucket, prefix, account, kmsKey, region };
  return {
    vault,
    clock,
    journal,
    gauges: createEmfGauges(),
    timeBudgetMs: TURN_SECONDS * 1000,
    network: NetworkName.parse(env.NETWORK),
    by: 'delivery',
    signer: createLambdaSigner(env.SIGNING_KEY),
    serves: ({ member, destination }) => isAwsBucketDestination(destination) && !off.includes(member),
    openDestination: (member) => {
      const destination = validateAwsDestination(member, members);
      if (!('bucket' in destination))
        return createRefusingDestination(`the destination of ${member.member}`, destination);
      const { network, member: id, wasSound } = member;
      return openS3Destination(
        { destination, network, member: id, wasSound, roleArn: env.DELIVERY_ROLE, source, copyWithin: COPY_TIMEOUT_MS },
        clock,
      );
    },
  };
});
