import { type CheckFinding, toOkFinding } from '#core/checks/results.ts';
import type { DeploymentConfig } from '#protocols/schema/node-schema.ts';
import { listDeploymentObstacles } from '../../restore/deployment/open.ts';
import type { Check } from '../check.ts';

function describeProof(eks: DeploymentConfig['eks']): string {
  if (eks === undefined) return 'found nothing that would hinder its stop or start';
  const verbs = eks.replicasIgnored === true ? 'read and scale' : 'read, scale and block';
  return `dry runs show that its function can ${verbs} its Deployments in ${eks.cluster}`;
}

/** Asks on a quiet day what `restore run` asks before its first change. */
export const deploymentCheck: Check = {
  id: 'deployment',
  title: 'deployment',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const { name, deployment } of [...ctx.setNodes, ...ctx.chains]) {
      const obstacles = await listDeploymentObstacles(ctx, name);
      if (obstacles.length === 0) findings.push(toOkFinding(`${name}: ${describeProof(deployment?.eks)}`));
      for (const { isLocal, leavesToPerson: _, level, text, ...rest } of obstacles)
        findings.push({ ...rest, level: isLocal === true ? 'warn' : level, text: `${name}: ${text}` });
    }
    return findings;
  },
};
