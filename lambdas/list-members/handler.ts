import { setTimeout } from 'node:timers/promises';
import { openExecutionsInLambda } from '../../src/aws/executions.ts';
import { parseExecutionMember } from '../../src/core/deployed-names.ts';
import { isOnAws } from '../../src/core/members/destination.ts';
import { readBundledList } from '../bundled-list.ts';
import { createEmfGauges } from '../emf-gauges.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { DisabledMemberList, listMembers } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(listMembers, run, (env, journal) => {
  const machine = openExecutionsInLambda(env.MEMBER_MACHINE);
  const { off } = readBundledList(import.meta.dirname, DisabledMemberList);
  return {
    ...createVaultPorts(env),
    journal,
    gauges: createEmfGauges(),
    network: env.NETWORK,
    isOff: ({ member }) => off.includes(member),
    serves: ({ destination }) => isOnAws(destination),
    wait: (milliseconds) => setTimeout(milliseconds),
    listBusyMembers: async () => new Set((await machine.listRunning()).map(parseExecutionMember)),
  };
});
