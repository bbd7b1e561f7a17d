import { dirname } from 'node:path';
import { type CheckFinding, toFailFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { splitAdvice } from '#core/text/split-advice.ts';
import { omitSubject } from '#core/text/subject.ts';
import { listTimeZoneWarnings } from '#core/time/zone-abbreviations.ts';
import { findAgeIdentityFiles } from '#local/keys/identity-files.ts';
import { isEverStopped } from '../../backup/halted-nodes.ts';
import { listNodeConfigRisks } from '../../backup/warnings.ts';
import { probeStateFolder } from '../../shared/state.ts';
import type { Check, CheckContext } from '../check.ts';
import { checkPasswordCommandsUnderUnit } from './password-commands.ts';

/** The problem of the warning about an age identity on this machine. */
export const IDENTITY_HERE = 'IDENTITY_HERE';

/** Reports the risks of the config, and checks this machine's clock. */
export const machineCheck: Check = {
  id: 'machine',
  title: 'this machine',
  run: async (ctx) => {
    const { clock } = ctx;
    const { timeZone } = ctx.config;
    const findings: CheckFinding[] = [
      ...(await checkConfigRisks(ctx)),
      ...(await checkIdentityFiles(ctx)),
      ...listTimeZoneWarnings(timeZone).map((warning) => toRiskFinding('TIME_ZONE_AMBIGUOUS', warning)),
      ...(await checkPasswordCommandsUnderUnit(ctx)),
    ];
    const local = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
    findings.push(toOkFinding(`time zone ${timeZone}: it is ${local.format(clock.now())} there`));
    return clock.now().getUTCFullYear() < 2025
      ? [
          ...findings,
          toWarnFinding(
            'CLOCK_IMPLAUSIBLE',
            `this machine’s clock says ${clock.now().toISOString()}`,
            'Set the clock.',
          ),
        ]
      : findings;
  },
};

const toRiskFinding = (problem: string, warning: string): CheckFinding => ({
  level: 'warn',
  problem,
  ...splitAdvice(warning),
});

/** Reports each distinct warning once, with the nodes that it applies to. */
async function checkConfigRisks(ctx: CheckContext): Promise<CheckFinding[]> {
  const nodesByRisk = new Map<string, string[]>();
  for (const prepared of ctx.nodes) {
    const { name } = prepared.node;
    for (const warning of await listNodeConfigRisks(ctx, prepared)) {
      const risk = omitSubject(warning, name);
      nodesByRisk.set(risk, [...(nodesByRisk.get(risk) ?? []), name]);
    }
  }

  return [...nodesByRisk].map(([risk, nodes]) => ({
    ...toRiskFinding('CONFIG_RISK', `${nodes.join(', ')}: ${risk}`),
    nodes,
  }));
}

/** Age identity files next to the backup can be lost or stolen together with it. */
async function checkIdentityFiles({ config, path, resolvePath }: CheckContext): Promise<CheckFinding[]> {
  if (config.encryption === 'none') return [];
  const { folder } = config.vault;
  const folders = [resolvePath('.'), path('.'), ...(folder === undefined ? [] : [path(folder), dirname(path(folder))])];
  const files = await findAgeIdentityFiles(new Set(folders));
  const remedy = 'Move it offline, and test that copy with `ledgerhold doctor --identity FILE`.';
  return files.map((file) =>
    toWarnFinding(IDENTITY_HERE, `${file}, a decryption key, is stored next to the backups`, remedy),
  );
}

/** Checks that the state folder can be written. A backup that stops a node cannot run without it. */
export const stateFolderCheck: Check = {
  id: 'state',
  title: 'state folder',
  run: async (ctx) => {
    const error = await probeStateFolder(ctx);
    if (error === undefined) return [];
    return [
      (ctx.setNodes.some(isEverStopped) ? toFailFinding : toWarnFinding)(
        'STATE_FOLDER_UNWRITABLE',
        error.message,
        error.remedy,
      ),
    ];
  },
};
