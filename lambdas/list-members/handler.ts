import { setTimeout } from 'node:timers/promises';
import { executionsOfMachine } from '../../src/aws/executions.ts';
import { memberAtWork } from '../../src/core/deployed-names.ts';
import { isOnAws } from '../../src/core/members/destination.ts';
import { emfGauges } from '../emf-gauges.ts';
import { listBeside } from '../list-beside.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { LookList, listMembers } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(listMembers, run, (env, journal) => {
  const machine = executionsOfMachine(env.MEMBER_MACHINE);
  const { off } = listBeside(import.meta.dirname, LookList);
  return {
    ...vaultPorts(env),
    journal,
    gauges: emfGauges(),
    network: env.NETWORK,
    isOff: ({ member }) => off.includes(member),
    serves: ({ destination }) => isOnAws(destination),
    wait: (milliseconds) => setTimeout(milliseconds),
    atWork: async () => new Set((await machine.running()).map(memberAtWork)),
  };
});
