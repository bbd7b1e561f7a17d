import { nodeWarnings } from '../backup/warnings.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { type Check, type Finding, ok, warn } from './check.ts';

/** Risks of the config, and this machine's clock. */
export const machineCheck: Check = {
  id: 'machine',
  title: 'this machine',
  run: async ({ loaded, nodes, shell: { clock } }) => {
    const findings: Finding[] = await risksOf(loaded, nodes);
    const { timeZone } = loaded.config;
    const local = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
    findings.push(ok(`time zone ${timeZone}: it is ${local.format(clock.now())} there`));
    return clock.now().getUTCFullYear() < 2025
      ? [...findings, warn(`this machine’s clock says ${clock.now().toISOString()}`, 'Set the clock.')]
      : findings;
  },
};

/** Each risk once, with the names of its nodes. */
async function risksOf(loaded: LoadedConfig, nodes: readonly PreparedNode[]): Promise<Finding[]> {
  const named = new Map<string, string[]>();
  for (const prepared of nodes) {
    const { name } = prepared.node;
    for (const warning of await nodeWarnings(loaded, prepared)) {
      // Some ledgers name the node themselves.
      const risk = warning.replace(`${name}: `, '');
      named.set(risk, [...(named.get(risk) ?? []), name]);
    }
  }
  return [...named].map(([risk, names]) => ({ level: 'warn', text: `${names.join(', ')}: ${risk}` }));
}
