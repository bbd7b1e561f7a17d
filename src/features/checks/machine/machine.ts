import { dirname } from 'node:path';
import { type CheckFinding, toFailFinding, toOkFinding, toWarnFinding } from '../../../core/checks/results.ts';
import { listTimeZoneWarnings } from '../../../core/time/zone-abbreviations.ts';
import { findAgeIdentityFiles } from '../../../local/keys/identity-files.ts';
import { isEverStopped } from '../../backup/halted-nodes.ts';
import { listNodeConfigRisks } from '../../backup/warnings.ts';
import { probeStateFolder } from '../../shared/state.ts';
import type { Check, CheckContext } from '../check.ts';
import { checkPasswordCommandsUnderUnit } from './password-commands.ts';

/** The code of the warning about an age identity on this machine. */
export const IDENTITY_HERE = 'IDENTITY_HERE';

/** Reports the risks of the config, and checks this machine's clock. */
export const machineCheck: Check = {
  id: 'machine',
  title: 'this machine',
  run: async (ctx) => {
    const { clock } = ctx;
    const { timeZone } = ctx.config;
    const findings: CheckFinding[] = [
      ...(await collectConfigRisks(ctx)).map((text) => ({ level: 'warn', text }) as const),
      ...(await listIdentityFileRisks(ctx)).map((text) => ({ level: 'warn', text, code: IDENTITY_HERE }) as const),
      ...listTimeZoneWarnings(timeZone).map((text) => ({ level: 'warn', text }) as const),
      ...(await checkPasswordCommandsUnderUnit(ctx)),
    ];
    const local = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
    findings.push(toOkFinding(`time zone ${timeZone}: it is ${local.format(clock.now())} there`));
    return clock.now().getUTCFullYear() < 2025
      ? [...findings, toWarnFinding(`this machine’s clock says ${clock.now().toISOString()}`, 'Set the clock.')]
      : findings;
  },
};

/** Lists each distinct warning once, with the names of the nodes that it applies to. */
async function collectConfigRisks(ctx: CheckContext): Promise<string[]> {
  const nodesByRisk = new Map<string, string[]>();
  for (const prepared of ctx.nodes) {
    const { name } = prepared.node;
    for (const warning of await listNodeConfigRisks(ctx, prepared)) {
      // Strips the node name that some warnings start with, so that equal warnings of several nodes are grouped.
      const risk = warning.replace(`${name}: `, '');
      nodesByRisk.set(risk, [...(nodesByRisk.get(risk) ?? []), name]);
    }
  }
  return [...nodesByRisk].map(([risk, names]) => `${names.join(', ')}: ${risk}`);
}

/** Age identity files next to the backup can be lost or stolen together with it. */
async function listIdentityFileRisks({ config, path, resolvePath }: CheckContext): Promise<string[]> {
  if (config.encryption === 'none') return [];
  const { folder } = config.vault;
  const folders = [resolvePath('.'), path('.'), ...(folder === undefined ? [] : [path(folder), dirname(path(folder))])];
  const files = await findAgeIdentityFiles(new Set(folders));
  return files.map(
    (file) =>
      `${file}, a decryption key, is stored next to the backups: move it offline, and test that copy with \`ledgerhold doctor --identity FILE\`.`,
  );
}

/** Checks that the state folder can be written. A backup that stops a node cannot run without it. */
export const stateFolderCheck: Check = {
  id: 'state',
  title: 'state folder',
  run: async (ctx) => {
    const error = await probeStateFolder(ctx);
    if (error === undefined) return [];
    return [(ctx.setNodes.some(isEverStopped) ? toFailFinding : toWarnFinding)(error.message, error.remedy)];
  },
};
