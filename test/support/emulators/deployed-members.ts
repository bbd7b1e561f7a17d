import { CreateBucketCommand, PutBucketPolicyCommand, S3Client } from '@aws-sdk/client-s3';
import { ListExecutionsCommand, SFNClient } from '@aws-sdk/client-sfn';
import { createS3Vault } from '#aws/s3/vault.ts';
import {
  getChainMachineName,
  getDeliveryDispatchMachineName,
  getMemberDeliveryMachineName,
} from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import type { MemberAction } from '#core/members/members.ts';
import { buildMemberBucketPolicy } from '#core/members/policy.ts';
import { getMemberPrefix, NetworkName } from '#core/names.ts';
import { changeSchedule, listSchedules } from '#scripts/emulator/scheduler.ts';
import { updateMember } from '#vault/members/members.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../chain/toy-chain.ts';
import { buildBranch } from '../chain/toy-network.ts';
import { pollUntilDefined } from '../processes.ts';
import { bootstrapAccount, createCdkApp, type ExecutionResult, runStateMachine } from './deployed-app.ts';
import { COMMON_CONFIG } from './deployed-network.ts';
import { ACCOUNT, REGION, startMinistack } from './ministack.ts';

const NETWORK = NetworkName.parse('acme');
const NODE = 'consortium';

const renderConfig = (rpc: string) => `${COMMON_CONFIG}
nodes:
  - name: ${NODE}
    protocol: ethereum
    client: geth
    enabled: true
    confirmations: 0
    monitor: { rpc: '${rpc}' }
    validators: [ { name: bank-a, rpc: '${rpc}' } ]
members:
${[...'ab'].map((letter) => `  - { id: bank-${letter}, account: '${ACCOUNT}', bucket: bank-${letter}-files, region: ${REGION} }`).join('\n')}
`;

/**
 * Deploys one chain and its deliveries to an emulator that enforces IAM. Members are in the operator's own account.
 */
export async function deployMembers(python: string) {
  const { blocks } = await buildToyChain(buildBranch(60, 1));
  const node = await startFakeEthereumNode({ blocks, head: 9 });
  const ministack = await startMinistack(python, { enforced: true });
  const app = await createCdkApp(ministack, renderConfig(node.url));
  await bootstrapAccount(ministack);
  await app.cdk('deploy', '--all', '--require-approval', 'never');
  const s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
  const sfn = new SFNClient(ministack.connection);
  const [bucket = '', prefix = ''] = (await app.output('Vault')).replace('s3://', '').split('/');
  const vault = createS3Vault({ client: s3, bucket, prefix });
  const getMachineArn = (name: string) => buildStateMachineArn({ account: ACCOUNT, region: REGION }, name);
  const registry = { vault, clock: { now: () => new Date() }, network: NETWORK, by: 'a test' };
  const act = (member: string, what: MemberAction) => updateMember(registry, member, what);
  const share = (member: string) =>
    createS3Vault({ client: s3, bucket: `${member}-files`, prefix: getMemberPrefix(NETWORK, member) });
  const manifestPrefix = `chain/${NODE}/manifests/`;
  const listManifestKeys = async (of: ReturnType<typeof share>): Promise<string[]> =>
    (await Array.fromAsync(of.list(manifestPrefix))).map(({ key }) => key).filter((key) => key.endsWith('.json'));
  let head = 9;
  return {
    ministack,
    app,
    vault,
    share,
    /**
     * Creates a member's bucket with the printed policy, registers it and enables deliveries. Runs no
     * check.
     */
    join: async (member: string): Promise<void> => {
      const Bucket = `${member}-files`;
      const access = { network: NETWORK, member, operatorAccount: ACCOUNT, bucket: Bucket };
      await s3.send(new CreateBucketCommand({ Bucket }));
      const Policy = JSON.stringify(buildMemberBucketPolicy(access));
      await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
      const destination = { kind: 'bucket', bucket: Bucket, region: REGION, account: ACCOUNT } as const;
      await act(member, { what: 'register', destination });
      await act(member, { what: 'set', environmentBackupTarget: true });
    },
    /** Enables or disables the schedule that starts deliveries. */
    setHourly: async (State: 'ENABLED' | 'DISABLED', ScheduleExpression = 'rate(1 hour)'): Promise<void> => {
      const hourly = (await listSchedules(ministack)).find(
        ({ Target }) => Target.Arn === getMachineArn(getDeliveryDispatchMachineName(NETWORK)),
      );
      if (hourly === undefined) throw new Error('nothing starts deliveries');
      await changeSchedule(ministack, hourly, { State, ScheduleExpression });
    },
    /** Runs the hourly state machine once, and waits for the member deliveries that it starts. */
    deliver: async (): Promise<ExecutionResult> => {
      const ended = await runStateMachine(sfn, getMachineArn(getDeliveryDispatchMachineName(NETWORK)), {});
      await pollUntilDefined(
        async () =>
          (await hasRunningExecution(sfn, getMachineArn(getMemberDeliveryMachineName(NETWORK)))) ? undefined : true,
        'an end',
        200,
      );
      return ended;
    },
    /** Adds four blocks to the chain, and backs them up with the deployed workflow. */
    seal: async (slot: string): Promise<ExecutionResult> => {
      head += 4;
      node.setHead(head);
      const run = { network: NETWORK, node: NODE, protocol: 'ethereum', slot, reason: 'manual' };
      return runStateMachine(sfn, getMachineArn(getChainMachineName(NETWORK, NODE)), { run });
    },
    /** Manifests that a member lacks. */
    lacking: async (member: string): Promise<string[]> => {
      const held = await listManifestKeys(share(member));
      return (await listManifestKeys(vault)).filter((key) => !held.includes(key));
    },
    [Symbol.asyncDispose]: async () => {
      for (const client of [s3, sfn]) client.destroy();
      await ministack.stop();
      await node[Symbol.asyncDispose]();
    },
  };
}

export type DeployedMembers = Awaited<ReturnType<typeof deployMembers>>;

async function hasRunningExecution(sfn: SFNClient, stateMachineArn: string): Promise<boolean> {
  const { executions = [] } = await sfn.send(new ListExecutionsCommand({ stateMachineArn, statusFilter: 'RUNNING' }));
  return executions.length > 0;
}
