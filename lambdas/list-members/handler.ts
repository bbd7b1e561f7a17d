import { setTimeout } from 'node:timers/promises';
import { fetchLambdaConcurrency } from '#aws/account/lambda-concurrency.ts';
import { createLambdaExecutionsClient } from '#aws/deployment/executions.ts';
import { openLambdaMessageTopic } from '#aws/deployment/messages.ts';
import { parseMemberIdFromExecutionArn } from '#core/aws/deployed-names.ts';
import { CONFIG_STACK, MESSAGE_TOPIC } from '#core/checks/messages.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import { serve } from '../serve.ts';
import { createEmfGauges } from '../shared/emf-gauges.ts';
import { createMessenger } from '../shared/messenger.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { listMembers } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(listMembers, run, (env, journal, { off }) => {
  const machine = createLambdaExecutionsClient(env.MEMBER_MACHINE);
  const ports = createVaultPorts(env);
  const topicArn = process.env[MESSAGE_TOPIC];
  return {
    ...ports,
    messenger: topicArn ? createMessenger({ ...ports, topic: openLambdaMessageTopic(topicArn), journal }) : undefined,
    stack: process.env[CONFIG_STACK],
    journal,
    gauges: createEmfGauges(),
    network: env.NETWORK,
    isOff: ({ member }) => off.includes(member),
    serves: ({ destination }) => isAwsBucketDestination(destination),
    fetchConcurrencyLimit: async () => {
      const concurrency = await fetchLambdaConcurrency();
      if (typeof concurrency !== 'string') return concurrency.unreserved;

      journal.note('concurrency not checked', { reason: concurrency });
      return Infinity;
    },
    wait: (milliseconds) => setTimeout(milliseconds),
    listBusyMembers: async () => new Set((await machine.listRunning()).map(parseMemberIdFromExecutionArn)),
  };
});
