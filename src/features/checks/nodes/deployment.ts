import { type CheckFinding, toOkFinding } from '../../../core/checks/results.ts';
import { listDeploymentObstacles } from '../../restore/deployment/open.ts';
import type { Check } from '../check.ts';

/** Asks on a quiet day what `restore run` asks before its first change. */
export const deploymentCheck: Check = {
  id: 'deployment',
  title: 'deployment',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const { name } of [...ctx.setNodes, ...ctx.chains]) {
      const obstacles = await listDeploymentObstacles(ctx, name);
      if (obstacles.length === 0)
        findings.push(toOkFinding(`${name}: found nothing that would hinder its stop or start`));
      for (const { isLocal, level, text, ...rest } of obstacles)
        findings.push({ ...rest, level: isLocal === true ? 'warn' : level, text: `${name}: ${text}` });
    }
    return findings;
  },
};
