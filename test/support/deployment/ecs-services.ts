import type { Need } from './policies.ts';
import type { Properties } from './resources.ts';

/** The Region and account of the services in `fakes/ecs.ts`. */
const PLACE = 'us-east-1:111111111111';

/** Whether a request is about a node's own service. Our tasks name their cluster by its ARN. */
export const isServiceRequest = (action: string, { cluster = '' }: Properties): boolean =>
  /^(ecs|application-autoscaling):/.test(action) && !cluster.startsWith('arn:');

/** The permission that such a request needs. */
export function getServiceNeed(action: string, input: Properties): Omit<Need, 'role'> {
  const { cluster, services = [], service = services[0], resourceArn, ServiceNamespace } = input;
  const inCluster = { 'ecs:cluster': `arn:aws:ecs:${PLACE}:cluster/${cluster}` };

  switch (action) {
    case 'ecs:ListTasks':
      return { action, resource: `arn:aws:ecs:${PLACE}:container-instance/${cluster}/any`, context: inCluster };
    case 'ecs:DescribeTasks':
      return { action, resource: `arn:aws:ecs:${PLACE}:task/${cluster}/1`, context: inCluster };
    case 'ecs:TagResource':
      return { action, resource: resourceArn, context: { 'aws:TagKeys': input['tags'][0].key } };
    case 'ecs:UntagResource':
      return { action, resource: resourceArn, context: { 'aws:TagKeys': input['tagKeys'][0] } };
    case 'application-autoscaling:DescribeScalableTargets':
      return { action, resource: '*' };
    case 'application-autoscaling:RegisterScalableTarget': {
      const context = { 'application-autoscaling:service-namespace': ServiceNamespace };
      return { action, resource: `arn:aws:application-autoscaling:${PLACE}:scalable-target/1`, context };
    }
    default:
      return { action, resource: `arn:aws:ecs:${PLACE}:service/${cluster}/${service}` };
  }
}
