import type { AnyNode } from '../nodes.ts';
import type { Config } from '../schema.ts';
import { getIntervalSeconds } from '../sets/every.ts';
import { getCaptureSources } from './capture-sources.ts';
import { isStoredAsSecret } from './deployed.ts';
import type { AwsProblem } from './problems.ts';

/** A secret has at most 100 versions, and Secrets Manager removes none that is less than a day old. */
const MIN_VERSION_MINUTES = 15;

/** Finds the nodes whose backups add versions to their secret faster than Secrets Manager removes them. */
export function findSecretVersionOverruns(config: Config): AwsProblem[] {
  const captures = getCaptureSources(config);
  const hasSecret = ({ name }: AnyNode): boolean => Object.values(captures[name] ?? {}).some(isStoredAsSecret);
  const isTooFrequent = (node: AnyNode): boolean => node.enabled && getIntervalSeconds(node) < MIN_VERSION_MINUTES * 60;

  return config.nodes
    .filter(hasSecret)
    .filter(isTooFrequent)
    .map(({ name }) => ({
      id: 'secret-versions',
      subject: name,
      severity: 'warn',
      message: `each backup of ${name} adds a version to its secret, and Secrets Manager allows only about one in ${MIN_VERSION_MINUTES} minutes, so the secret can be up to a day behind the vault`,
      remedy: `Set its \`every\` to at least ${MIN_VERSION_MINUTES} minutes, and deploy.`,
    }));
}
