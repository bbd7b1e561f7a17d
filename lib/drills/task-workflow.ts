import { Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Choice, Condition, CustomState, Fail, type StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import type { DrillTaskPlan, TaskNode } from '#config/aws/drill-tasks.ts';
import { listOldestTested } from '#config/aws/drilled-nodes.ts';
import { listTestTaskServices } from '#config/aws/vpc-needs.ts';
import type { VpcPlacement } from '#config/nodes.ts';
import { MAX_TASK_HOURS } from '#core/drills/limits.ts';
import type { DrillOrder } from '#core/drills/task.ts';
import { addStackOutput } from '../app/aws-target.ts';
import { formatVpcEndpoints } from '../network/private-network.ts';
import { addRolePermission, formatArn } from '../permissions/grants.ts';
import { allowStartingTasks, createCluster, createTask, createTaskImage } from '../steps/tasks.ts';
import { createTracedStateMachine } from '../steps/workflow-parts.ts';
import { scheduleDailyDrills } from './drills.ts';

export interface TaskWorkflowProps extends DrillTaskPlan, Pick<DrillOrder, 'network' | 'vault'> {
  readonly getAccount: (node: TaskNode) => DrillOrder['account'];
  readonly isSecondAccount: boolean;
  readonly stateMachineName?: string;
  /** The subnets for the nodes that have no `vpc`. */
  readonly ownVpc: VpcPlacement | undefined;
  readonly grant: (role: Role, node: TaskNode) => void;
}

/** Leaves five hours to end a batch of blocks, which is sized for half an hour, and to store the state. */
const MAX_IMPORT_SECONDS = (MAX_TASK_HOURS - 5) * 3600;
const CONTAINER = 'drill';

/** Creates a task for each node, the state machine that runs one and waits for it, and the schedules. */
export function createTaskWorkflow(scope: Construct, props: TaskWorkflowProps): StateMachine {
  const { network, nodes, everyDays, oldestEveryDays, vault, stateMachineName } = props;
  const stack = Stack.of(scope);
  const cluster = createCluster(scope);
  const flow = new Choice(scope, 'ChooseNode');
  const definitions = nodes.map((each) => {
    const { node, image, vpc = props.ownVpc } = each;
    const own = new Construct(scope, node);
    const account = props.getAccount(each);
    const stateTask = { maxSeconds: MAX_IMPORT_SECONDS, storageArgs: [...(each.storageArgs ?? [])] };
    const order: DrillOrder = {
      network,
      node,
      isChain: image !== undefined,
      everyDays,
      oldestEveryDays,
      vault,
      account,
      ...(each.storesState && { stateTask }),
    };
    const build = image === undefined ? { target: 'sets' } : { target: 'chain', buildArgs: { CLIENT_IMAGE: image } };
    const { definition, logGroup } = createTask(own, CONTAINER, {
      ...props.size,
      image: createTaskImage(own, 'drill', build),
      environment: { DRILL_ORDER: stack.toJsonString(order) },
      grant: (role) => props.grant(role, each),
    });
    const AssignPublicIp = (each.vpc ?? props.testVpc) === undefined ? 'ENABLED' : 'DISABLED';
    const AwsvpcConfiguration = { Subnets: vpc?.subnets, SecurityGroups: vpc?.securityGroups, AssignPublicIp };
    const Environment = [{ Name: 'DRILL_BY', 'Value.$': '$.asked.by' }];
    const stateJson = {
      Type: 'Task',
      Resource: `arn:${stack.partition}:states:::ecs:runTask.sync`,
      Parameters: {
        Cluster: cluster.attrArn,
        TaskDefinition: definition.taskDefinitionArn,
        LaunchType: 'FARGATE',
        NetworkConfiguration: { AwsvpcConfiguration },
        Overrides: { ContainerOverrides: [{ Name: CONTAINER, Environment }] },
      },
      TimeoutSeconds: MAX_TASK_HOURS * 3600,
    };
    const cause = `the task that tests ${node} failed; the log group ${logGroup.logGroupName} has the reason`;
    const run = new CustomState(own, `Test-${node}`, { stateJson })
      // Fargate may lack capacity for a while. The retries wait 1 + 2 + 4 minutes.
      .addRetry({ errors: ['AmazonECS.Unknown', 'ECS.AmazonECSException'], interval: Duration.minutes(1) })
      .addCatch(new Fail(own, `Failed-${node}`, { error: 'DrillTaskFailed', cause }));
    flow.when(Condition.stringEquals('$.asked.node', node), run);
    return definition;
  });
  const timeout = Duration.hours(MAX_TASK_HOURS + 1);
  const machine = createTracedStateMachine(scope, { flow, steps: [], timeout, stateMachineName });
  const role = machine.role as Role;
  allowStartingTasks(role, cluster, definitions, 'It starts the tasks that test restores, in their own cluster.');
  addRolePermission(role, {
    because: 'It waits for a task, and stops one that is late. ECS gives each an id when it starts.',
    actions: ['ecs:DescribeTasks', 'ecs:StopTask'],
    resources: [formatArn(scope, 'ecs', `task/${cluster.ref}/*`)],
  });
  addRolePermission(role, {
    because: 'Step Functions learns of a task’s end by this rule of its own.',
    actions: ['events:PutTargets', 'events:PutRule', 'events:DescribeRule'],
    resources: [formatArn(scope, 'events', 'rule/StepFunctionsGetEventsForECSTaskRule')],
  });
  const tested = { nodes: nodes.map(({ node }) => node), oldest: listOldestTested(nodes, oldestEveryDays) };
  scheduleDailyDrills(scope, machine, network, tested);
  if (props.testVpc !== undefined && props.ownVpc !== undefined)
    addStackOutput(
      scope,
      'TestEndpoints',
      formatVpcEndpoints(scope, listTestTaskServices(nodes, props.isSecondAccount)),
    );
  return machine;
}

/** The patterns of a node's files in a vault. */
export const listFilePatterns = ({ node, image, storesState = false }: TaskNode): string[] => [
  `${image === undefined ? 'sets' : 'chain'}/${node}/*`,
  ...(storesState ? [`states/${node}/*`] : []),
];
